// Package suite runs the lab tests one by one and records which have passed at which
// commit, so that a run of several hours can be interrupted, resumed and split.
package suite

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/lab/machine"
	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/lab/state"
	"github.com/salvor-project/salvor/test/sample"
)

// Test is one top-level Go test on one layout.
type Test struct {
	Layout string
	// Name is the function's name in kebab case: majority-lost for TestMajorityLost.
	Name          string
	pkg, function string
	// seed is set for one seed of a function that has several.
	seed string
}

// Suite is the lab tests of a checkout.
type Suite struct {
	// Tree is the checkout, and Packages are its directories that hold lab tests.
	Tree     string
	Packages []string
	// Dir holds the results and the logs. It is shared by all checkouts.
	Dir string
	// Kubernetes is the version to test, or "" for the newest. Each has its own results and logs.
	Kubernetes string
}

var (
	testFunction = regexp.MustCompile(`(?m)^(?://lab:seeds (\d+) (\d+)\n)?func (Test\w+)\(t \*testing\.T\)`)
	wordStart    = regexp.MustCompile(`([a-z0-9])([A-Z])`)
)

// Tests returns all tests on the given layouts, ordered by layout and name. Some layouts have their
// own tests: on k3s, majority-lost is TestK3sMajorityLost.
func (s Suite) Tests(layouts []string) ([]Test, error) {
	var functions []Test
	for _, pkg := range s.Packages {
		files, err := filepath.Glob(filepath.Join(s.Tree, pkg, "*_test.go"))
		if err != nil {
			return nil, err
		}
		for _, file := range files {
			source, err := os.ReadFile(file)
			if err != nil {
				return nil, err
			}
			for _, match := range testFunction.FindAllStringSubmatch(string(source), -1) {
				name := strings.ToLower(wordStart.ReplaceAllString(strings.TrimPrefix(match[3], "Test"), "$1-$2"))
				functions = append(functions, withSeeds(Test{Name: name, pkg: pkg, function: match[3]}, match[1], match[2])...)
			}
		}
	}
	slices.SortFunc(functions, func(a, b Test) int { return strings.Compare(a.Name, b.Name) })
	var tests []Test
	own := []string{state.K3s, state.Binary, state.Docker}
	for _, layout := range layouts {
		for _, test := range functions {
			first, rest, _ := strings.Cut(test.Name, "-")
			test.Layout = layout
			if !slices.Contains(own, first) && !slices.Contains(own, layout) {
				tests = append(tests, test)
			} else if first == layout {
				test.Name = rest
				tests = append(tests, test)
			}
		}
	}
	return tests, nil
}

// withSeeds returns one test for each seed of a function with the directive
// "//lab:seeds FEW ALL", so that each seed is recorded and resumed on its own.
func withSeeds(test Test, few, all string) (tests []Test) {
	if all == "" {
		return []Test{test}
	}
	nFew, _ := strconv.Atoi(few) // the pattern matches only digits
	nAll, _ := strconv.Atoi(all)
	for n := range sample.Size(nFew, nAll) {
		seeded := test
		seeded.seed = fmt.Sprintf("%02d", n)
		seeded.Name += "-" + seeded.seed
		tests = append(tests, seeded)
	}
	return tests
}

// Named returns the tests that have one of the names, in the order of the names. A name
// without a seed selects all seeds.
func Named(tests []Test, names []string) ([]Test, error) {
	var selected []Test
	for _, name := range names {
		matches := slices.DeleteFunc(slices.Clone(tests), func(t Test) bool { return t.Name != name && t.Name != name+"-"+t.seed })
		if len(matches) == 0 {
			return nil, fmt.Errorf("there is no lab test %q: \"go run ./lab results\" lists them", name)
		}
		selected = append(selected, matches...)
	}
	return selected, nil
}

// Part returns one share of the tests. The parts "1/3", "2/3" and "3/3" together
// hold every test once.
func Part(tests []Test, part string) ([]Test, error) {
	var i, n int
	if _, err := fmt.Sscanf(part+"\n", "%d/%d\n", &i, &n); err != nil || i < 1 || i > n {
		return nil, fmt.Errorf("invalid part %q: write it like 2/3", part)
	}
	var selected []Test
	for at, test := range tests {
		if at%n == i-1 {
			selected = append(selected, test)
		}
	}
	return selected, nil
}

