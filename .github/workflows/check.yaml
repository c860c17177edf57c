name: check
on: [push, pull_request]
permissions: { contents: read }
jobs:
  check:
    runs-on: ubuntu-latest
    steps:
      - uses: actions/checkout@v6
      - run: npm test
      - run: npm run test:slow
  # The program is built there, and a message goes its way.
  other-machines:
    strategy: { fail-fast: false, matrix: { machine: [macos-latest, ubuntu-24.04-arm] } }
    runs-on: ${{ matrix.machine }}
    steps:
      - uses: actions/checkout@v6
      - run: npm start
