package cli

import (
	"fmt"
	"net/http"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/host/proc"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationConsoleDeletedAfterARestore restores the etcd of a real API server. The restore has its own
// cases directory, as on another machine, so the console can learn of it only from the host.
func TestIntegrationConsoleDeletedAfterARestore(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	s.post(`
- /api/v1/namespaces: {metadata: {name: shop}}
- /api/v1/namespaces/shop/configmaps: {metadata: {name: settings}, data: {currency: EUR}}`)
	elsewhere := s.restorable()
	s.salvor(exit.OK, "vault", "init")
	s.salvor(exit.Findings, "backup") // there are no manifests
	for i := range 105 {
		s.post(fmt.Sprintf("- /api/v1/namespaces/shop/secrets: {metadata: {name: spare-%d}}", i))
	}
	s.send(http.MethodDelete, "/api/v1/namespaces/shop/secrets", nil)
	s.send(http.MethodDelete, "/api/v1/namespaces/shop/configmaps", nil)

	p := deletedPages{startConsole(t, faults{}, "--config", s.at("salvor.yaml"), "--cases", s.at("cases")), s}
	p.visit("deleted")
	p.want("#results", "settings", "Gone")
	p.searchLongList("spare", 105)
	p.visit("deleted")
	p.Click("#newest-backup")
	p.WaitForText("in this backup but not in the cluster")
	p.want("#results", "settings", "Gone")

	elsewhere.must(exit.OK, "restore", "vault:newest", "--accept-loss", "unknown")
	wait.Until(t, "the API server to have the object again", func() error {
		_, err := s.api.Raw(t.Context(), "/api/v1/namespaces/shop/configmaps/settings", "application/json")
		return err
	})
	// The comparison would otherwise be kept for longer than a test waits.
	wait.For(t, "the open page to show the present", func() bool { return !strings.Contains(p.Text("#results"), "settings") })
	p.visit("deleted")
	p.WaitFor("#summary")
	p.want("#main", "!Gone")
}

// searchLongList checks that a search scrolls to its results, and that "Show more" adds the rest of them.
func (p deletedPages) searchLongList(query string, total int) {
	wantRows := func(n int) {
		p.WaitFor(fmt.Sprintf("#results:target tbody tr:nth-child(%d):last-child", n))
		wait.For(p.t, "the page to scroll to the results", func() bool {
			return p.Eval(`scrollY > 0 && document.querySelector("#results").getBoundingClientRect().top < innerHeight / 2`) == true
		})
	}
	p.Type("#search [name=q]", query)
	p.Click("#search button")
	wantRows(100)
	p.Click("#results .deleted-more")
	wantRows(total)
	p.want("#results", "!Show more", "!settings")
}

// restorable lets Salvor restart the fixture's etcd. It returns a fixture whose configuration lacks the API
// server, which neither a kubelet nor systemd runs.
func (s apiFixture) restorable() *fixture {
	cfg, err := config.Load(s.at("salvor.yaml"))
	check(s.TB, err)
	cfg.Members[0].PeerURLs, cfg.Members[0].Run.Process.Command = []string{s.server.EtcdPeer}, s.server.EtcdCommand
	_, err = config.Save(s.at("salvor.yaml"), cfg, config.SaveOptions{Force: true})
	check(s.TB, err)
	s.Cleanup(func() { killProcessesWith(s.server.EtcdCommand[1]) })

	other := &fixture{t: s.TB, dir: s.TempDir()}
	cfg.Kubernetes.Nodes = nil
	_, err = config.Save(other.path("salvor.yaml"), cfg, config.SaveOptions{})
	check(s.TB, err)
	return other
}

// killProcessesWith kills the processes that have an argument, such as the data dir of one test.
func killProcessesWith(argument string) {
	all, _ := proc.List("/proc") // without it, Salvor could not have started one
	for _, p := range all {
		if slices.Contains(p.Command, argument) {
			_ = syscall.Kill(p.PID, syscall.SIGKILL)
		}
	}
}
