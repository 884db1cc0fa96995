name: CI

on:
  push:
    branches: [main]
  pull_request:
  schedule:
    - cron: "17 1 * * *" # nightly
    - cron: "17 3 * * 1" # weekly

permissions:
  contents: read

jobs:
  run:
    strategy:
      fail-fast: false
      matrix:
        # .ci/jobs.sh has these jobs.
        job: >-
          ${{ fromJSON(
            github.event.schedule == '17 1 * * *' && '["e2e", "brokers", "clients", "integrations", "release"]' ||
            github.event.schedule == '17 3 * * 1' && '["long", "sweep", "long-race", "suites-race", "leader-race", "follower-race", "search", "newest", "kubernetes", "bounds"]' ||
            '["check"]') }}
    runs-on: ubuntu-latest
    timeout-minutes: 60 # with empty caches
    # As root in a container, .ci/run installs the tools that the job needs.
    container: golang:1.27-bookworm
    steps:
      - uses: actions/checkout@v7
        with:
          fetch-depth: 0 # the API is compared with the last release
      - run: git config --global --add safe.directory "$GITHUB_WORKSPACE"
      - uses: actions/cache@v6
        with:
          # Java takes the home folder from /etc/passwd, and not from $HOME.
          path: |
            ~/.cache/go-build
            ~/.cache/assignkit
            /root/.m2/repository
            /go/pkg/mod
          # A cache is saved only under a new key.
          key: ci-${{ matrix.job }}-${{ github.sha }}
          restore-keys: ci-${{ matrix.job }}-
      - uses: mamba-org/setup-micromamba@v3 # for Java, Python and Kubernetes' servers
        with:
          init-shell: none
      - run: .ci/run ${{ matrix.job }}

  # This job is untried.
  macos:
    if: github.event_name != 'schedule'
    runs-on: macos-latest
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@v7
      - uses: actions/setup-go@v7
        with:
          go-version: "1.27"
          check-latest: true
      - run: go test ./...
