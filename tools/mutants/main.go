// Command mutants asks whether the tests notice when code that protects data is
// changed: it has gremlins reverse a comparison, move a bound or swap a logical
// operator, one at a time, and runs the package's own tests against each. It
// prints every change that they let pass, and fails when fewer than a share of
// them was noticed or is named, with a reason, in a file as making no difference.
//
// Usage: mutants [flags] [PACKAGE…], without a package those that a change touches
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

// options are what the command line says.
type options struct {
	root, base, named     string
	sample, least, worker int
	packages              []string
}

// subject is a package whose code is changed; all its files, where none is named.
type subject struct {
	dir   string
	files []string
	// long has tests run that leave something out with -short.
	long bool
}

// guarded is the code that protects data: what `make mutants` looks at by itself.
func guarded() []subject {
	return []subject{
		{dir: "internal/engine/plan"}, {dir: "internal/engine/diagnose"}, {dir: "internal/engine/verify"}, {dir: "internal/engine/run"},
		{dir: "internal/engine/run/action", long: true}, {dir: "internal/engine/run/internal/operate"},
		{dir: "internal/vault/policy"}, {dir: "internal/vault"},
		{dir: "internal/etcd/datadir", files: []string{"salvage.go", "received.go"}},
	}
}

func main() {
	if filepath.Base(os.Args[0]) == "go" {
		if err := asGo(os.Args[1:]); err != nil {
			fmt.Fprintln(os.Stderr, "go:", err)
			if errors.Is(err, errLate) {
				os.Exit(2) // gremlins calls that "not viable", and nothing else ends so
			}
			os.Exit(1)
		}
		return
	}
	o := options{}
	flag.StringVar(&o.root, "root", ".", "the module")
	flag.StringVar(&o.base, "base", "", "what a change is compared with: the main branch; on it, the commit before")
	flag.StringVar(&o.named, "named", "", "file of the mutations that make no difference, each with its reason")
	flag.IntVar(&o.sample, "sample", 60, "mutations to try in a package, changed lines first; 0 tries all")
	flag.IntVar(&o.least, "least", 90, "per cent of a package's mutations that have to be noticed or named")
	flag.IntVar(&o.worker, "workers", 1, "how many to try at a time")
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
		fmt.Fprintln(out, "no package that protects data was changed; PKGS=./internal/engine/plan tries one")
	}
	if len(low) > 0 {
		return fmt.Errorf("the tests of %s notice too little: write what is missing, or name a change that makes no difference in %s",
			strings.Join(low, ", "), o.named)
	}
	return nil
}

// standIn puts this program into a folder under the name of go.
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

// chosen are the packages that were asked for, else the guarded ones with a
// changed line.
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

// has tells whether a file of the module is one whose code is changed.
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

// command runs a program and says what it said when it fails.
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
