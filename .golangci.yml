# golangci-lint v2, the version pinned in tools/go.mod. Run it with `make lint`.
# Nothing is on by default: each linter below is here for a reason, and so is each exclusion.
version: "2"

run:
  timeout: 15m
  tests: true
  allow-parallel-runners: true # several people, or several checkouts, on one machine

linters:
  default: none
  enable:
    # Linters that find bugs. nilerr is left out, because a function may report a call error or a disconnect to the
    # client and then correctly return nil.
    - errcheck # an error that is dropped
    - govet
    - staticcheck
    - unused
    - ineffassign
    - bodyclose # a response body that is never closed holds its connection
    - durationcheck # a duration times a duration
    - makezero # append to a slice that was made with a length
    - errorlint # errors compared with == or asserted, where they may be wrapped
    - exhaustive # a switch over an enumeration that forgets a member
    - gochecksumtype # the same for the sealed interfaces marked sumtype:decl
    # The rules of docs/contributors/adr/0001-pure-core.md.
    - depguard
    - forbidigo
    # Readable code.
    - revive
    - misspell
    - nolintlint
    - predeclared
    - sloglint
    - unconvert
    - unparam
    - usetesting # t.Context, t.TempDir and the like, which clean up

  settings:
    errcheck:
      exclude-functions:
        # An error from closing an abandoned connection is of no use. Setting a deadline fails if the connection is
        # closed, and the next read or write reports that.
        - (net.Conn).Close
        - (net.Conn).SetDeadline
        - (net.Conn).SetReadDeadline
        - (net.Conn).SetWriteDeadline
        # Writes that cannot fail, or whose failure shows at the next step.
        - (*bytes.Buffer).Write
        - (*strings.Builder).WriteString
        - (*strings.Builder).WriteByte
        - fmt.Fprint(*strings.Builder)
        - fmt.Fprintf(*strings.Builder)
        - fmt.Fprintln(*strings.Builder)
        - (hash.Hash).Write

    govet:
      enable-all: true
      disable:
        # The order of fields tells a reader what belongs together. Tests assert the size of the structs that exist once
        # per invitation or connection.
        - fieldalignment
        # `if err := …` inside a function that has an err is ordinary. Shadowing is harmful if it leaves the outer
        # variable unset, and ineffassign or unused reports that.
        - shadow

    errorlint:
      errorf: true
      asserts: true
      comparison: true

    exhaustive:
      # An explicit default case covers the remaining members on purpose.
      default-signifies-exhaustive: true
      # Enumerations of other modules are ignored, because any upgrade may add members to them.
      ignore-types: ^(github\.com/gobwas/ws\.|reflect\.|go/|google\.golang\.org/)

    gochecksumtype:
      default-signifies-exhaustive: false
      include-shared-interfaces: false

    misspell:
      locale: US

    nolintlint:
      require-specific: true
      require-explanation: true
      allow-unused: false

    sloglint:
      no-mixed-args: true
      no-global: all # a library logs to the logger that its embedder gave it
      static-msg: true
      key-naming-case: snake

    staticcheck:
      checks:
        - all
        - -QF* # other ways to write the same: advice for an editor, not faults
        - -ST1000 # revive checks the comments
        - -ST1020
        - -ST1021
        - -ST1022

    unparam:
      check-exported: false

    revive:
      enable-all-rules: false
      rules:
        - name: exported
          arguments:
            - sayRepetitiveInsteadOfStutters
        - name: package-comments
        - name: blank-imports
        - name: context-as-argument
        - name: context-keys-type
        - name: dot-imports
        - name: error-naming
        - name: error-return
        - name: error-strings
        - name: errorf
        - name: increment-decrement
        - name: indent-error-flow
        - name: range
        - name: receiver-naming
        - name: redefines-builtin-id
        - name: superfluous-else
        - name: time-naming
        - name: unexported-return
        - name: unreachable-code
        - name: unused-parameter
        - name: use-any
        - name: var-declaration

    depguard:
      rules:
        everywhere:
          list-mode: lax
          files:
            - $all
          deny:
            - pkg: io/ioutil
              desc: deprecated; use io and os
            - pkg: log$
              desc: use log/slog with the logger that was given
            - pkg: math/rand$
              desc: use math/rand/v2
            - pkg: github.com/golang/protobuf
              desc: use google.golang.org/protobuf
            - pkg: github.com/gogo/protobuf
              desc: use google.golang.org/protobuf
            - pkg: github.com/asynkron/protoactor-go/cluster
              desc: its identity lookup scans all activations on each termination; see docs/contributors/dependencies.md

    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^time\.(Now|Since|Until|Sleep|After|AfterFunc|Tick|NewTimer|NewTicker)$
          pkg: ^time$
          msg: the core has no clock, time is an argument (docs/contributors/adr/0001-pure-core.md)
        - pattern: ^fmt\.(Print|Printf|Println)$
          pkg: ^fmt$
          msg: the core has no output, what it wants done it returns (docs/contributors/adr/0001-pure-core.md)
        - pattern: ^rand\.
          pkg: ^(math/rand|math/rand/v2|crypto/rand)$
          msg: the core has no randomness, it is an argument (docs/contributors/adr/0001-pure-core.md)

  exclusions:
    generated: strict # generated code carries the standard header; its generator is tested, not its style
    warn-unused: false # an exclusion by path is unused when the linter runs on one package
    rules:
      # These rules apply only to the pure packages. All other code may read the clock.
      - linters: [forbidigo]
        path-except: ^(invitation|internal/core|internal/sys/mono|cluster/placement|cluster/directory)/
      # Tests of the core may use rand with a seed and print what they found.
      - linters: [forbidigo]
        path: _test\.go$
      # A test helper may have a parameter for which all callers pass the same value. A test may ignore the error of a
      # Close during its cleanup.
      - linters: [unparam]
        path: _test\.go$
      - linters: [errcheck]
        path: _test\.go$
        source: "\\.(Close|Shutdown|Stop)\\("
      # A command that cannot write to its terminal has nowhere to report that error.
      - linters: [errcheck]
        path: ^(cmd|internal/command/nodecmd|internal/load|loadtest|examples)/
        text: "`fmt\\.Fprint"
      # An error from closing a connection, a body or a read-only file is of no use.
      - linters: [errcheck]
        source: "^\\s*defer [^()]*\\.Close\\(\\)"
      # A switch in a test handles only the members that the test is about.
      - linters: [exhaustive]
        path: _test\.go$
      # The answer to an upgrade has no body, and everything else a test opens ends with its server.
      - linters: [bodyclose]
        path: _test\.go$
      # A test names what it asserts; a doc comment on it would say that again.
      - linters: [revive]
        path: _test\.go$
        text: "exported|package-comments"

  # Nothing is cut from the report.
issues:
  max-issues-per-linter: 0
  max-same-issues: 0

formatters:
  enable:
    - gofumpt
    - gci
    - golines
  settings:
    golines:
      max-len: 120
      tab-len: 1
      reformat-tags: false
      chain-split-dots: false
    gci:
      custom-order: true
      sections:
        - standard
        - default
        - prefix(github.com/ringfleet/ringfleet)
  exclusions:
    generated: strict # protoc-gen-go formats what it writes
