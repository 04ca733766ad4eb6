package command

import (
	"bufio"
	"context"
	"os"
	"os/signal"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/web"
	"github.com/salvor-project/salvor/internal/web/access"
)

// ConsoleLinks are the one-time links that sign a browser in to the console.
type ConsoleLinks struct {
	// ReadOnly starts a session that cannot change anything.
	ReadOnly string `json:"readOnly"`
	// Actions starts a session that can make and approve plans. It requires --allow-actions.
	Actions string `json:"actions,omitempty"`
	// Expires is when the links stop working.
	Expires time.Time `json:"expires"`
	// PID is the console's process ID. On SIGUSR1, it prints another document with new links.
	PID int `json:"pid"`
}

func printLinks(ui *console.UI, server *web.Server, allowActions bool) error {
	links := ConsoleLinks{PID: os.Getpid()}
	ui.Linef("Open the console. Each link signs in one browser, within %d minutes:", int(access.LinkLifetime.Minutes()))
	if allowActions {
		links.Actions, _ = server.NewLink(true)
		ui.Linef("  %s  (can approve plans)", links.Actions)
	}
	links.ReadOnly, links.Expires = server.NewLink(false)
	ui.Linef("  %s  (read-only)", links.ReadOnly)
	return ui.JSON("ConsoleLinks", links)
}

func printInstructions(ui *console.UI, l *access.Listener) {
	remoteLoopback := os.Getenv("SSH_CONNECTION") != "" && l.URL.Scheme == "http"
	if remoteLoopback || l.Addr().Network() == "unix" {
		host, _ := os.Hostname() // the reader can fill it in
		ui.Linef("On the machine with the browser, first run: ssh -N -L %s %s", cmdline.QuoteShell(l.URL.Port()+":"+l.Addr().String()), host)
	}
	if ui.Interactive() {
		ui.Linef("Press Enter for more links, or Ctrl-C to stop.")
	} else {
		ui.Linef("For more links, run: kill -USR1 %d", os.Getpid())
	}
}

// linkRequests returns a channel that receives a value for each SIGUSR1, and each Enter in the terminal.
func linkRequests(ctx context.Context, ui *console.UI) <-chan os.Signal {
	requests := make(chan os.Signal, 1)
	signal.Notify(requests, syscall.SIGUSR1)
	context.AfterFunc(ctx, func() { signal.Stop(requests) })
	if ui.Interactive() {
		signal.Ignore(syscall.SIGTTIN) // in a background job the read must fail, not suspend the console
		go func() {                    // a read from a terminal cannot be canceled, so this ends with the process
			for lines := bufio.NewScanner(ui.In); lines.Scan(); {
				requests <- syscall.SIGUSR1
			}
		}()
	}
	return requests
}
