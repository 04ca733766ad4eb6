# "make help" lists the targets. They need only Go and make, unless they say otherwise.

# make test uses Go's defaults, so that it shares the build cache with "go run ./cmd/salvor".
# These targets ship or measure a static binary, or run one in a chroot or in the lab.
STATIC := build release test-integration test-versions test-arm64 mutants capture bench
$(STATIC) bench-% lab-%: export CGO_ENABLED := 0

GO       ?= go
VERSION  ?= $(shell git describe --tags --always --dirty 2>/dev/null || echo unknown)
BIN       = bin/salvor
ARCHS    ?= amd64 arm64
LDFLAGS   = -s -w -X main.version=$(VERSION)

# SMALL=1 builds the binary of a release, which compiles most packages again.
ifeq ($(SMALL),1)
# Functions are aligned as a C compiler does it, which saves 0.8 MB on amd64.
LDFLAGS  += -funcalign=16
# These packages mostly wait for hosts and servers. Compiled without inlining, they make the binary 5 MiB smaller.
COLD_PKGS = k8s.io/... github.com/aws/... ./internal/base/cluster $(patsubst %,./internal/%/...,cli config daemon demo engine repair web workflow)
# -trimpath makes the binary reproducible.
SMALL_FLAGS = -trimpath $(foreach p,$(COLD_PKGS),-gcflags=$(p)=-l)
endif

# The linter is built outside the tree, once for each combination of its version and the Go version.
CACHE       = $(or $(XDG_CACHE_HOME),$(HOME)/.cache)/salvor/tools
LINTER_MOD := github.com/golangci/golangci-lint/v2
LINTER      = $(CACHE)/golangci-lint-$(shell sed -n 's|^.*$(LINTER_MOD) \(v[^ ]*\).*$$|\1|p' tools/go.mod)-$(shell $(GO) env GOVERSION)/golangci-lint

# Only a backstop: a test that waits fails by itself when it stops making progress.
TEST_TIMEOUT ?= 2h
# Tests wait for real servers about as much as they compute, so run more of them than there are CPUs.
# make test has many small packages; make test-integration has a few long ones.
CPUS         := $(shell getconf _NPROCESSORS_ONLN)
test:             TEST_FLAGS ?= -p $(shell expr $(CPUS) + 2) -parallel 3
test-integration: TEST_FLAGS ?= -p $(shell expr $(CPUS) + 1) -parallel 4
# The slowest packages start first.
SLOW_PKGS             := ./internal/cli ./internal/etcd/datadir ./internal/engine/diagnose ./internal/vault
SLOW_INTEGRATION_PKGS := ./internal/cli ./test/e2e ./test/failures ./internal/etcd/datadir ./internal/engine/observe ./internal/engine/observe/local ./internal/engine/run/execute
PKGS         ?= ./...
FUZZTIME     ?= 20s
DEMO_FLAGS   ?=
# -sample 0 tries every mutation. -base REF sets the commit to compare with.
MUTANTS_FLAGS ?=

.DEFAULT_GOAL := all

.PHONY: help
help: ## List the targets
	@sed -n 's/^\([a-z0-9-]*\):.*## \(.*\)/\1\t\2/p' $(MAKEFILE_LIST) | expand -t 20

# Salvor uploads these to the hosts that cannot run the workstation's own binary.
PLATFORM     := $(shell $(GO) env GOOS)-$(shell $(GO) env GOARCH)
NODE_BINARIES = $(filter-out %-$(PLATFORM),$(ARCHS:%=bin/salvor-linux-%))

# Existing node binaries are rebuilt too, because they must have the same version.
.PHONY: all
all: build $(if $(filter linux-%,$(PLATFORM)),,$(NODE_BINARIES)) $(wildcard bin/salvor-linux-*) ## Build bin/salvor, and on macOS the node binaries (the default)

.PHONY: node-binaries
node-binaries: build $(NODE_BINARIES) ## Also build bin/salvor-linux-ARCH, for nodes of another architecture (ARCHS=arm64)

bin/salvor-linux-%: build
	GOOS=linux GOARCH=$* $(MAKE) --no-print-directory build BIN=$@

