package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"go/token"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// mutation is one change to the code, and its test result.
type mutation struct {
	place
	// code is the mutated line.
	code, status string
}

type trial struct {
	all   int
	tried []mutation
}

// try mutates a package, one token at a time, in a copy of the module.
func try(ctx context.Context, o options, s subject, changed map[string]map[int]bool, tester, src string) (trial, error) {
	all, err := places(ctx, o.root, s)
	if err != nil {
		return trial{}, err
	}
	lines, err := pick(o.root, all, changed, o.sample)
	if err != nil || len(lines) == 0 {
		return trial{}, err
	}
	if err := lay(ctx, o.root, src, lines); err != nil {
		return trial{}, err
	}
	defer os.RemoveAll(src)
	report := filepath.Join(filepath.Dir(src), "report.json")
	// Gremlins derives its timeout from the tests' duration, which excludes build time. Make it
	// practically unlimited, because each round has its own timeout.
	cmd := exec.CommandContext(ctx, tester, "unleash", filepath.Join(src, s.dir), "--diff", "HEAD", "--output", report, "--invert-logical",
		"--workers", strconv.Itoa(o.worker), "--timeout-coefficient", "1000")
	cmd.Dir = filepath.Join(src, s.dir)
	command, err := exec.LookPath("go")
	if err != nil {
		return trial{}, err
	}
	// Turn vet off, because a vet error is not a test failure, and omit debug information to link
	// faster. The build tag makes a stuck test fail before its round times out.
	flags := " -trimpath -vet=off -ldflags=-w -tags=mutants"
	if !s.long {
		flags += " -short"
	}
	cmd.Env = append(os.Environ(), realGo+"="+command, notes+"="+filepath.Dir(src), "PATH="+filepath.Join(filepath.Dir(src), "bin")+string(os.PathListSeparator)+os.Getenv("PATH"),
		"SALVOR_INTEGRATION=1", "GOFLAGS="+strings.TrimSpace(os.Getenv("GOFLAGS")+flags))
	if s.alsoTestedBy != "" {
		other, err := filepath.Rel(s.dir, s.alsoTestedBy)
		if err != nil {
			return trial{}, err
		}
		cmd.Env = append(cmd.Env, otherTests+"="+other)
	}
	cmd.Cancel = func() error { return cmd.Process.Signal(os.Interrupt) }
	said := &progress{dir: s.dir}
	cmd.Stdout, cmd.Stderr = said, said
	if err := cmd.Run(); err != nil || ctx.Err() != nil {
		return trial{}, fmt.Errorf("gremlins: %w\n%s", errors.Join(err, ctx.Err()), said.text.String())
	}
	t, err := read(report, src, s, all)
	if err == nil && len(t.tried) == 0 {
		return t, fmt.Errorf("gremlins tried nothing\n%s", said.text.String())
	}
	return t, err
}

// progress collects gremlins' output, and prints a progress line every ten mutations.
type progress struct {
	dir   string
	text  strings.Builder
	tried int
}

func (p *progress) Write(b []byte) (int, error) {
	for _, result := range []string{"KILLED", "LIVED", "TIMED OUT", "NOT VIABLE"} {
		for range strings.Count(string(b), result+" ") {
			if p.tried++; p.tried%10 == 0 {
				fmt.Fprintf(os.Stderr, "%s: %d tried …\n", p.dir, p.tried)
			}
		}
	}
	return p.text.Write(b)
}

