package cli

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/test/browser"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationConsoleShell tests what all pages share, on a cluster that has never run.
func TestIntegrationConsoleShell(t *testing.T) {
	t.Parallel()
	cluster, err := demo.NewCluster(t.TempDir(), []string{"/bin/false"})
	check(t, err)
	defer cluster.Close()
	path := filepath.Join(cluster.Dir(), "salvor.yaml")
	_, err = config.Save(path, cluster.Config(), config.SaveOptions{})
	check(t, err)
	c := startConsole(t, faults{}, "--config", path, "--allow-actions")
	c.checkRefusals()
	c.checkDoubleClick()
	c.checkSharedLink()
	c.checkKeyboardAndPreferences()
	c.checkUpdates()
}

func TestConsoleUsage(t *testing.T) {
	dir := t.TempDir()
	for want, args := range map[string][]string{
		"DIR cannot be combined": {dir, "--name", "prod"},
		"read --identity":        {dir, "--identity", filepath.Join(dir, "missing")},
		"must be a regular file": {dir, "--identity", dir},
	} {
		var out strings.Builder
		code := Run(wait.Context(t), version, append([]string{"console"}, args...), strings.NewReader(""), &out, &out)
		if code != exit.Usage || !strings.Contains(out.String(), want) {
			t.Errorf("%v: got exit code %d and %q, want a usage error with %q", args, code, &out, want)
		}
	}
}

// otherSite serves a page on another port of the console's host.
func otherSite(t testing.TB, html string) (address string) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if cookies := r.Cookies(); len(cookies) > 0 {
			t.Errorf("another port received the cookies %v", cookies)
		}
		_, _ = io.WriteString(w, "<!doctype html>"+html)
	}))
	t.Cleanup(server.Close)
	return server.URL
}

func onHost(address, host string) string { return strings.Replace(address, "127.0.0.1", host, 1) }

func (c *webConsole) recoverForm() string {
	return fmt.Sprintf(`<form method="post" action="%s/cases/plan"><button id="send" name="operation" value="recover">Send</button></form>`, c.base)
}

func (c *webConsole) checkRefusals() {
	c.Open(onHost(c.base, "localhost") + "/cluster") // the browser has no cookie for this name
	c.WaitForText("You need a link to sign in")
	c.Capture("no-session")

	c.Open(onHost(c.newLinks().Actions, browser.OtherHost))
	c.WaitForText("This host name is not allowed")

	c.Open(otherSite(c.t, c.recoverForm()))
	c.Click("#send")
	c.WaitForText("This request came from another site")
}

// checkDoubleClick signs in with a first request whose response the browser drops, and then comes back.
func (c *webConsole) checkDoubleClick() {
	link := onHost(c.newLinks().ReadOnly, "localhost")
	c.Open(link)
	c.Eval(`fetch("", {method: "POST", body: new URLSearchParams(new FormData(document.forms[0])), credentials: "omit", redirect: "manual"}).then(() => true)`)
	c.Click("#sign-in button")
	c.WaitFor("#main")
	c.Open(link)
	c.Click("#signed-in a")
	c.WaitFor("#main")
	c.Open(link[:strings.Index(link, "/login/")] + "/")
	c.WaitFor("#main")
	c.Capture("read-only")
}

// checkSharedLink follows a read-only link from a chat, through a forwarded port.
func (c *webConsole) checkSharedLink() {
	direct, err := url.Parse(c.newLinks().ReadOnly)
	check(c.t, err)
	forwarder := httptest.NewServer(httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: direct.Host})) // keeps Host
	defer forwarder.Close()
	c.Open(onHost(otherSite(c.t, fmt.Sprintf(`<a href="%s%s">Console</a>`, forwarder.URL, direct.Path)), browser.OtherHost))
	c.Click("a")
	c.WaitFor("#sign-in button:focus")
	c.Capture("sign-in")
	c.Press(browser.Enter)
	c.WaitForText("Read-only")

	c.Open(direct.String())
	c.WaitForText("This link has expired or was already used")

	c.visit("cases")
	c.Eval(fmt.Sprintf(`document.querySelector("nav").innerHTML = %q`, c.recoverForm()))
	c.Click("#send")
	c.WaitForText("this session is read-only")
}

