package ssh

import (
	"bufio"
	"fmt"
	"io"
	"os"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// launcher is the only command that a host's login shell is ever asked to run. It reads the
// arguments of a command from standard input, one per line and prefixed with "+", up to the first
// line without that prefix. It then prints startMarker and its process ID, and execs the command.
// POSIX requires read to consume nothing beyond the line, so the remaining input goes to the command.
//
// The script is a single-quoted word on one line, without "!" or "\", so that sh, bash, zsh, ksh,
// fish, csh and tcsh all parse it in the same way.
const launcher = `exec /bin/sh -c 'while IFS= read -r a; do case $a in +*) set -- "$@" "${a#+}";; *) break;; esac; done; echo "` + startMarker + `$$"; exec "$@"'`

// startMarker is what the launcher prints before its process ID. Anything before it comes from the
// login shell's startup files and is skipped.
const startMarker = "salvor-begins "

// maxNoise is how many bytes of output may precede startMarker.
const maxNoise = 64 << 10

func encodeArgs(args []string) ([]byte, error) {
	var b strings.Builder
	for _, a := range args {
		if strings.ContainsAny(a, "\n\x00") {
			return nil, i18n.Errorf("cannot send argument %q: it contains a newline or a NUL byte", a)
		}
		b.WriteString("+" + a + "\n")
	}
	if len(args) == 0 {
		return nil, i18n.Errorf("no command to run")
	}
	b.WriteString(".\n")
	return []byte(b.String()), nil
}

// command is what the launcher runs.
type command struct {
	args []string
	// input precedes the session's standard input. It may be secret.
	input string
}

// ServeLauncher takes the launcher's place in a forced command. It reads and discards the requested
// command line, prints the start marker, and returns the rest of the input.
func ServeLauncher(in io.Reader, out io.Writer) (io.Reader, error) {
	r := bufio.NewReader(in)
	for {
		line, err := r.ReadSlice('\n')
		if err != nil {
			return nil, i18n.Errorf("this SSH key is restricted to salvor cluster heal: %w", err)
		}
		if line[0] != '+' {
			_, err = fmt.Fprintf(out, "%s%d\n", startMarker, os.Getpid())
			return r, err
		}
	}
}
