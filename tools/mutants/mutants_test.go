package main

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// TestMain lets this test binary stand in the place of go, as the program does.
func TestMain(m *testing.M) {
	if filepath.Base(os.Args[0]) == "go" {
		main()
		os.Exit(0)
	}
	os.Exit(m.Run())
}

// files writes a module with one package, whose tests know that a quorum of four
// is three and nothing else.
func files(t *testing.T, code string) string {
	t.Helper()
	root := t.TempDir()
	for name, text := range map[string]string{
		"go.mod":                     "module example.com/m\n\ngo 1.26\n",
		"quorum/quorum.go":           code,
		"quorum/q_test.go":           "package quorum\n\nimport \"testing\"\n\nfunc TestQuorum(t *testing.T) {\n\tif Quorum(4) != 3 {\n\t\tt.Fatal(Quorum(4))\n\t}\n\tLabel(4)\n}\n",
		"quorum/other/other_test.go": "package other\n\nimport \"testing\"\n\nfunc TestOther(t *testing.T) { t.Fatal(\"tests of other packages are not asked\") }\n",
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

// TestSurvivorsArePrinted with their place and the changed line; what is named
// with a reason counts as noticed, what joins texts is no mutation.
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
	if err := run(t.Context(), o, &out); err == nil || !strings.Contains(err.Error(), "quorum notice too little") {
		t.Errorf("got %v", err)
	}
	if want := "quorum/quorum.go:11: case n > 2 && n == 9:\nquorum/quorum.go:17: func Unused(n int) bool { return n != limit }   (no test of the package comes here)\n" +
		"== quorum: 7 of 7 mutations tried, 2 noticed, 3 named, 2 passed unnoticed ("; !strings.HasPrefix(out.String(), want) {
		t.Errorf("printed\n%s\nwant\n%s", out.String(), want)
	}
	o.least = 70
	if err := run(t.Context(), o, &out); err != nil {
		t.Errorf("five of seven are 70 per cent: %v", err)
	}
	write("quorum/quorum.go: case n >= 2 && n != 9:\n")
	if err := run(t.Context(), o, &out); err == nil || !strings.Contains(err.Error(), "no reason") {
		t.Errorf("a mutation was named without a reason: %v", err)
	}
}

// TestAChangeComesFirst: the lines that it touches are tried before all others.
func TestAChangeComesFirst(t *testing.T) {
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

// TestWhichPackages: those that were asked for, else the guarded ones that a change
// touches; of datadir only the files that salvage.
func TestWhichPackages(t *testing.T) {
	line := map[int]bool{1: true}
	changed := map[string]map[int]bool{"internal/engine/plan/build.go": line, "internal/engine/run/run_test.go": line, "internal/etcd/datadir/page.go": line, "cmd/salvor/main.go": line}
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
	if names(asked) != "internal/etcd/datadir internal/kube" || !asked[0].has("internal/etcd/datadir/salvage.go") || asked[0].has("internal/etcd/datadir/page.go") || !asked[1].has("internal/kube/key.go") {
		t.Errorf("got %+v", asked)
	}
}

// TestATimeoutIsNotNoticing: on a busy machine every mutation would count.
func TestATimeoutIsNotNoticing(t *testing.T) {
	for _, status := range []string{"TIMED OUT", "NOT VIABLE"} {
		var out strings.Builder
		if (trial{tried: []mutation{{status: status}}}).report(&out, "quorum", nil, 90, 0) || !strings.Contains(out.String(), "did not end in time") {
			t.Errorf("%s: printed\n%s", status, out.String())
		}
	}
}
