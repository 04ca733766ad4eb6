package ssh

import (
	"bytes"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Every login shell must interpret the launcher in the same way.
func TestLauncherInEveryShell(t *testing.T) {
	args := []string{"printf", "<%s>", "", "a b", "'", `"`, `\`, "$(touch x)", "`id`", "*", "!!", "-n", "+", ".", "ä\xff", "  two  ", "#", ";", "\t"}
	head, err := encodeArgs(args)
	if err != nil {
		t.Fatal(err)
	}
	want := ""
	for _, a := range args[2:] {
		want += "<" + a + ">"
	}
	for _, shell := range []string{"sh", "bash", "dash", "zsh", "ksh", "fish", "csh", "tcsh", "busybox"} {
		path, err := exec.LookPath(shell)
		if err != nil {
			continue
		}
		c := exec.Command(path, "-c", launcher)
		if shell == "busybox" {
			c = exec.Command(path, "sh", "-c", launcher)
		}
		c.Stdin = bytes.NewReader(head)
		out, err := c.Output()
		_, got, found := strings.Cut(string(out), "\n")
		if err != nil || !found || got != want || !strings.HasPrefix(string(out), startMarker) {
			t.Errorf("%s: %q, %v; want %q", shell, out, err, want)
		}
	}
}

// All input after the command line must reach the command unchanged.
func TestLauncherLeavesTheInput(t *testing.T) {
	head, err := encodeArgs([]string{"cat"})
	if err != nil {
		t.Fatal(err)
	}
	rest := "+not\na word\n\x00\xff" + strings.Repeat("x", 1<<20)
	c := exec.Command("/bin/sh", "-c", launcher)
	in, err := c.StdinPipe() // not a file, in which the shell could seek back
	if err != nil {
		t.Fatal(err)
	}
	go func() { _, _ = in.Write(append(head, rest...)); in.Close() }()
	out, err := c.Output()
	if _, got, _ := strings.Cut(string(out), "\n"); got != rest || err != nil {
		t.Errorf("%d bytes of %d arrived, %v", len(got), len(rest), err)
	}
}

func TestEncodeArgsRejectsInvalidArguments(t *testing.T) {
	for _, args := range [][]string{{}, {"a\nb"}, {"a", "\x00"}} {
		if _, err := encodeArgs(args); err == nil {
			t.Errorf("encodeArgs(%q) succeeded, want an error", args)
		}
	}
}

// The scripts must remain valid when they are joined into a single argument.
func TestScriptsAreOneLine(t *testing.T) {
	for _, script := range []string{runScript, removeScript} {
		if _, err := encodeArgs([]string{oneLine(script)}); err != nil {
			t.Error(err)
		}
		if out, err := exec.Command("/bin/sh", "-n", "-c", oneLine(script)).CombinedOutput(); err != nil {
			t.Errorf("%v: %s", err, out)
		}
	}
}

// Every failure message in the scripts must have a translatable form.
func TestScriptErrorsAreTranslatable(t *testing.T) {
	for _, m := range regexp.MustCompile(`die "([^"]+)"`).FindAllStringSubmatch(uploadScript+removeScript, -1) {
		text := i18n.ErrorText(scriptError(m[1]))
		if !text.IsTranslatable() || text.String() != m[1] {
			t.Errorf("scriptError(%q) = %#v, want a translatable message with the same English", m[1], text)
		}
	}
}
