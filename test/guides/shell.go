package guides

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/test/child"
)

// Shell runs examples as a reader would.
type Shell struct {
	// Root is the repository, Dir the reader's home and working directory, and Salvor the binary.
	Root, Dir, Salvor string
	Env               []string
	// Names maps a path or URL on the pages to the one that the test uses. None may contain another.
	Names map[string]string
	// Update writes the real output into the pages. Parallel tests must not share a page.
	Update bool
}

// Run runs the examples of a situation, in the order of the pages' paths. One that several pages show
// runs once. A failed example fails the test, but does not end it. Run returns the examples' output.
func (s Shell) Run(t testing.TB, situation string) (output string) {
	t.Helper()
	results := map[string]result{}
	for _, p := range Pages(t, s.Root) {
		for _, b := range p.blocks() {
			if b.situation() != situation {
				continue
			}
			if _, done := results[b.command]; !done {
				results[b.command] = s.execute(t, b.command)
				output += results[b.command].output
			}
			if err := s.check(&p, b, results[b.command]); err != nil {
				t.Errorf("%s: %s%v", p.Path, b.command, err)
			}
		}
	}
	if len(results) == 0 {
		t.Errorf("no example has the situation %q", situation)
	}
	return output
}

type result struct {
	code   int
	output string
}

func (s Shell) execute(t testing.TB, command string) result {
	t.Helper()
	bin := t.TempDir()
	if err := os.Symlink(s.Salvor, filepath.Join(bin, "salvor")); err != nil {
		t.Fatal(err)
	}
	var toActual, toShown []string
	for shown, actual := range s.Names {
		toActual, toShown = append(toActual, shown, actual), append(toShown, actual, shown)
	}
	cmd, out, _ := child.Command(t, "bash", "-ec", strings.NewReplacer(toActual...).Replace(command))
	cmd.Dir, cmd.Stderr, cmd.WaitDelay = s.Dir, out, time.Minute
	cmd.Env = slices.Concat(cmd.Environ(), []string{"PATH=" + bin + ":" + os.Getenv("PATH"), "HOME=" + s.Dir,
		"LC_ALL=C", "TZ=UTC", "SSH_AUTH_SOCK=", "SALVOR_CONFIG=", "SALVOR_CASES=", "XDG_STATE_HOME="}, s.Env)
	begin := time.Now()
	if err := cmd.Run(); cmd.ProcessState == nil {
		t.Fatal(err)
	}
	output := strings.NewReplacer(append(toShown, s.Dir, "/root")...).Replace(out.String())
	output = regexp.MustCompile(`(127\.0\.0\.1):\d{5}`).ReplaceAllString(output, "$1:PORT")
	t.Logf("$ %s%s[%s after %.0f s]", command, output, cmd.ProcessState, time.Since(begin).Seconds())
	return result{cmd.ProcessState.ExitCode(), output}
}

// check compares a result with its example. It updates the page only if the exit code is right.
func (s Shell) check(p *Page, b block, r result) (err error) {
	fields := strings.Split(b.comment, "; ")
	if len(fields) < 2 || fields[1] != fmt.Sprint("exit ", r.code) {
		return fmt.Errorf("got exit %d, want %q", r.code, b.comment)
	}
	for _, part := range fields[2:] {
		part, isFirst := strings.CutPrefix(part, "^")
		if before, _, found := strings.Cut(r.output, part); found && isFirst && strings.Contains(before, "\n") {
			r.output = "…\n" + r.output[strings.LastIndex(before, "\n")+1:]
		}
		if !strings.Contains(unwrap(r.output), part) {
			err = errors.Join(err, fmt.Errorf("the output lacks %q", part))
		} else if !s.Update && !strings.Contains(unwrap(b.output), part) {
			err = errors.Join(err, fmt.Errorf("the page lacks %q: update it", part))
		}
	}
	if !s.Update || b.language != "console" {
		return err
	}
	p.Text = strings.Replace(p.Text, b.source, b.withOutput(r.output), 1)
	return errors.Join(err, durable.WriteFile(p.Path, []byte(p.Text), 0o644))
}
