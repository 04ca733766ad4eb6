// Command mutants runs mutation tests on the code that protects data. It uses gremlins to negate a
// comparison, shift a boundary or swap a logical operator, one at a time, and runs the package's own
// tests on each mutation. It prints the mutations that survive. It fails if too small a share is
// either killed or listed, with a reason, as equivalent to the original code.
//
// Usage: mutants [flags] [PACKAGE…]
//
// Without arguments, it tests the guarded packages that have changed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"io"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

// options holds the command-line flags and arguments.
type options struct {
	root, base, named     string
	sample, least, worker int
	packages              []string
}

// subject is a package to mutate. If files is empty, all of its files are mutated.
type subject struct {
	dir   string
	files []string
	// long runs the tests without -short.
	long bool
	// alsoTestedBy is another package whose tests count, if any.
	alsoTestedBy string
}

// guarded returns the packages that protect data, which `make mutants` tests by default.
func guarded() []subject {
	const diagnose, execute, datadir = "internal/engine/diagnose", "internal/engine/run/execute", "internal/etcd/datadir"
	return []subject{
		{dir: diagnose}, {dir: diagnose + "/rules", alsoTestedBy: diagnose}, {dir: diagnose + "/selection", alsoTestedBy: diagnose},
		{dir: diagnose + "/internal/history", alsoTestedBy: diagnose}, {dir: diagnose + "/internal/view", alsoTestedBy: diagnose},
		{dir: "internal/base/choice"}, {dir: "internal/engine/plan"}, {dir: "internal/engine/verify"}, {dir: "internal/engine/run"},
		{dir: "internal/engine/action", long: true, alsoTestedBy: execute}, {dir: execute, long: true}, {dir: "internal/engine/run/internal/operate"},
		{dir: "internal/repair/remedy", files: []string{"safety.go"}},
		{dir: "internal/vault/retention"}, {dir: "internal/vault"},
		{dir: datadir, files: []string{"salvage.go", "received.go", "seed.go"}},
		{dir: datadir + "/internal/wal", files: []string{"tail.go", "member_updates.go"}, alsoTestedBy: datadir},
		{dir: datadir + "/internal/wire", files: []string{"request.go"}, alsoTestedBy: datadir},
	}
}

func main() {
	if filepath.Base(os.Args[0]) == "go" {
		if err := asGo(os.Args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, "go:", err)
			if errors.Is(err, errLate) {
				os.Exit(2) // gremlins reports exit code 2 as "not viable"; nothing else here uses it
			}
			os.Exit(1)
		}
		return
	}
	o := options{}
	flag.StringVar(&o.root, "root", ".", "root directory of the module")
	flag.StringVar(&o.base, "base", "", "commit to compare with (default: the merge base with main or, on main, the parent commit)")
	flag.StringVar(&o.named, "named", "", "file that lists equivalent mutations, each with a reason")
	flag.IntVar(&o.sample, "sample", 60, "mutations to try in a package, changed lines first; 0 tries all")
	flag.IntVar(&o.least, "least", 90, "minimum percentage of a package's mutations that must be killed or listed as equivalent")
	flag.IntVar(&o.worker, "workers", 1, "number of mutations to test in parallel")
	flag.Parse()
	o.packages = flag.Args()
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	if err := run(ctx, o, os.Stdout); err != nil {
		stop()
		fmt.Fprintln(os.Stderr, "mutants:", err)
		os.Exit(1)
	}
}

func run(ctx context.Context, o options, out io.Writer) error {
	root, err := filepath.Abs(o.root)
	if err != nil {
		return err
	}
	o.root = root
	names, err := readNamed(o.named)
	if err != nil {
		return err
	}
	changed, err := changedLines(ctx, o)
	if err != nil {
		return err
	}
	work, err := os.MkdirTemp("", "mutants-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(work)
	if err := standIn(work); err != nil {
		return err
	}
	tester := filepath.Join(work, "gremlins")
	if err := command(ctx, ".", "go", "build", "-o", tester, "github.com/go-gremlins/gremlins/cmd/gremlins"); err != nil {
		return err
	}
	var low []string
	list := chosen(o.packages, changed)
	for _, s := range list {
		began := time.Now()
		t, err := try(ctx, o, s, changed, tester, filepath.Join(work, "src"))
		if err != nil {
			return fmt.Errorf("%s: %w", s.dir, err)
		}
		if !t.report(out, s.dir, names, o.least, time.Since(began)) {
			low = append(low, s.dir)
		}
	}
	if len(list) == 0 {
		fmt.Fprintln(out, "no package that protects data has changed; select one with PKGS=./internal/engine/plan")
	}
	if len(low) > 0 {
		return fmt.Errorf("too many mutations survived in %s: add tests, or list equivalent mutations in %s",
			strings.Join(low, ", "), o.named)
	}
	return nil
}

// standIn creates a symbolic link named go that points to this binary.
func standIn(work string) error {
	self, err := os.Executable()
	if err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(work, "bin"), 0o755); err != nil {
		return err
	}
	return os.Symlink(self, filepath.Join(work, "bin", "go"))
}

// chosen returns the requested packages or, if there are none, the guarded packages that have changed.
func chosen(asked []string, changed map[string]map[int]bool) []subject {
	var out []subject
	for _, p := range asked {
		s := subject{dir: strings.TrimSuffix(strings.TrimPrefix(p, "./"), "/")}
		for _, g := range guarded() {
			if g.dir == s.dir {
				s = g
			}
		}
		out = append(out, s)
	}
	if len(asked) > 0 {
		return out
	}
	for _, g := range guarded() {
		for file := range changed {
			if g.has(file) {
				out = append(out, g)
				break
			}
		}
	}
	return out
}

// has reports whether a file of the module is to be mutated.
func (s subject) has(file string) bool {
	dir, name := filepath.Split(file)
	if strings.TrimSuffix(dir, "/") != s.dir || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
		return false
	}
	for _, f := range s.files {
		if f == name {
			return true
		}
	}
	return len(s.files) == 0
}

// command runs a command. If it fails, the error includes its output.
func command(ctx context.Context, dir string, argv ...string) error {
	_, err := output(ctx, dir, argv...)
	return err
}

func output(ctx context.Context, dir string, argv ...string) (string, error) {
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	cmd.Dir = dir
	var said strings.Builder
	cmd.Stderr = &said
	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("%s: %w\n%s%s", strings.Join(argv[:min(3, len(argv))], " "), err, said.String(), out)
	}
	return string(out), nil
}
