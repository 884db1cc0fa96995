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
          key: ci-${{ hashFiles('**/go.sum', '**/pom.xml', '.ci/run') }}
          restore-keys: ci-
      - run: .ci/run ${{ github.event_name == 'schedule' && '--long' || '' }}
