# Runs .ci/run, which is all of CI, on a hosted machine. It needs what docs/testing-on-kubernetes.md lists:
# Linux, root, Debian's packages (the tests install those that are missing), micromamba, Go 1.27 or later, and Node.js 26 or later.
name: CI
on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: '0 3 * * 0'
permissions:
  contents: read
concurrency:
  group: ${{ github.workflow }}-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: true
jobs:
  test:
    runs-on: ubuntu-24.04
    timeout-minutes: ${{ github.event_name == 'schedule' && 120 || 90 }}
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-node@v4
        with:
          node-version: 26
          cache: npm
      - uses: actions/setup-go@v5
        with:
          go-version: '1.27'
          cache: false
      - uses: mamba-org/setup-micromamba@v2
      # Programs and applications are built or installed once, which takes minutes.
      - uses: actions/cache@v4
        with:
          path: ~/.cache/r_db
          key: r_db-${{ hashFiles('e2e/cluster/programs/**', 'e2e/cluster/build.ts', 'e2e/linearizability/**') }}
      # The tests start a containerd of their own, and need the processors for themselves.
      - name: Stop the machine's Docker
        run: sudo systemctl stop docker.socket docker containerd
      # Root's home is that of the user, so that the caches above are found.
      - name: Test
        env:
          ALL_RUNS: ${{ github.event_name == 'schedule' && '1' || '0' }}
        run: sudo --preserve-env=CI,ALL_RUNS env "PATH=$PATH" "HOME=$HOME" .ci/run
      # The caches are saved by the user.
      - name: Give the caches back
        if: always()
        run: sudo chown -R "$(id -u):$(id -g)" ~/.cache ~/.npm