// lay copies the whole module, because some tests read other packages' tests. Gremlins mutates only
// lines that differ from a commit, so the copy gets a commit in which only the chosen lines differ.
func lay(ctx context.Context, root, src string, lines map[string]map[int]bool) error {
	list, err := output(ctx, root, "git", "ls-files", "-co", "--exclude-standard", "-z")
	if err != nil {
		return err
	}
	whole := map[string][]byte{}
	for _, f := range strings.Split(strings.TrimRight(list, "\x00"), "\x00") {
		info, err := os.Stat(filepath.Join(root, f))
		if err != nil || !info.Mode().IsRegular() {
			continue // deleted
		}
		b, err := os.ReadFile(filepath.Join(root, f))
		if err != nil {
			return err
		}
		to := filepath.Join(src, f)
		if err := os.MkdirAll(filepath.Dir(to), 0o755); err != nil {
			return err
		}
		if lines[f] != nil {
			whole[to] = b
			old := strings.Split(string(b), "\n")
			for at := range lines[f] {
				old[at-1] = fmt.Sprintf("line %d of %s", at, f)
			}
			b = []byte(strings.Join(old, "\n"))
		}
		if err := os.WriteFile(to, b, info.Mode().Perm()); err != nil {
			return err
		}
	}
	for _, args := range [][]string{
		{"init", "-q"}, {"config", "diff.context", "0"}, {"config", "diff.relative", "true"}, {"config", "core.autocrlf", "false"}, {"add", "-A", "-f"},
		{"-c", "user.name=mutants", "-c", "user.email=mutants@localhost", "-c", "commit.gpgsign=false", "commit", "-q", "--no-verify", "-m", "all but the chosen lines"},
	} {
		if err := command(ctx, src, append([]string{"git"}, args...)...); err != nil {
			return err
		}
	}
	for to, b := range whole {
		if err := os.WriteFile(to, b, 0o644); err != nil {
			return err
		}
	}
	return nil
}

// read parses gremlins' report.
func read(report, src string, s subject, all map[place]token.Token) (trial, error) {
	b, err := os.ReadFile(report)
	if err != nil {
		return trial{}, err
	}
	var found struct {
		Files []struct {
			Name      string `json:"file_name"`
			Mutations []struct {
				Type, Status string
				Line, Column int
			}
		}
	}
	if err := json.Unmarshal(b, &found); err != nil {
		return trial{}, err
	}
	t := trial{}
	for _, f := range found.Files {
		file := filepath.Join(s.dir, f.Name)
		if !s.has(file) {
			continue
		}
		b, err := os.ReadFile(filepath.Join(src, file))
		if err != nil {
			return trial{}, err
		}
		text := strings.Split(string(b), "\n")
		for _, m := range f.Mutations {
			p := place{file, m.Line, m.Column}
			tok := all[p]
			to := becomes(tok, m.Type)
			if to == "" {
				continue
			}
			t.all++
			if m.Status == "SKIPPED" {
				continue
			}
			l, at := text[m.Line-1], m.Column-1
			t.tried = append(t.tried, mutation{place: p, status: m.Status, code: strings.TrimSpace(l[:at] + to + l[at+len(tok.String()):])})
		}
	}
	return t, nil
}

// report prints the surviving mutations, and reports whether enough were killed.
func (t trial) report(out io.Writer, dir string, names map[string]bool, least int, took time.Duration) bool {
	slices.SortFunc(t.tried, func(a, b mutation) int {
		return strings.Compare(fmt.Sprintf("%s %6d %4d", a.file, a.line, a.column), fmt.Sprintf("%s %6d %4d", b.file, b.line, b.column))
	})
	good, named := 0, 0
	for _, m := range t.tried {
		switch {
		case m.status == "KILLED":
			good++
		case names[m.file+": "+m.code]:
			named++
		case m.status == "TIMED OUT", m.status == "NOT VIABLE": // can also be caused by a busy host
			fmt.Fprintf(out, "%s:%d: %s   (the tests timed out)\n", m.file, m.line, m.code)
		case m.status == "NOT COVERED":
			fmt.Fprintf(out, "%s:%d: %s   (not covered by the package's tests)\n", m.file, m.line, m.code)
		default:
			fmt.Fprintf(out, "%s:%d: %s\n", m.file, m.line, m.code)
		}
	}
	n := len(t.tried)
	fmt.Fprintf(out, "== %s: %d of %d mutations tried, %d killed, %d equivalent, %d survived (%s)\n",
		dir, n, t.all, good, named, n-good-named, took.Round(time.Second))
	return (good+named)*100 >= least*n
}

// readNamed reads the list of equivalent mutations. Each entry has the form "FILE: MUTATED LINE" and
// follows a comment that gives the reason.
func readNamed(path string) (map[string]bool, error) {
	out := map[string]bool{}
	if path == "" {
		return out, nil
	}
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	reason := false
	for l := range strings.Lines(string(b)) {
		l = strings.TrimSpace(l)
		switch {
		case l == "":
			reason = false
		case strings.HasPrefix(l, "#"):
			reason = true
		case !reason:
			return nil, fmt.Errorf("%s: %q has no reason above it", path, l)
		default:
			out[l] = true
		}
	}
	return out, nil
}
