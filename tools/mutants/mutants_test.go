package main

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
)

// TestMain lets the test binary act as the go wrapper, as the real binary does.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "go" {
		main()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// files writes a module with one package, whose only assertion is that the quorum of four is three.
func files(t *testing.T, code string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":                     "module example.com/m\n\ngo 1.27\n",
		"quorum/quorum.go":           code,
		"quorum/q_test.go":           "package quorum\n\nimport \"testing\"\n\nfunc TestQuorum(t *testing.T) {\n\tif Quorum(4) != 3 {\n\t\tt.Fatal(Quorum(4))\n\t}\n\tLabel(4)\n}\n",
		"quorum/other/other_test.go": "package other\n\nimport \"testing\"\n\nfunc TestOther(t *testing.T) { t.Fatal(\"tests of other packages must not run\") }\n",
	} {
		path := filepath.Join(root, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(path, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	for _, args := range [][]string{{"init", "-q"}, {"add", "-A"}, {"-c", "user.name=t", "-c", "user.email=t@localhost", "commit", "-q", "-m", "one"}} {
		cmd := exec.Command("git", args...)
		cmd.Dir = root
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%v: %s", err, out)
		}
	}
	return root
}

const code = `package quorum

func Quorum(n int) int {
	return n/2 + 1
}

const limit = 3 * 5

func Label(n int) string {
	switch {
	case n > 2 && n != 9:
		return "n" + "m"
	}
	return ""
}

func Unused(n int) bool { return n == limit }
`

// Survivors are printed with their position and the mutated line. A mutation that is listed with a
// reason counts as killed, and string concatenation is not mutated.
func TestSurvivorsArePrinted(t *testing.T) {
	root := files(t, code)
	named := filepath.Join(root, "named.txt")
	write := func(text string) {
		t.Helper()
		if err := os.WriteFile(named, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	o := options{root: root, named: named, least: 90, worker: 1, packages: []string{"./quorum"}}
	write("# It is a label.\nquorum/quorum.go: case n >= 2 && n != 9:\nquorum/quorum.go: case n <= 2 && n != 9:\nquorum/quorum.go: case n > 2 || n != 9:\n")
	var out strings.Builder
	if err := run(t.Context(), o, &out); err == nil || !strings.Contains(err.Error(), "too many mutations survived in quorum") {
		t.Errorf("got %v", err)
	}
	if want := "quorum/quorum.go:11: case n > 2 && n == 9:\nquorum/quorum.go:17: func Unused(n int) bool { return n != limit }   (not covered by the package's tests)\n" +
		"== quorum: 7 of 7 mutations tried, 2 killed, 3 equivalent, 2 survived ("; !strings.HasPrefix(out.String(), want) {
		t.Errorf("printed\n%s\nwant\n%s", out.String(), want)
	}
	o.least = 70
	if err := run(t.Context(), o, &out); err != nil {
		t.Errorf("five of seven should satisfy a minimum of 70%%: %v", err)
	}
	write("quorum/quorum.go: case n >= 2 && n != 9:\n")
	if err := run(t.Context(), o, &out); err == nil || !strings.Contains(err.Error(), "no reason") {
		t.Errorf("got %v, want an error for an entry without a reason", err)
	}
}

// Changed lines are mutated before all others.
func TestChangedLinesComeFirst(t *testing.T) {
	root := files(t, code)
	if err := os.WriteFile(filepath.Join(root, "quorum/quorum.go"), []byte(strings.Replace(code, "n != 9", "n != 8", 1)), 0o644); err != nil {
		t.Fatal(err)
	}
	o := options{root: root, least: 0, sample: 1, worker: 1, packages: []string{"quorum"}}
	var out strings.Builder
	if err := run(t.Context(), o, &out); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(out.String(), "quorum.go:11: ") || !strings.Contains(out.String(), "4 of 7 mutations tried") {
		t.Errorf("printed\n%s", out.String())
	}
	changed, err := changedLines(t.Context(), o)
	if err != nil || len(changed) != 1 || !changed["quorum/quorum.go"][11] || len(changed["quorum/quorum.go"]) != 1 {
		t.Errorf("changed: %v, %v", changed, err)
	}
}

// The requested packages are chosen, or else the guarded ones that have changed. In datadir, only
// the salvage files count.
func TestChosenPackages(t *testing.T) {
	line := map[int]bool{1: true}
	changed := map[string]map[int]bool{"internal/engine/plan/build.go": line, "internal/engine/run/run_test.go": line, "internal/etcd/datadir/inspect.go": line, "cmd/salvor/main.go": line}
	names := func(list []subject) string {
		var out []string
		for _, s := range list {
			out = append(out, s.dir)
		}
		return strings.Join(out, " ")
	}
	if got := names(chosen(nil, changed)); got != "internal/engine/plan" {
		t.Errorf("got %q", got)
	}
	changed["internal/etcd/datadir/salvage.go"] = line
	if got := names(chosen(nil, changed)); got != "internal/engine/plan internal/etcd/datadir" {
		t.Errorf("got %q", got)
	}
	asked := chosen([]string{"./internal/etcd/datadir/", "internal/kube"}, changed)
	if names(asked) != "internal/etcd/datadir internal/kube" || !asked[0].has("internal/etcd/datadir/salvage.go") || asked[0].has("internal/etcd/datadir/inspect.go") || !asked[1].has("internal/kube/key.go") {
		t.Errorf("got %+v", asked)
	}
}

// A timeout must not count as a kill, or a busy host would kill every mutation.
func TestTimeoutIsNotAKill(t *testing.T) {
	for _, status := range []string{"TIMED OUT", "NOT VIABLE"} {
		var out strings.Builder
		if (trial{tried: []mutation{{status: status}}}).report(&out, "quorum", nil, 90, 0) || !strings.Contains(out.String(), "timed out") {
			t.Errorf("%s: printed\n%s", status, out.String())
		}
	}
}

// The tests of another package kill the mutations that the package's own tests miss.
func TestTestsOfAnotherPackageCount(t *testing.T) {
	root := files(t, code)
	const test = `package user

import (
	"testing"

	"example.com/m/quorum"
)

func TestUnused(t *testing.T) {
	if !quorum.Unused(15) {
		t.Fatal("Unused(15) = false")
	}
}
`
	if err := os.CopyFS(root, fstest.MapFS{"user/user_test.go": {Data: []byte(test)}}); err != nil {
		t.Fatal(err)
	}
	work := t.TempDir()
	tester := filepath.Join(work, "gremlins")
	if err := errors.Join(standIn(work), command(t.Context(), ".", "go", "build", "-o", tester, "github.com/go-gremlins/gremlins/cmd/gremlins")); err != nil {
		t.Fatal(err)
	}
	result, err := try(t.Context(), options{root: root, worker: 1}, subject{dir: "quorum", alsoTestedBy: "user"}, nil, tester, filepath.Join(work, "src"))
	if err != nil {
		t.Fatal(err)
	}
	var out strings.Builder
	if result.report(&out, "quorum", nil, 0, 0); !strings.Contains(out.String(), "3 killed") || strings.Contains(out.String(), "Unused") {
		t.Errorf("want the two mutations of Quorum and the one of Unused killed; printed\n%s", out.String())
	}
}
