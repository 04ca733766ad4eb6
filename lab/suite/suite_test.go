package suite

import (
	"context"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/proc"
	"github.com/salvor-project/salvor/test/wait"
)

const stories = `package stories

import (
	"os"
	"testing"
	"time"
)

func TestMajorityLost(t *testing.T) {}

func TestK3sSnapshot(t *testing.T) {}

func TestOnlyExternal(t *testing.T) {
	if os.Getenv("SALVOR_LAB_LAYOUT") != "external" {
		t.Skip("another layout")
	}
}

func TestFlaky(t *testing.T) {
	if os.Getenv("FLAKY") == "hang" {
		t.Log("hanging in", t.TempDir())
		time.Sleep(time.Hour)
	}
	if os.Getenv("FLAKY") != "" || os.Getenv("SALVOR_LAB_KUBERNETES") != "" {
		t.Fatal("broken")
	}
}
`

// checkout returns the suite of a git repository with the tests above.
func checkout(t *testing.T) (Suite, []Test) {
	t.Helper()
	s := Suite{Tree: t.TempDir(), Packages: []string{"."}, Dir: t.TempDir()}
	write(t, s, "go.mod", "module example.test/stories\n\ngo 1.27\n")
	write(t, s, "stories_test.go", stories)
	tests, err := s.Tests([]string{"kubeadm"})
	if err != nil {
		t.Fatal(err)
	}
	return s, tests
}