func (c *webConsole) checkKeyboardAndPreferences() {
	c.visit("cases")
	c.Press(browser.Tab + browser.Enter) // the skip link
	c.WaitFor("main:focus")
	c.visit("cases")
	c.Press(strings.Repeat(browser.Tab, 3) + browser.Enter)
	c.WaitFor(`nav a[aria-current][href$="/cluster"]`)

	const color = "getComputedStyle(document.body).color"
	light := c.Eval(color)
	c.Click(`a[href*="theme=dark"]`)
	c.WaitFor("html[data-theme=dark]")
	c.Click("a[lang=zh]")
	c.WaitFor("html[lang^=zh]")
	c.visit("cases")
	c.WaitFor("html[lang^=zh][data-theme=dark]")
	if c.Eval(color) == light {
		c.t.Errorf("the dark theme has the light theme's text color %v", light)
	}
}

func (c *webConsole) checkUpdates() {
	c.visit("deleted")
	c.Type("input[name=q]", "half a wo")
	c.Eval(`document.querySelector("input[name=q]").className = "outdated"`)
	c.WaitFor("input[name=q]:not(.outdated)")
	if got := c.Eval("document.activeElement.value"); got != "half a wo" {
		c.t.Errorf("after an update the focused field has %q, want the typed text", got)
	}
	c.WaitFor("#offline[hidden]")
	check(c.t, c.stop(os.Interrupt))
	c.WaitFor("#offline:not([hidden])")
}

func TestIntegrationConsoleDemo(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	c := startWebCommand(t, faults{}, "demo", "--console", "--objects", "300", "--dir", dir)
	c.WaitFor("#plan-recovery")
	c.Capture("demo-cluster")
	for _, section := range []string{"points", "deleted"} {
		c.visit(section)
		c.WaitForText(demo.TeamNamespace)
		c.Capture("demo-" + section)
	}
	c.approveDemoRecovery()
	c.WaitFor("#verdict.ok")
	c.Capture("demo-verdict")
	c.stopDemo(dir, os.Interrupt)
}

func TestIntegrationConsoleDemoRenewsCertificates(t *testing.T) {
	t.Parallel()
	c := startWebCommand(t, faults{}, "demo", "--console", "--scenario", "certs-expired", "--objects", "100", "--dir", t.TempDir())
	c.approveDemoRecovery()
	c.WaitFor("#verdict.ok")
	c.visit("cluster")
	c.WaitFor("main:not(:has(#plan-recovery)) #tier-quorum .ok")
}

func TestIntegrationConsoleDemoEndsItsRuns(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	o := faults{WaitAt: "set-aside", Waiting: filepath.Join(t.TempDir(), "waiting")}
	c := startWebCommand(t, o, "demo", "--console", "--objects", "100", "--dir", dir)
	c.approveDemoRecovery()
	wait.For(t, "the run to pause", func() bool { return exists(o.Waiting) })
	c.stopDemo(dir, syscall.SIGTERM)
}

func (c *webConsole) approveDemoRecovery() {
	c.visit("cluster")
	c.Click("#plan-recovery")
	c.Type("#approve [name=confirm]", "yes"+browser.Enter)
}

// stopDemo ends the demo, and checks that it leaves no process and no file.
func (c *webConsole) stopDemo(dir string, signal os.Signal) {
	check(c.t, c.stop(signal))
	wait.Until(c.t, "the demo's processes to end", func() error {
		all, err := filepath.Glob("/proc/[0-9]*/cmdline")
		for _, path := range all {
			if line, _ := os.ReadFile(path); strings.Contains(string(line), dir) {
				return fmt.Errorf("%q is running", line)
			}
		}
		return err
	})
	if left, err := os.ReadDir(dir); len(left) > 0 || err != nil {
		c.t.Errorf("the demo left %v (error: %v), want an empty directory", left, err)
	}
}
