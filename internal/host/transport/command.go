package transport

import (
	"context"
	"flag"
	"io"
	"os"
	"os/signal"
	"path/filepath"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Command implements "salvor host", which runs on the hosts. Its subcommands are serve, send,
// receive, pour, vault and digest.
type Command struct {
	// Version is this binary's version.
	Version string
	// Methods returns the server's methods, in addition to the built-in ones.
	Methods func(stateDir string) Methods
	// Sources are the streams that "host pour" can generate. It may be nil.
	Sources Sources
	// Vault implements "host vault", which serves a directory as a vault target. It may be nil.
	Vault func(ctx context.Context, dir string, session io.ReadWriter) error
}

var errUsage = i18n.Errorf("usage: salvor host serve --state-dir DIR | salvor host send PATH | salvor host receive PATH | salvor host pour NAME | salvor host vault DIR | salvor host digest")

// Run runs one command line, which starts with "host", on the given streams. It is the RunFunc of
// Local.
func (c Command) Run(ctx context.Context, args []string, stdin io.Reader, stdout, stderr io.Writer) error {
	if len(args) < 2 || args[0] != "host" {
		return errUsage
	}
	flags := flag.NewFlagSet("host "+args[1], flag.ContinueOnError)
	flags.SetOutput(io.Discard)
	stateDir := flags.String("state-dir", "", "directory for the host's lock and cases")
	if err := flags.Parse(args[2:]); err != nil {
		return i18n.Errorf("%w: %w", err, errUsage)
	}
	switch {
	case args[1] == "serve" && flags.NArg() == 0 && filepath.IsAbs(*stateDir):
		var methods Methods
		if c.Methods != nil {
			methods = c.Methods(*stateDir)
		}
		return Serve(ctx, stdio{stdin, stdout}, methods, ServeOptions{Version: c.Version, StateDir: *stateDir, Log: stderr})
	case args[1] == "send" && flags.NArg() == 1:
		return send(ctx, flags.Arg(0), stdin, stdout)
	case args[1] == "receive" && flags.NArg() == 1:
		return receive(ctx, filepath.Clean(flags.Arg(0)), stdin, stdout)
	case args[1] == "pour" && flags.NArg() == 1:
		return c.serveDownload(ctx, flags.Arg(0), stdin, stdout)
	case args[1] == "vault" && flags.NArg() == 1 && c.Vault != nil:
		return c.Vault(ctx, flags.Arg(0), stdio{stdin, stdout})
	case args[1] == "digest" && flags.NArg() == 0:
		return printDigest(stdout)
	}
	return errUsage
}

// Main calls Run with the standard streams of the process. It ignores SIGPIPE, so a write to a
// closed standard output returns an error instead of killing the process. Running work can then
// stop cleanly when the coordinator is gone.
func (c Command) Main(ctx context.Context, args []string) error {
	signal.Ignore(syscall.SIGPIPE)
	return c.Run(ctx, args, os.Stdin, os.Stdout, os.Stderr)
}

type stdio struct {
	io.Reader
	io.Writer
}