.PHONY: build
build: ## Build bin/salvor, a static binary (SMALL=1 builds it small and reproducible, as for a release)
	$(GO) build -buildvcs=false $(SMALL_FLAGS) -ldflags '$(LDFLAGS)' -o $(BIN) ./cmd/salvor

.PHONY: translations
translations: ## List the messages that lack a Chinese translation
	SALVOR_RELEASE=1 $(GO) test -vet=off -run 'TestEveryMessageIsTranslated|TestHelpIsTranslated|TestStoredIDsRender' ./test/messages ./internal/base/i18n ./internal/cli

.PHONY: release
release: translations ## Write archives, deb and rpm packages, an image and checksums into dist/
	packaging/release.sh '$(VERSION)' $(ARCHS)

.PHONY: release-test
release-test: release ## Install each file of a release and run the demo from it (root; rpm, skopeo, umoci, man, qemu-user-static)
	test/release/install.sh dist

# With CI=true, no result is taken from Go's cache, and a reporter fails the run if a test
# was skipped for a reason that is not in .ci/skips.txt. GOGC speeds up the compiler, the linker and the unit tests.
# The other tests run Salvor with its own settings.
TEST_EXEC = -exec 'env -u GOGC'
test: TEST_EXEC =
GO_TEST_FLAGS = -vet=off $(TEST_EXEC) -timeout $(TEST_TIMEOUT) $(TEST_FLAGS)
ifeq ($(CI),true)
GO_TEST = GOGC=400 $(GO) run -C tools ./testreport -dir .. -skips ../.ci/skips.txt -- $(GO) test -count=1 -json $(GO_TEST_FLAGS)
else
GO_TEST = GOGC=400 $(GO) test $(GO_TEST_FLAGS)
endif

# Linking a test binary takes seconds, so each suite gets only the packages that have tests for it.
# test_pkgs lists the packages with a test whose declaration passes grep with the given arguments.
test_pkgs = $(patsubst %/,%,$(sort $(dir $(shell grep -rE --include='*_test.go' --exclude-dir=tools --exclude-dir=testdata --exclude-dir='.?*' \
  '^func (Test|Fuzz|Example)' . | grep $(1) | cut -d: -f1))))
# All tests in lab/e2e need the lab, and would only skip themselves.
UNIT_PKGS        = $(filter-out ./lab/e2e,$(SLOW_PKGS) $(call test_pkgs,-v -e ':func TestIntegration' -e ' \*testing\.M'))
INTEGRATION_PKGS = $(filter-out $(SKIP_PKGS),$(SLOW_INTEGRATION_PKGS) $(call test_pkgs,':func TestIntegration'))

.PHONY: test
test: ## Run the unit tests, one recovery and one point-in-time restore (PKGS=./internal/engine/plan selects packages)
	$(GO_TEST) -skip '^TestIntegration' $(if $(findstring ./...,$(PKGS)),$(UNIT_PKGS),$(PKGS))

.PHONY: test-integration
test-integration: setup-integration ## Run the slow tests, and those that start servers such as etcd, S3, sshd, systemd or Kubernetes
	SALVOR_INTEGRATION=1 $(GO_TEST) -run '^TestIntegration' $(if $(findstring ./...,$(PKGS)),$(INTEGRATION_PKGS),$(PKGS))

# The packages that start most goroutines. The race detector needs cgo, and compiles everything again.
RACE_PKGS = $(addprefix ./internal/,daemon/... vault/crypt vault/raftlog vault/remote vault/s3 host/transport engine/run web/access web/jobs web/page)
# The other tests of package vault repeat these code paths for each kind of damage, which would take minutes.
RACE_VAULT_TESTS = Fanout|Stream|Watchdog|Slow|Hang|Fence|Throttle|ReadOnce
RACE_FLAGS = -race -gcflags=all=-dwarf=false
# It includes the integration tests that need only etcd or S3. The others skip themselves.
# By default, the detector delays the exit of every child process by a second.
GO_TEST_RACE = SALVOR_INTEGRATION= CGO_ENABLED=1 GORACE=atexit_sleep_ms=0 GOGC=400 $(GO) test $(RACE_FLAGS) -short -count=1 $(GO_TEST_FLAGS)

