# The suites of .ci/run, each in a job of its own.
name: check
on:
  # A tag runs these jobs through release.yaml.
  push: { branches: ["**"] }
  pull_request:
  workflow_call:
permissions: { contents: read }
jobs:
  # It runs without root or ps, in an unusual environment, and with nothing installed for it.
  test:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - run: sudo rm /usr/bin/ps
      - run: npm test
        env: { NODE_ENV: production, http_proxy: "http://proxy.invalid" }

  suite:
    name: ${{ matrix.suite }}
    strategy:
      fail-fast: false
      matrix:
        suite:
          - test:slow
          - test:upgrade
          - test:system
          - test:postgres
          - test:first-use
          - test:web
          - torture:quick
    runs-on: ubuntu-latest
    timeout-minutes: 60
    # Debian 12, as root. The tests mount disks and create namespaces, and need an init that reaps orphans.
    container: { image: "node:26-bookworm", options: --privileged --init --shm-size=2g }
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      # git refuses a repository that belongs to another user.
      - run: chown -R root:root .
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: npm run provision ${{ matrix.suite }}
      - run: npm run ${{ matrix.suite }}

  macos:
    runs-on: macos-latest
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - run: npm start
      - run: sh scripts/suites/try_exec.sh
      - run: brew install tmux
      - run: npm run test:first-use

  arm64:
    runs-on: ubuntu-24.04-arm
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-node@v6
        with: { node-version: 26 }
      - run: npm start
