package cli

import (
	"cmp"
	"encoding/json"
	"os"
	"os/exec"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/test/browser"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/wait"
)

// webConsole is a console process and a browser that is signed in to it.
type webConsole struct {
	*browser.Browser
	t       testing.TB
	process *os.Process
	exited  func() error
	links   chan command.ConsoleLinks
	// base is the URL that section names follow: that of the only cluster, or of the fleet.
	base string
}

// console starts a console for the fixture. The runs that it starts inherit the faults.
func (s *fixture) console(o faults, args ...string) *webConsole {
	s.t.Helper()
	return startConsole(s.t, o, append([]string{"--config", s.path("salvor.yaml"), "--cases", s.path("cases")}, args...)...)
}

// startConsole runs "salvor console" with args, and signs in with all the permissions that they allow.
func startConsole(t testing.TB, o faults, args ...string) *webConsole {
	t.Helper()
	return startWebCommand(t, o, append([]string{"console"}, args...)...)
}

// startWebCommand is startConsole for any command that serves a console.
func startWebCommand(t testing.TB, o faults, args ...string) *webConsole {
	t.Helper()
	c := &webConsole{Browser: browser.Start(t), t: t, links: make(chan command.ConsoleLinks, 1)}
	self, err := os.Executable()
	check(t, err)
	orders, err := json.Marshal(o)
	check(t, err)
	cmd := exec.Command(self, append(args, "-o", "json")...)
	cmd.Env = append(os.Environ(), faultsEnv+"="+string(orders), "SALVOR_CASES="+t.TempDir())
	cmd.Stderr, cmd.WaitDelay = t.Output(), time.Second
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // like a shell's job
	out, err := cmd.StdoutPipe()
	check(t, err)
	check(t, child.Start(t, cmd))
	c.process, c.exited = cmd.Process, sync.OnceValue(cmd.Wait)
	t.Cleanup(func() { _ = c.stop(os.Interrupt) })
	go func() {
		defer close(c.links)
		for documents := json.NewDecoder(out); ; {
			var links command.ConsoleLinks
			if documents.Decode(&links) != nil {
				return
			}
			c.links <- links
		}
	}()
	links := c.receiveLinks()
	c.signIn(cmp.Or(links.Actions, links.ReadOnly))
	return c
}

func (c *webConsole) receiveLinks() command.ConsoleLinks {
	c.t.Helper()
	links := wait.Receive(c.t, "the console's links", c.links)
	if links.ReadOnly == "" {
		c.t.Fatalf("the console printed no link, and ended with: %v", c.stop(os.Interrupt))
	}
	return links
}

// newLinks asks the console for more links.
func (c *webConsole) newLinks() command.ConsoleLinks {
	c.t.Helper()
	check(c.t, c.process.Signal(syscall.SIGUSR1))
	return c.receiveLinks()
}

// signIn replaces the browser's session with that of a link.
func (c *webConsole) signIn(link string) {
	c.t.Helper()
	c.Open(link)
	c.Click("#sign-in button")
	c.WaitFor("#main")
	first := c.URL()
	c.base = first[:strings.LastIndex(first, "/")]
}

// visit opens a path such as "deleted?q=web". In a fleet, a cluster's pages are below "c/ID/".
func (c *webConsole) visit(path string) {
	c.t.Helper()
	c.Open(c.base + "/" + path)
}

// stop sends the console a signal, such as os.Kill, and returns how it exited.
func (c *webConsole) stop(signal os.Signal) error {
	_ = c.process.Signal(signal) // it may already have exited
	ended := make(chan error, 1)
	go func() { ended <- c.exited() }()
	return wait.Receive(c.t, "the console to exit", ended)
}