// dirty marks the commit of a checkout that has uncommitted changes.
const dirty = "-dirty"

// Commit returns the abbreviated commit of the checkout, followed by "-dirty" if
// there are uncommitted changes.
func (s Suite) Commit(ctx context.Context) (string, error) {
	git := func(args ...string) (string, error) {
		out, err := proc.Cmd{Args: append([]string{"git"}, args...), Dir: s.Tree}.Output(ctx)
		return strings.TrimSpace(string(out)), err
	}
	commit, err := git("rev-parse", "--short=10", "HEAD")
	if err != nil {
		return "", fmt.Errorf("lab results are recorded by commit, which needs a git checkout: %w", err)
	}
	changes, err := git("status", "--porcelain")
	if changes != "" {
		commit += dirty
	}
	return commit, err
}

// hangLimit ends a test that hangs outside a wait.
const hangLimit = "90m"

// Run runs one test and records its result. An interrupted test is not recorded.
func (s Suite) Run(ctx context.Context, test Test) (Result, error) {
	commit, err := s.Commit(ctx)
	if err != nil {
		return Result{}, err
	}
	r := Result{Layout: test.Layout, Name: test.Name, Commit: commit, Started: time.Now().UTC(),
		Log: filepath.Join(s.Dir, s.Kubernetes, "logs", commit, test.Layout+"-"+test.Name+".log")}
	// A killed test cannot run its cleanups, so its temporary files are removed from here.
	scratch, err := os.MkdirTemp("", "lab")
	if err != nil {
		return r, err
	}
	r.Status, err = s.execute(ctx, test, r.Log, scratch)
	cleanupErr := removeScratch(context.WithoutCancel(ctx), scratch)
	if err != nil {
		return r, errors.Join(err, cleanupErr)
	}
	r.Seconds = int(time.Since(r.Started).Seconds())
	// Tests read the working tree while they run, so an edit made meanwhile taints the result.
	if now, err := s.Commit(ctx); err != nil || now != commit {
		r.Commit = strings.TrimSuffix(commit, dirty) + dirty
	}
	return r, errors.Join(s.record(r), cleanupErr)
}

func removeScratch(ctx context.Context, dir string) error {
	if err := machine.UnmountBelow(ctx, dir); err != nil {
		return err
	}
	return os.RemoveAll(dir)
}

// execute runs go test with its output in logFile and its temporary directories in scratch.
func (s Suite) execute(ctx context.Context, test Test, logFile, scratch string) (Status, error) {
	if err := os.MkdirAll(filepath.Dir(logFile), 0o700); err != nil {
		return "", err
	}
	log, err := os.Create(logFile)
	if err != nil {
		return "", err
	}
	defer log.Close()
	cmd := exec.CommandContext(ctx, "go", "test", "-vet=off", "-count=1", "-v", "-timeout", hangLimit, "-run", "^"+test.function+"$", ".")
	cmd.Dir, cmd.Stdout, cmd.Stderr = filepath.Join(s.Tree, test.pkg), log, log
	cmd.Env = append(os.Environ(), "CGO_ENABLED=0", "GOTMPDIR="+scratch, "SALVOR_LAB=1", "SALVOR_LAB_LAYOUT="+test.Layout, "SALVOR_LAB_SEED="+test.seed,
		"SALVOR_LAB_KUBERNETES="+s.Kubernetes)
	// An interrupt has to end the test binary and its children too, not only the go command.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	runErr := cmd.Run()
	if ctx.Err() != nil {
		return "", errors.New("interrupted: run the same command again to resume")
	}
	if runErr != nil && !errors.As(runErr, new(*exec.ExitError)) {
		return "", runErr
	}
	output, err := os.ReadFile(logFile)
	switch {
	case runErr == nil && strings.Contains(string(output), "\n--- PASS: "+test.function+" "):
		return Passed, err
	case runErr == nil && strings.Contains(string(output), "\n--- SKIP: "+test.function+" "):
		return Skipped, err
	}
	return Failed, err
}
