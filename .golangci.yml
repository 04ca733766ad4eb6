# Linters and import rules, each with its reason. "make lint" runs the version of
# golangci-lint that is pinned in tools/go.mod.
version: "2"

run:
  timeout: 40m
  modules-download-mode: readonly

linters:
  default: none
  enable:
    - bodyclose        # an unclosed response body leaks its connection
    - depguard         # restricts imports; see the rules below
    - errcheck         # an ignored error hides a failure
    - errorlint        # errors are wrapped, so compare them with errors.Is and errors.As
    - forbidigo        # restricts exiting, printing and reading the clock
    - gochecknoinits   # importing a package must have no side effects
    - gochecksumtype   # a switch over a type marked "sumtype:decl" must list every variant
    - govet            # Go's standard checks
    - ineffassign      # an assignment that is never read is usually a bug
    - misspell         # catches typos in messages and comments
    - nolintlint       # a nolint directive must name its linter and give a reason
    - revive           # requires doc comments and limits the size of files
    - staticcheck      # finds real bugs, with few false positives
    - unused           # dead code misleads the reader

  settings:
    errcheck:
      exclude-functions:
        # These print progress and help, and there is nowhere to report a failed write.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln
        # These remember the first error, and the command fails with it when it ends.
        - (*github.com/salvor-project/salvor/internal/cli/console.UI).Printf
        - (*github.com/salvor-project/salvor/internal/cli/console.UI).Linef
        - (*github.com/salvor-project/salvor/internal/cli/console.UI).Table
        - (*github.com/salvor-project/salvor/internal/cli/console.UI).Items
        - (*github.com/salvor-project/salvor/internal/cli/console.UI).JSON
        - (*github.com/salvor-project/salvor/internal/cli/console.UI).Raw

    forbidigo:
      analyze-types: true
      forbid:
        - pattern: ^os\.Exit$
          msg: return an error; only cmd/salvor/main.go ends the process
        - pattern: ^log\.(Fatal|Panic).*$
          msg: return an error; only cmd/salvor/main.go ends the process
        - pattern: ^fmt\.Print.*$
          msg: write to an io.Writer that was passed in; standard output is the command's result
        - pattern: ^time\.(Now|Since|Until)$
          msg: "pure package: take the time from the facts or a parameter"
        - pattern: ^cluster\.Known(\[.*\])?\.Value$
          msg: "code that judges: call Get, and handle the unknown fact"

    gocognit:
      # "make lint" runs it separately, on new functions only.
      min-complexity: 25

    nolintlint:
      require-explanation: true
      require-specific: true

    revive:
      rules:
        - name: exported
          arguments: [sayRepetitiveInsteadOfStutters]
        - name: package-comments
        - name: context-as-argument
        - name: file-length-limit
          arguments: [{max: 500, skipComments: true, skipBlankLines: true}]

    staticcheck:
      # The defaults without the QF checks, which are matters of style.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF*]

    depguard:
      # internal/architecture_test.go enforces the layers in ARCHITECTURE.md. These rules
      # restrict the use of libraries. Most of them do not apply to tests.
      rules:
        pure:
          # The same facts must produce the same plan, byte for byte, so that an incident can
          # be replayed from its case directory and a dry run shows the real plan.
          list-mode: lax
          files: ["**/internal/base/choice/**", "**/internal/base/cluster/**", "**/internal/base/i18n/**", "**/internal/engine/diagnose/**", "**/internal/engine/action/**", "**/internal/engine/plan/**", "**/internal/engine/needs/**", "**/internal/base/cmdline/**", "**/internal/base/cron/**", "**/internal/base/redact/**", "**/internal/base/substring/**", "**/internal/base/verdict/**", "**/internal/host/logscan/**", "**/internal/vault/retention/**", "**/internal/vault/catalog/**", "!$test"]
          deny:
            - {pkg: os, desc: "pure package: no input or output"}
            - {pkg: net, desc: "pure package: no input or output"}
            - {pkg: syscall, desc: "pure package: no input or output"}
            - {pkg: crypto/rand, desc: "pure package: take random values as parameters"}
            - {pkg: math/rand, desc: "pure package: take random values as parameters"}
            - {pkg: github.com, desc: "pure package: no third-party libraries"}
            - {pkg: go.etcd.io, desc: "pure package: no third-party libraries"}
            - {pkg: k8s.io, desc: "pure package: no third-party libraries"}
          allow: [github.com/salvor-project/salvor, github.com/robfig/cron/v3$, net/url$, net/netip$]
        above:
          # No other package may depend on the command line, even in its tests.
          list-mode: lax
          files: [$all, "!**/internal/cli/**", "!**/cmd/salvor/**"]
          deny:
            - {pkg: github.com/salvor-project/salvor/cmd, desc: "do not import cmd; move the code into a package under internal"}
            - {pkg: github.com/salvor-project/salvor/internal/cli, desc: "only cmd/salvor may import internal/cli and its packages"}
        cli-shared:
          # The commands use the shared packages, never the reverse.
          list-mode: lax
          files: ["**/internal/cli/*/*.go", "!**/internal/cli/command/*.go"]
          deny:
            - {pkg: github.com/salvor-project/salvor/internal/cli/command, desc: "move the code into a shared package, or pass it in as a parameter"}
        etcd-server:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/etcd/datadir/**", "!**/internal/demo/**", "!**/internal/workflow/objects/objectstest/**"]
          deny:
            - {pkg: go.etcd.io/etcd/server, desc: "only etcd/datadir (reads and writes etcd's files) and demo (runs members) may use etcd's server code"}
            - {pkg: go.etcd.io/etcd/etcdutl, desc: "only etcd/datadir and demo may use etcdutl"}
            - {pkg: go.etcd.io/bbolt, desc: "only etcd/datadir and demo may depend on the db format"}
            - {pkg: go.etcd.io/raft, desc: "only etcd/datadir and demo may depend on the raft log format"}
        clientset:
          list-mode: lax
          files: [$all, "!$test"]
          deny:
            - {pkg: k8s.io/client-go/kubernetes, desc: "the typed clients and their scheme make the binary larger and slower to start"}
            - {pkg: k8s.io/client-go/discovery, desc: "it imports the scheme of the typed clients; use kube/client"}
        command-line:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/cli/**"]
          deny:
            - {pkg: github.com/spf13, desc: "only cli may define flags and help"}
            - {pkg: golang.org/x/term, desc: "only cli may detect a terminal"}

  exclusions:
    generated: strict
    rules:
      # Tests contain long tables and scenarios, and are short-lived.
      - path: (_test\.go|internal/host/node/nodetest/.*)$
        linters: [bodyclose, forbidigo, gocognit]
      - path: (_test\.go|internal/host/transport/transporttest/.*|internal/host/node/nodetest/.*|internal/host/ssh/sshtest/.*|internal/workflow/objects/objectstest/.*|test/s3server/.*)$
        linters: [errcheck]
        text: Close. is not checked
      # Users have X25519 and SSH keys, and the age of most distributions cannot open a backup for a post-quantum key.
      - linters: [staticcheck]
        text: SA1019.*filippo\.io/age.*post-quantum
      # Installed agents speak S2.
      - linters: [staticcheck]
        text: SA1019.*compress/s2\.
      # Tests wait for a process by receiving its error from a channel, and discard the error.
      - path: _test\.go
        linters: [errcheck]
        text: ^Error return value is not checked$
      # Separate programs that are not shipped: the lab, the test setup and the benchmarks.
      - path: ^(lab|test/setup|test/measure|test/bench)/
        linters: [forbidigo, depguard]
      # Only cleanup is deferred. Code that writes syncs and closes explicitly, and checks the error.
      - source: ^\s*defer\s
        linters: [errcheck]
      - path: ^cmd/salvor/main\.go$
        linters: [forbidigo]
        text: os\.Exit
      # A demo member that is orphaned while it hangs during startup has no caller to return to.
      - path: ^internal/demo/member\.go$
        linters: [forbidigo]
        text: os\.Exit
      # The clock is forbidden in the pure packages only.
      - path-except: ^internal/(base/(cluster|i18n)|engine/(action|diagnose|needs|plan|casefile|report)|vault/(retention|catalog)|kube/(table|objectdiff))/
        linters: [forbidigo]
        text: time\.
      # Only the packages that make verdicts must read facts with Get.
      - path-except: ^internal/(engine/(audit|verify|diagnose/(chain|selection|internal/history))|workflow/status)/
        linters: [forbidigo]
        text: code that judges
      # This test kills itself on purpose before it reads a value.
      - path: ^internal/cli/reaper_test\.go$
        linters: [staticcheck]
        text: SA4006

formatters:
  enable:
    - gofmt     # one form
    - goimports # imports sorted, none missing

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
