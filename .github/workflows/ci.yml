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
        lane: [serving, testing, building, analysing]
    runs-on: ubuntu-latest
    timeout-minutes: ${{ github.event_name == 'schedule' && 180 || 75 }}
    # As root in a container, .ci/run installs Java, Python, PostgreSQL and a browser.
    container: golang:1.26-bookworm
    steps:
      - uses: actions/checkout@v4
        with:
          fetch-depth: 0 # the API and line widths are compared with the first release
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v4
        with:
          path: |
            ~/.cache/go-build
            ~/.cache/assignkit
            ~/.m2/repository
            /go/pkg/mod
          key: ci-${{ matrix.lane }}-${{ hashFiles('**/go.sum', '**/pom.xml', '.ci/run') }}
          restore-keys: ci-${{ matrix.lane }}-
      - run: .ci/run ${{ github.event_name == 'schedule' && '--long' || '' }} --lane ${{ matrix.lane }}

  # This job is untried.
  macos:
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v4
      - uses: actions/setup-go@v5
        with:
          go-version: "1.26"
          check-latest: true
      - run: go test ./...
