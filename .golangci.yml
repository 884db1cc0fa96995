version: "2"

linters:
  default: standard
  enable:
    - bodyclose
    - copyloopvar
    - depguard
    - errorlint
    - exptostd
    - forbidigo
    - gocritic
    - godot
    - intrange
    - misspell
    - nilerr
    - nolintlint
    - perfsprint
    - predeclared
    - revive
    - unconvert
    - unparam
    - usestdlibvars
    - wastedassign
  settings:
    forbidigo:
      analyze-types: true
      forbid:
        - {pattern: '^kfake\.Cluster\.Fault$', msg: 'use embeddedtest.Inject or Forbid, which check the hits'}
    # A package imports only its own layer and those below. Tests, examples and
    # test support are exempt. docs/architecture.md lists the layers.
    depguard:
      rules:
        layer-2:
          list-mode: lax
          files:
            - "${config-path}/bench/**"
            - "${config-path}/clientprops/**"
            - "${config-path}/franzbalancer/**"
            - "!$test"
          deny:
            - {pkg: github.com/assignkit/assignkit/cli, desc: it is in a higher layer}
        layer-3:
          list-mode: lax
          files:
            - "${config-path}/consumer/**"
            - "!$test"
          deny:
            - {pkg: github.com/assignkit/assignkit/cli, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/bench, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/clientprops, desc: it is in a higher layer}
        consumer-parts:
          list-mode: lax
          files:
            - "${config-path}/consumer/internal/**"
            - "!$test"
            - "!**/consumer/internal/loop/**"
            - "!**/consumer/internal/groupclient/**"
          deny:
            - {pkg: github.com/assignkit/assignkit/consumer/internal/loop, desc: it drives the other parts}
            - {pkg: github.com/assignkit/assignkit/internal/group/membership, desc: only loop and groupclient know the group protocol}
        layer-4:
          list-mode: lax
          files:
            - "${config-path}/strategies/**"
            - "${config-path}/simulation/**"
            - "${config-path}/plugin/**"
            - "${config-path}/callbacks/**"
            - "!$test"
            - "!**/databases/**"
          deny:
            - {pkg: github.com/assignkit/assignkit/cli, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/bench, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/clientprops, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/consumer, desc: it is in a higher layer}
        layer-5:
          list-mode: lax
          files:
            - "${config-path}/internal/kafka/**"
            - "!$test"
          deny:
            - {pkg: github.com/assignkit/assignkit/cli, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/bench, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/clientprops, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/consumer, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/strategies, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/simulation, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/plugin, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/callbacks, desc: it is in a higher layer}
        layer-6:
          list-mode: lax
          files:
            - "${config-path}/internal/group/**"
            - "${config-path}/internal/format/**"
            - "${config-path}/internal/guard/**"
            - "${config-path}/internal/host/**"
            - "${config-path}/internal/offsetstore/**"
            - "${config-path}/internal/partitionlist/**"
            - "${config-path}/internal/pluginfile/**"
            - "!$test"
          deny:
            - {pkg: github.com/assignkit/assignkit/cli, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/bench, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/clientprops, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/consumer, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/strategies, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/simulation, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/plugin, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/callbacks, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/kafka, desc: it is in a higher layer}
        layer-7:
          list-mode: lax
          files:
            - "${config-path}/strategy/**"
            - "!$test"
            - "!**/strategytest/**"
          deny:
            - {pkg: github.com/assignkit/assignkit/cli, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/bench, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/clientprops, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/consumer, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/strategies, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/simulation, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/plugin, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/callbacks, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/kafka, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/group, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/host, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/format, desc: it is in a higher layer}
        layer-8:
          list-mode: lax
          files:
            - "${config-path}/internal/alias/**"
            - "${config-path}/internal/atomicfile/**"
            - "${config-path}/internal/balance/**"
            - "${config-path}/internal/delay/**"
            - "${config-path}/internal/eventqueue/**"
            - "${config-path}/internal/expression/**"
            - "${config-path}/internal/lazy/**"
            - "${config-path}/internal/limited/**"
            - "${config-path}/internal/loglimit/**"
            - "${config-path}/internal/call/**"
            - "${config-path}/internal/memberid/**"
            - "${config-path}/internal/owner/**"
            - "${config-path}/internal/pluginerr/**"
            - "${config-path}/internal/stats/**"
            - "${config-path}/internal/suggest/**"
            - "${config-path}/internal/task/**"
            - "${config-path}/internal/wait/**"
            - "${config-path}/internal/words/**"
            - "!$test"
          deny:
            - {pkg: github.com/assignkit/assignkit/cli, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/bench, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/clientprops, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/consumer, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/strategies, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/simulation, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/plugin, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/callbacks, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/kafka, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/group, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/host, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/internal/format, desc: it is in a higher layer}
            - {pkg: github.com/assignkit/assignkit/strategy, desc: it is in a higher layer}
        pure-group:
          list-mode: lax
          files: ["${config-path}/internal/group/**", "!$test"]
          deny:
            - {pkg: github.com/IBM/sarama, desc: the state machines know no client}
            - {pkg: github.com/assignkit/assignkit/internal/host, desc: hosts build on the protocols}
        pure-host:
          list-mode: lax
          files: ["${config-path}/internal/host/**", "!$test"]
          deny:
            - {pkg: github.com/IBM/sarama, desc: a host knows no client}
        commands:
          list-mode: lax
          files: ["${config-path}/cli/internal/**", "!**/cmd/root/**", "!**/docgen/**", "!$test"]
          deny:
            - {pkg: github.com/assignkit/assignkit/cli/internal/cmd/, desc: only root imports commands; move shared code out of them}
    errcheck:
      exclude-functions:
        - fmt.Fprintf
        - fmt.Fprintln
        - fmt.Fprint
    gocritic:
      disabled-checks:
        - ifElseChain # a chain that reads straight down is fine
    perfsprint:
      errorf: false
      sprintf1: false
      strconcat: false
    revive:
      rules:
        - name: blank-imports
        - name: context-as-argument
        - name: error-naming
        - name: error-return
        - name: exported
          arguments: ["disableStutteringCheck"]
        - name: package-comments
        - name: range
        - name: receiver-naming
        - name: unexported-return
        - name: var-naming
          arguments: [[], [], [{ skip-package-name-checks: true }]]
  exclusions:
    rules:
      - path: _test\.go
        linters: [errcheck, misspell, unparam, revive]
      - path-except: _test\.go
        linters: [forbidigo]

formatters:
  enable:
    - gofmt
    - goimports
  settings:
    goimports:
      local-prefixes: [github.com/assignkit/assignkit]

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