.PHONY: test-race
test-race: ## Run the tests of the concurrent packages with the race detector (a C compiler)
	$(GO) run ./test/setup
	$(GO_TEST_RACE) $(RACE_PKGS)
	$(GO_TEST_RACE) -run '$(RACE_VAULT_TESTS)' ./internal/vault

.PHONY: compile-race
compile-race:
	CGO_ENABLED=1 GOGC=400 $(GO) list -export -test $(RACE_FLAGS) $(RACE_PKGS) ./internal/vault >/dev/null

KUBERNETES    ?= 1.23 1.31 1.36 1.37 upgraded
VERSION_PKGS   = $(addprefix ./internal/,cli kube/dump workflow/browse workflow/export repair/quarantine repair/quarantine/survey repair/recreate repair/rotate engine/run/execute engine/run/internal/apiwrite)
VERSION_TESTS ?= Undelete|Export|RoundTrip|Managed|Quarantine|Drill|Browse|BackupIncludesDiscovery|Try|CreateAndUndo|Refused|Adopted|Undo|Unchanged|Rejected|LargeIntegers|Clone|ReplaceAndRotateKeys|KubeadmAgrees

.PHONY: test-versions
test-versions: setup-integration ## Run the object, quarantine, drill and certificate tests on each Kubernetes (KUBERNETES='1.23 upgraded'; micromamba)
	@command -v micromamba >/dev/null || { echo "install micromamba: the older versions come from conda-forge"; exit 1; }
	@failed=; for v in $(KUBERNETES); do echo "== Kubernetes $$v"; \
	  SALVOR_KUBERNETES=$$v SALVOR_INTEGRATION=1 $(GO_TEST) -run '^TestIntegration($(VERSION_TESTS))' $(VERSION_PKGS) || failed="$$failed $$v"; \
	done; [ -z "$$failed" ] || { echo "failed on:$$failed"; exit 1; }

.PHONY: test-arm64
test-arm64: ## Recover a cluster of arm64 and amd64 hosts from an amd64 workstation (sshd, qemu-user-static)
	$(MAKE) --no-print-directory build BIN=bin/emulated/salvor
	GOARCH=arm64 $(GO) build $(CROSS_FLAGS) -ldflags '$(LDFLAGS)' -o bin/emulated/salvor-linux-arm64 ./cmd/salvor
	SALVOR_INTEGRATION=1 SALVOR_E2E_PROGRAM='$(abspath bin/emulated/salvor)' $(GO_TEST) -count=1 -run '^TestIntegrationMixedArchitectures$$' ./test/e2e

.PHONY: setup-integration
setup-integration: ## Install and build what the integration tests need
	$(GO) run ./test/setup -integration

.PHONY: test-tools
test-tools: ## Test the programs in tools/
	$(GO) test -C tools ./...
	$(GO) test -C tools/mutants ./...

# Changes the code that protects data, one token at a time, and checks that a test fails.
.PHONY: mutants
mutants: setup-integration ## Run the mutation tests (PKGS=./internal/engine/plan selects packages)
	$(GO) run -C tools/mutants . -root ../.. -named ../../.ci/mutants.txt $(MUTANTS_FLAGS) $(if $(findstring ./...,$(PKGS)),,$(PKGS))

.PHONY: check
check: review test test-race test-integration test-tools ## Run everything that a change must pass

.PHONY: review
review: format vet lint tidy shellcheck lint-web ## Run the static checks

.PHONY: format
format: ## Fail if a file is not formatted
	@out=$$(gofmt -l .); if [ -n "$$out" ]; then echo "not formatted, run make fmt:"; echo "$$out"; exit 1; fi

.PHONY: vet
vet: ## Run go vet on the tools (lint runs the same checks on the main module)
	$(GO) vet -C tools ./...
	$(GO) vet -C tools/mutants ./...
	$(GO) vet -C tools/image ./...

# A cross build compiles every dependency again, which is faster without optimization.
CROSS_FLAGS = -buildvcs=false -gcflags='all=-N -l -dwarf=false'

