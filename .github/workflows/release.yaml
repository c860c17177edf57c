# Publishes the files that test:release has tried, once every suite has passed.
name: release
on: { push: { tags: ["v*"] } }
permissions: { contents: read }
jobs:
  check:
    uses: ./.github/workflows/check.yaml

  integrations:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container: { image: "node:26-bookworm", options: --privileged --init --shm-size=2g }
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - run: chown -R root:root .
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: npm run provision test:integrations
      - run: npm run test:integrations

  long:
    runs-on: ubuntu-latest
    timeout-minutes: 120
    container: { image: "node:26-bookworm", options: --privileged --init --shm-size=2g }
    steps:
      - uses: actions/checkout@v6
      - run: chown -R root:root .
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: npm run provision test:long
      - run: npm run test:long

  build:
    runs-on: ubuntu-latest
    timeout-minutes: 60
    container: { image: "node:26-bookworm", options: --privileged --init --shm-size=2g }
    steps:
      - uses: actions/checkout@v6
        with: { fetch-depth: 0 }
      - run: chown -R root:root .
      - uses: mamba-org/setup-micromamba@v2
        with: { init-shell: none }
      - run: npm run provision test:release
      - run: npm run release
      - run: npm run test:release
      - uses: actions/upload-artifact@v4
        with: { name: release, path: dist/release, if-no-files-found: error }

  # Only this job may write to the repository, and it runs no package's code.
  publish:
    needs: [check, integrations, long, build]
    runs-on: ubuntu-latest
    permissions: { contents: write }
    steps:
      - uses: actions/checkout@v6
      - uses: actions/download-artifact@v4
        with: { name: release, path: dist/release }
      - run: sh scripts/release/publish.sh
        env: { GH_TOKEN: "${{ github.token }}" }
