# Linters and import rules. "make lint" runs them with the version that is
# pinned in tools/go.mod. Every linter and every import rule has its reason.
version: "2"

run:
  timeout: 15m
  modules-download-mode: readonly

linters:
  default: none
  enable:
    - bodyclose        # a response body left open leaks the connection to a sick member
    - depguard         # the architecture: who may import whom (rules below)
    - errcheck         # an error nobody looked at is a fact nobody knows
    - errorlint        # errors are wrapped, so they are compared with errors.Is and As
    - forbidigo        # who may end the process, print, or look at the clock
    - funlen           # a function that fits on a screen can be reviewed
    - gochecknoglobals # no mutable global state; tables of constants are listed below
    - gochecknoinits   # nothing happens by importing a package
    - gochecksumtype   # a switch over a type marked "sumtype:decl" names every variant
    - govet            # what the Go team holds to be wrong
    - ineffassign      # a value that is never read hides a mistake
    - misspell         # operators read our messages at three in the morning
    - nolintlint       # an exception names its linter and its reason
    - revive           # every exported name is documented; files stay small
    - staticcheck      # the best finder of real bugs, with few false alarms
    - unused           # dead code misleads the reader

  settings:
    errcheck:
      exclude-functions:
        # Progress and help for a person: nobody could be told of the failure.
        - fmt.Fprint
        - fmt.Fprintf
        - fmt.Fprintln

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
          msg: "pure package: the time comes in with the facts or as a parameter"

    funlen:
      # The aim is 60 lines; the limit leaves room for a table or a struct literal.
      lines: 80
      statements: 50
      ignore-comments: true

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
      # The defaults without QF: quick fixes are matters of taste.
      checks: [all, -ST1000, -ST1003, -ST1016, -ST1020, -ST1021, -ST1022, -QF*]

    depguard:
      # Who may import whom of ours is the table of layers in ARCHITECTURE.md; a test
      # holds it. Tests may use a real etcd and any package of ours: the rules hold for
      # what is shipped.
      rules:
        pure:
          # The same facts give the same plan, byte for byte: an incident can be replayed
          # from its case folder, and the dry run is the plan.
          list-mode: lax
          files: ["**/internal/base/cluster/**", "**/internal/base/i18n/**", "**/internal/engine/diagnose/**", "**/internal/engine/plan/**", "**/internal/base/cmdline/**", "**/internal/base/cron/**", "**/internal/vault/policy/**", "**/internal/vault/catalog/**", "!$test"]
          deny:
            - {pkg: os, desc: "pure package: no input or output"}
            - {pkg: net, desc: "pure package: no input or output"}
            - {pkg: syscall, desc: "pure package: no input or output"}
            - {pkg: crypto/rand, desc: "pure package: randomness comes in as a parameter"}
            - {pkg: math/rand, desc: "pure package: randomness comes in as a parameter"}
            - {pkg: github.com, desc: "pure package: no library, and of ours what ARCHITECTURE.md allows"}
            - {pkg: go.etcd.io, desc: "pure package: no library"}
            - {pkg: k8s.io, desc: "pure package: no library"}
          allow: [github.com/salvor-project/salvor, net/url$, net/netip$]
        above:
          # Nothing rests on the command line, tests neither.
          list-mode: lax
          files: [$all, "!**/internal/cli/**", "!**/cmd/salvor/**"]
          deny:
            - {pkg: github.com/salvor-project/salvor/cmd, desc: "nothing imports cmd: move what is needed into a package under internal"}
            - {pkg: github.com/salvor-project/salvor/internal/cli, desc: "nothing imports the command line but cmd/salvor"}

        # --- Where a library stops: behind this line it can be replaced.
        etcd-server:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/etcd/datadir/**", "!**/internal/demo/**", "!**/internal/workflow/objects/objectstest/**"]
          deny:
            - {pkg: go.etcd.io/etcd/server, desc: "etcd's server code stops at datadir (files at rest) and demo (members to wreck)"}
            - {pkg: go.etcd.io/etcd/etcdutl, desc: "etcd's server code stops at datadir and demo"}
            - {pkg: go.etcd.io/bbolt, desc: "the db file's format stops at datadir and demo"}
            - {pkg: go.etcd.io/raft, desc: "the log's format stops at datadir and demo"}
        etcd-client:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/etcd/*.go", "!**/internal/demo/**", "!**/internal/workflow/objects/objectstest/**"]
          deny:
            - {pkg: go.etcd.io/etcd/client/v3, desc: "clientv3 stops at etcd, and at demo, whose writer must not depend on what it tests"}
        kubernetes:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/kube/**", "!**/internal/demo/**", "!**/internal/host/cri/**", "!**/internal/engine/run/internal/operate/**", "!**/internal/workflow/browse/**", "!**/internal/workflow/objects/objectstest/**"]
          allow:
            - k8s.io/apimachinery/pkg/util/json$ # has no Kubernetes types; keeps 64-bit integers exact
          deny:
            - {pkg: k8s.io, desc: "Kubernetes types stop at kube, at browse, which answers as an API server, at cri and run/internal/operate (the runtime's protocol, to ask and to stop), and at demo, which makes objects"}
        client-go:
          list-mode: lax
          files: [$all, "!$test"]
          allow:
            - k8s.io/client-go/util/jsonpath$
          deny:
            - {pkg: k8s.io/client-go, desc: "a hundred packages for a client that kube has in one file; only its JSONPath is taken, for columns of custom resources"}
        wire:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/host/transport/**"]
          deny:
            - {pkg: github.com/creachadair, desc: "the protocol between machines stops at host"}
        compression:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/host/transport/**", "!**/internal/host/ssh/**", "!**/internal/vault/crypt/**", "!**/internal/base/archive/**", "!**/internal/kube/api/**"]
          deny:
            - {pkg: github.com/klauspost/compress, desc: "compression stops at host (on the wire), vault/seal (at rest), packed (what others have packed) and kube/api (documents that are built in)"}
        object-stores:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/vault/s3/**"]
          deny:
            - {pkg: github.com/minio, desc: "S3 stops at vault/s3: a target is all that the rest sees"}
        sftp:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/vault/sftp/**"]
          deny:
            - {pkg: github.com/pkg/sftp, desc: "SFTP stops at vault/sftp"}
        encryption:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/vault/*.go", "!**/internal/vault/crypt/**", "!**/internal/backup/*.go"]
          deny:
            - {pkg: filippo.io/age, desc: "sealing stops at vault; backup reads the identity"}
        ssh:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/host/ssh/**", "!**/internal/vault/sftp/**"]
          deny:
            - {pkg: golang.org/x/crypto/ssh, desc: "SSH stops at host/ssh (machines), and at vault/sftp (a place for backups)"}
        yaml:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/config/**", "!**/internal/demo/**", "!**/internal/host/node/**", "!**/internal/host/startup/**", "!**/internal/host/staticpod/**", "!**/internal/kube/**", "!**/internal/vault/bundle/**"]
          deny:
            - {pkg: go.yaml.in, desc: "YAML stops at config (salvor.yaml), node (a kubelet's configuration), startup (etcd's own), staticpod (manifests), kube (kubeconfigs), bundle (an EncryptionConfiguration) and demo"}
            - {pkg: gopkg.in/yaml.v3, desc: "use go.yaml.in/yaml/v3, and only where that may be used"}
            - {pkg: github.com/goccy/go-yaml, desc: "use go.yaml.in/yaml/v3, and only where that may be used"}
            - {pkg: sigs.k8s.io/yaml, desc: "use go.yaml.in/yaml/v3, and only where that may be used"}
        command-line:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/cli/**"]
          deny:
            - {pkg: github.com/spf13, desc: "flags and help stop at cli"}
            - {pkg: golang.org/x/term, desc: "whether there is a terminal is decided in cli"}
        tests:
          list-mode: lax
          files: [$all, "!$test", "!**/internal/host/transport/transporttest/**", "!**/internal/engine/diagnose/stories/**", "!**/internal/vault/targettest/**"]
          deny:
            - {pkg: github.com/google/go-cmp, desc: "for tests only: it may panic"}
            - {pkg: github.com/rogpeppe/go-internal, desc: "for tests only"}
            - {pkg: io/ioutil, desc: "replaced by io and os"}

  exclusions:
    generated: strict
    rules:
      # Tests hold tables and stories in a row, and nobody shuts them down.
      - path: (_test\.go|internal/host/node/nodetest/.*)$
        linters: [bodyclose, forbidigo, funlen, gochecknoglobals]
      - path: (_test\.go|internal/host/transport/transporttest/.*|internal/host/node/nodetest/.*|internal/host/ssh/sshtest/.*|internal/workflow/objects/objectstest/.*|test/s3server/.*)$
        linters: [errcheck]
        text: Close. is not checked
      # Waiting for a test's own process by receiving its error.
      - path: _test\.go
        linters: [errcheck]
        text: ^Error return value is not checked$
      # Programs of their own beside the product: the lab, the tests' set-up and the benchmarks.
      - path: ^(lab|test/setup|test/measure|test/bench)/
        linters: [forbidigo, depguard]
      # A deferred Close ends a reading; what was written is synced and closed
      # in a statement of its own, whose error counts.
      - source: ^\s*defer\s
        linters: [errcheck]
      - path: ^cmd/salvor/main\.go$
        linters: [forbidigo]
        text: os\.Exit
      # An orphaned demo member that hangs in a start has nobody to return to.
      - path: ^internal/demo/member\.go$
        linters: [forbidigo]
        text: os\.Exit
      # The clock is forbidden in the pure packages only.
      - path-except: ^internal/(base/(cluster|i18n)|engine/(diagnose|plan|casefile|report)|vault/(policy|catalog)|kube/(table|objectdiff))/
        linters: [forbidigo]
        text: time\.
      # Immutable tables: each is assigned once, here, and only read.
      - path: ^internal/base/i18n/
        linters: [gochecknoglobals]
        text: ^(addresses|unknowns|advice|words|scenarios|actions|reports|screens|verdicts|candidates|vaults|certificates|undeletes|logs|quarantines|aftercare|readiness|drills|powers|heals|standbys|errorTexts|pageWords|lines|reasons|added) is a global variable # sentences, one table a file
      # Families of classes of failure: a list of literals, however long.
      - path: ^internal/engine/diagnose/rules_[a-z_]*\.go$
        linters: [funlen]
        text: Rules' is too long
      - path: ^internal/engine/diagnose/stories/stories\.go$
        linters: [funlen]
        text: builders' is too long
      - path: ^internal/kube/api/
        linters: [gochecknoglobals]
        text: ^(types|builtin|published|preferred) is a global variable # Kubernetes' types, resources and documents; made on first use, or embedded
      - path: ^internal/workflow/objects/objectstest/
        linters: [gochecknoglobals]
        text: ^definition is a global variable # an object's text
      - path: ^internal/etcd/datadir/frame\.go$
        linters: [gochecknoglobals]
        text: ^castagnoli is a global variable # the table of the WAL's checksum
      - path: ^internal/etcd/datadir/ladder\.go$
        linters: [gochecknoglobals]
        text: ^rungNames is a global variable # the names of the rungs, by number
      # A test that dies on purpose never reads what it got.
      - path: ^internal/cli/reaper_test\.go$
        linters: [staticcheck]
        text: SA4006
      - path: ^internal/engine/report/html\.go$
        linters: [gochecknoglobals]
        text: ^page is a global variable # the embedded template

formatters:
  enable:
    - gofmt     # one form
    - goimports # imports sorted, none missing

issues:
  max-issues-per-linter: 0
  max-same-issues: 0
  uniq-by-line: false