.PHONY: vet-macos
vet-macos: ## Build for macOS, and vet its system calls (lint covers the code that it shares with Linux)
	GOGC=400 GOOS=darwin GOARCH=arm64 $(GO) build $(CROSS_FLAGS) -ldflags '-s -w' -o /dev/null ./cmd/salvor
	GOOS=darwin GOARCH=arm64 $(GO) vet $(CROSS_FLAGS) ./internal/base/platform

.PHONY: tidy
tidy: ## Fail if a go.mod is not tidy
	$(GO) mod tidy -diff
	$(GO) -C tools mod tidy -diff
	$(GO) -C tools/mutants mod tidy -diff
	$(GO) -C tools/image mod tidy -diff
	$(GO) -C tools/nfpm mod tidy -diff

# The application checks have no #! line, because Salvor passes them to sh -c.
.PHONY: shellcheck
shellcheck: ## Check the shell scripts that are shipped (shellcheck)
	@command -v shellcheck >/dev/null || { echo "shellcheck is not installed: apt-get install shellcheck"; exit 1; }
	shellcheck $$(find packaging -name '*.sh')
	shellcheck --shell=sh internal/repair/appcheck/*.sh

.PHONY: lint-web
lint-web: ## Lint the scripts and styles of the web pages, and check the scripts' types (Node.js)
	@command -v npm >/dev/null || { echo "npm is not installed: install Node.js 26 or later"; exit 1; }
	npm ci --prefix tools/web --engine-strict --ignore-scripts --no-audit --no-fund
	tools/web/node_modules/.bin/biome lint --error-on-warnings --skip=style/noDescendingSpecificity $$(find internal test -name '*.js' -o -name '*.css')
	tools/web/node_modules/.bin/tsc --project tools/web

# The complexity limit applies to the functions that are newer than this commit.
COMPLEXITY_SINCE = f8b4e6af

.PHONY: lint
lint: linter ## Run the linters
	$(LINTER) run ./...
	$(LINTER) run --enable-only gocognit --new-from-rev $(COMPLEXITY_SINCE) ./...

.PHONY: exhaustive
exhaustive: ## Run test and test-integration with all seeds and crash points instead of a sample
	SALVOR_EXHAUSTIVE=1 $(MAKE) --no-print-directory test test-integration

# One lab at a time, as root. A run skips the tests that have passed at this commit.
.PHONY: lab-test
lab-test: ## Run or resume the lab tests (LAYOUT=kubeadm PART=1/3 TESTS='heal ups'; root, Linux)
	$(GO) run ./lab test $(LAB_SELECTION)

.PHONY: lab-versions
lab-versions: ## Run or resume the main recoveries on Kubernetes 1.23 and 1.31 (root, Linux, micromamba)
	@failed=; for v in $(or $(LAB_KUBERNETES),1.23 1.31); do echo "== Kubernetes $$v"; \
	  $(GO) run ./lab test --layout kubeadm --kubernetes $$v majority-lost member-lost all-lost || failed="$$failed $$v"; \
	done; [ -z "$$failed" ] || { echo "failed on:$$failed"; exit 1; }

.PHONY: lab-results
lab-results: ## Show which lab tests have passed at which commit
	@$(GO) run ./lab results $(LAB_SELECTION)

LAB_VERSION   = $(if $(LAB_KUBERNETES),--kubernetes $(LAB_KUBERNETES))
LAB_SELECTION = $(LAB_VERSION) --layout $(or $(LAYOUT),all) $(if $(PART),--part $(PART)) $(TESTS)

# One test, whether or not it has passed before: make lab-kubeadm-majority-lost.
lab-kubeadm-%:
	$(GO) run ./lab test --again $(LAB_VERSION) --layout kubeadm $*
lab-external-%:
	$(GO) run ./lab test --again $(LAB_VERSION) --layout external $*
lab-binary-%:
	$(GO) run ./lab test --again --layout binary $*
lab-docker-%:
	$(GO) run ./lab test --again --layout docker $*
lab-k3s-%:
	$(GO) run ./lab test --again --layout k3s $*

# Facts captured from real failures are the fixtures of the diagnosis rules. The "by" field
# of a fixture names the test that regenerates it.
CAPTURED := internal/engine/diagnose/testdata/captured

.PHONY: capture
capture: setup-integration ## Break real servers and save the observed facts as fixtures for the rule tests
	@new=$$(mktemp -d) && trap 'rm -rf "$$new"' EXIT && export SALVOR_INTEGRATION=1 && \
	SALVOR_CAPTURE="$$new" $(GO) test -count=1 -timeout $(TEST_TIMEOUT) ./test/failures && \
	SALVOR_CAPTURE="$$new" $(GO) test -count=1 -timeout $(TEST_TIMEOUT) ./internal/engine/observe/local -run '^TestIntegrationReal' && \
	cp -v "$$new"/* $(CAPTURED)

.PHONY: lab-capture
lab-capture: ## Capture fixtures from the lab's hosts (root, Linux)
	@new=$$(mktemp -d) && trap 'rm -rf "$$new"' EXIT && export SALVOR_CAPTURE="$$new" && \
	$(GO) run ./lab test --again diagnosed diagnosed-more && \
	$(GO) run ./lab test --again --layout k3s failures && cp -v "$$new"/* $(CAPTURED)

.PHONY: fmt
fmt: linter ## Format the code
	$(LINTER) fmt ./...

# Built under another name and renamed, so that an interrupted build leaves no
# partial binary.
.PHONY: linter
linter:
	@test -x '$(LINTER)' || { echo "building $(LINTER) (once, a few minutes)" && \
	  mkdir -p '$(dir $(LINTER))' && \
	  $(GO) -C tools build -o '$(LINTER).new' $(LINTER_MOD)/cmd/golangci-lint && \
	  mv '$(LINTER).new' '$(LINTER)'; }

.PHONY: fuzz
fuzz: ## Fuzz every target, each for FUZZTIME (20s)
	@set -e; for f in $$(grep -rlE '^func Fuzz' --include='*_test.go' cmd internal); do \
	  for t in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' $$f); do \
	    echo "== $$t ($$f)"; \
	    $(GO) test -run '^$$' -fuzz "^$$t\$$" -fuzztime $(FUZZTIME) ./$$(dirname $$f); \
	  done; \
	done

.PHONY: bench-diagnose
bench-diagnose: ## Measure a full diagnosis of five hosts, two dead, 3 GB each (run make bench first; SALVOR_BENCH=DIR)
	SALVOR_BENCH=$${SALVOR_BENCH:-$$HOME/.cache/salvor/bench} $(GO) test -v -run '^$$' -bench . -benchtime 1x ./test/looktime

.PHONY: bench-recovery
bench-recovery: build ## Compare Salvor's speed in the lab with its goals (ROWS='small s3', see lab/README.md; root, Linux)
	SALVOR_LAB=1 SALVOR_LAB_LAYOUT=kubeadm SALVOR_LAB_KUBERNETES='$(LAB_KUBERNETES)' SALVOR_BENCH_BINARY='$(abspath $(BIN))' SALVOR_BENCH_ROWS='$(ROWS)' \
	  $(GO) test -vet=off -v -timeout 0 -run '^$$' -bench '^BenchmarkRecovery$$' -benchtime 1x ./lab/e2e

OBJECTS ?= 10000 100000

.PHONY: bench-managed
bench-managed: build setup-integration ## Back up and restore through the API beside Velero (OBJECTS=10000 VELERO_FLAGS=--client-qps=1000)
	SALVOR_INTEGRATION=1 SALVOR_BINARY='$(abspath $(BIN))' SALVOR_BENCH_OBJECTS='$(OBJECTS)' SALVOR_BENCH_VELERO_FLAGS='$(VELERO_FLAGS)' \
	  $(GO) test -vet=off -timeout 0 -run '^$$' -bench '^BenchmarkManaged$$' -benchtime 1x ./test/velero

.PHONY: bench
bench: setup-integration ## Run the Go benchmarks and test/bench/datadir (others: docs/develop/benchmarks.md)
	SALVOR_INTEGRATION=1 $(GO) test -p 1 -run '^$$' -bench . -benchmem $(PKGS)
	$(GO) run ./test/bench/datadir

.PHONY: demo
demo: build ## Break a real etcd cluster and recover it (DEMO_FLAGS='--scenario all')
	bin/salvor demo $(DEMO_FLAGS)

.PHONY: clean
clean: ## Remove the build output
	rm -rf bin dist