func write(t *testing.T, s Suite, name, text string) {
	t.Helper()
	if err := os.WriteFile(filepath.Join(s.Tree, name), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
}

func commitAll(t *testing.T, s Suite) {
	t.Helper()
	if proc.Run(t.Context(), "git", "version") != nil {
		t.Skip("git is not installed")
	}
	const script = "git init -q && git add . && git -c user.name=test -c user.email=test@example.test commit -qm change"
	cmd := proc.Cmd{Args: []string{"sh", "-c", script}, Dir: s.Tree, Env: []string{"GIT_CONFIG_GLOBAL=" + os.DevNull}}
	if _, err := cmd.Output(t.Context()); err != nil {
		t.Fatal(err)
	}
}

func names(tests []Test) string {
	var all []string
	for _, test := range tests {
		all = append(all, test.Name)
	}
	return strings.Join(all, " ")
}

func TestK3sHasItsOwnTests(t *testing.T) {
	s, others := checkout(t)
	own, err := s.Tests([]string{"k3s"})
	if err != nil || names(own) != "snapshot" || strings.Contains(names(others), "snapshot") {
		t.Errorf("got %q for k3s (%v) and %q for kubeadm, want snapshot for k3s only", names(own), err, names(others))
	}
}

// resume runs the pending tests, checks which those were, and returns the summary.
func resume(t *testing.T, s Suite, tests []Test, want string) string {
	t.Helper()
	commit, err := s.Commit(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	results, err := s.Results()
	if err != nil {
		t.Fatal(err)
	}
	pending := results.Pending(tests, commit)
	if got := names(pending); got != want {
		t.Fatalf("pending tests: %q, want %q", got, want)
	}
	for _, test := range pending {
		r, err := s.Run(t.Context(), test)
		if err != nil {
			t.Fatal(err)
		}
		results = append(results, r)
	}
	var summary strings.Builder
	if err := results.Summarize(&summary, tests, commit); err != nil {
		t.Fatal(err)
	}
	return summary.String()
}

func TestResume(t *testing.T) {
	s, tests := checkout(t)
	commitAll(t, s)
	t.Setenv("FLAKY", "fail")
	if got := resume(t, s, tests, "flaky majority-lost only-external"); !strings.Contains(got, "1 passed, 1 failed, 1 skipped, 0 not run") {
		t.Errorf("first summary:\n%s", got)
	}
	t.Setenv("FLAKY", "")
	if got := resume(t, s, tests, "flaky"); !strings.Contains(got, "passed (failed before)") || !strings.Contains(got, "2 passed, 0 failed") {
		t.Errorf("summary after the rerun:\n%s", got)
	}
	resume(t, s, tests, "")

	// A pass with uncommitted changes proves nothing later, and neither does one at an older commit.
	write(t, s, "README", "changed")
	resume(t, s, tests[:1], "flaky")
	resume(t, s, tests[:1], "flaky")
	commitAll(t, s)
	resume(t, s, tests[:1], "flaky")
}

func TestVersionsHaveSeparateResults(t *testing.T) {
	newest, tests := checkout(t)
	commitAll(t, newest)
	old := newest
	old.Kubernetes = "1.23.6"
	resume(t, newest, tests[:1], "flaky")
	if got := resume(t, old, tests[:1], "flaky"); !strings.Contains(got, "0 passed, 1 failed") {
		t.Errorf("got this summary, want the test to fail on an old version:\n%s", got)
	}
	resume(t, newest, tests[:1], "")
}

func TestInterruptedTestRunsAgain(t *testing.T) {
	s, tests := checkout(t)
	commitAll(t, s)
	if err := os.WriteFile(s.resultsFile(), []byte(`{"layout":"kubeadm","na`), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Setenv("FLAKY", "hang")
	ctx, interrupt := context.WithCancel(t.Context())
	ended := make(chan error, 1)
	go func() {
		_, err := s.Run(ctx, tests[0])
		ended <- err
	}()
	var tempDir string
	wait.For(t, "the test to start", func() bool {
		logs, _ := filepath.Glob(filepath.Join(s.Dir, "logs", "*", "*.log"))
		if len(logs) == 0 {
			return false
		}
		log, _ := os.ReadFile(logs[0])
		_, rest, started := strings.Cut(string(log), "hanging in ")
		tempDir = strings.TrimSpace(rest)
		return started
	})
	interrupt()
	if err := wait.Receive(t, "the run to end", ended); err == nil || !strings.Contains(err.Error(), "resume") {
		t.Errorf("interrupted run: %v", err)
	}
	if _, err := os.Stat(tempDir); !os.IsNotExist(err) {
		t.Errorf("the interrupted test has left %s behind: %v", tempDir, err)
	}
	t.Setenv("FLAKY", "")
	resume(t, s, tests[:1], "flaky")
	resume(t, s, tests[:1], "")
}

func TestSelection(t *testing.T) {
	_, tests := checkout(t)
	first, _ := Part(tests, "1/2")
	second, _ := Part(tests, "2/2")
	if got := names(slices.Concat(first, second)); got != "flaky only-external majority-lost" {
		t.Errorf("the two parts hold %q", got)
	}
	for _, part := range []string{"", "0/2", "3/2", "1/0", "1", "1/2x"} {
		if _, err := Part(tests, part); err == nil {
			t.Errorf("part %q is accepted", part)
		}
	}
	if got, err := Named(tests, []string{"only-external", "flaky"}); err != nil || names(got) != "only-external flaky" {
		t.Errorf("selected %q, %v", names(got), err)
	}
	if _, err := Named(tests, []string{"majority"}); err == nil {
		t.Error("an unknown name is accepted")
	}
}

func TestSeeds(t *testing.T) {
	s, _ := checkout(t)
	write(t, s, "stories_test.go", stories+`
//lab:seeds 2 3
func TestRandom(t *testing.T) {
	if os.Getenv("SALVOR_LAB_SEED") == "01" {
		t.Fatal("broken")
	}
}
`)
	commitAll(t, s)
	seeds := func(exhaustive string) []Test {
		t.Setenv("SALVOR_EXHAUSTIVE", exhaustive)
		tests, err := s.Tests([]string{"kubeadm"})
		if err == nil {
			tests, err = Named(tests, []string{"random"})
		}
		if err != nil {
			t.Fatal(err)
		}
		return tests
	}
	resume(t, s, seeds(""), "random-00 random-01")
	resume(t, s, seeds("1"), "random-01 random-02")
}
