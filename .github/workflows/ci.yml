name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 3 * * 1" # the weekly long run

permissions:
  contents: read

jobs:
  check:
    strategy:
      fail-fast: false
      matrix:
        lane: [serving, integrating, testing, building, analysing]
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 180 || 75 }}
    # As root in a container, .ci/run installs the tools that the lane needs.
    container: golang:1.26-bookworm
    steps:
      - uses: actions/checkout@v6
        with:
          fetch-depth: 0 # the API is compared with the last release
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v5
        with:
          # Java takes the home folder from /etc/passwd, and not from $HOME.
          path: |
            ~/.cache/go-build
            ~/.cache/assignkit
            /root/.m2/repository
            /go/pkg/mod
          # A cache is saved only under a new key.
          key: ci-${{ matrix.lane }}-${{ github.sha }}
          restore-keys: ci-${{ matrix.lane }}-
      - if: github.event_name == 'schedule' && matrix.lane == 'serving' # for Kubernetes' servers
        uses: mamba-org/setup-micromamba@v3
        with:
          init-shell: none
      - run: .ci/run ${{ github.event_name == 'schedule' && '--long' || '' }} --lane ${{ matrix.lane }}

  # This job is untried.
  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v6
      - uses: actions/setup-go@v6
        with:
          go-version: "1.26"
          check-latest: true
      - run: go test ./...
