package execute

import (
	"fmt"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/systemd"
)

func TestIntegrationOnlyASilentServerIsDisabled(t *testing.T) {
	integration.Installed(t, "/usr/sbin/haproxy")
	m, dir := newTestHost(t, cluster.Node{}), t.TempDir()
	file, loaded := filepath.Join(dir, "haproxy.cfg"), filepath.Join(dir, "loaded")
	m.env.Config.Balancer = cluster.Balancer{Backend: "api", File: file, Reload: []string{"cp", file, loaded}}
	server, err := net.Listen("tcp", fmt.Sprint("127.0.0.1:", ports.Free(t)))
	m.must(err)
	off := action.SwitchServer{Address: server.Addr().String()}
	before := "listen api\n  bind 127.0.0.1:4\n  server a " + off.Address + " check\n"
	m.must(os.WriteFile(file, []byte(before), 0o600))
	m.refuses(off, "is reachable from the load balancer")
	m.do(action.SwitchServer{Address: off.Address, On: true})
	m.must(server.Close())
	m.refuses(action.SwitchServer{Address: "127.0.0.1:5", On: true}, "has no server")
	for _, a := range []action.Action{off, action.Undo(off)[0]} {
		m.do(a)
		if got, _ := os.ReadFile(loaded); (a == off) != strings.Contains(string(got), "check disabled") || a != off && string(got) != before {
			t.Errorf("after %+v HAProxy has %q", a, got)
		}
	}
	if p, _ := m.is(action.SetPool{}, action.No).(action.Pool); p.Refused != "" {
		t.Errorf("a valid file was rejected: %s", p.Refused)
	}
	m.must(os.WriteFile(file, []byte(before+"nonsense\n"), 0o600))
	if p, _ := m.is(action.SetPool{}, action.No).(action.Pool); !strings.Contains(p.Refused, "unknown keyword") {
		t.Errorf("an invalid file: got %q, want an unknown keyword", p.Refused)
	}
}

// systemd reloads HAProxy. The change is then undone.
func TestIntegrationAPoolIsSetInARunningHAProxy(t *testing.T) {
	if integration.Installed(t, "/usr/sbin/haproxy"); !systemd.Inside(t) {
		return
	}
	m := newTestHost(t, cluster.Node{})
	server := func(name string, status int) []string {
		return []string{"  server " + name + " " + m.serve(answering(status), (*httptest.Server).Start).Listener.Addr().String()}
	}
	a, front := action.SetPool{From: server("first", http.StatusOK), To: server("standby", http.StatusAccepted)}, m.closedPort()
	before := "listen api\n  bind " + front + "\n" + a.From[0] + "\n"
	file := nodetest.Write(t, filepath.Join(t.TempDir(), "haproxy.cfg"), before)
	m.env.Config.Balancer = cluster.Balancer{Backend: "api", File: file}
	systemd.Service(t, "haproxy", "Type=notify", "ExecStart=/usr/sbin/haproxy -Ws -f "+file, "ExecReload=/bin/sh -c 'kill -USR2 $MAINPID'")
	m.shell("systemctl start haproxy")
	client := http.Client{Timeout: 5 * time.Second, Transport: &http.Transport{DisableKeepAlives: true}}
	leadsTo := func(status int) {
		t.Helper()
		m.eventually(fmt.Sprint("HAProxy routes to the server that returns ", status), func() bool {
			res, err := client.Get("http://" + front)
			return err == nil && res.Body.Close() == nil && res.StatusCode == status
		})
	}
	leadsTo(http.StatusOK)
	m.do(a)
	leadsTo(http.StatusAccepted)
	m.same("servers", m.is(a, action.No).(action.Pool).Servers, a.To)
	m.do(action.Undo(a)[0])
	leadsTo(http.StatusOK)
	wantContent(t, file, before)
}

func TestIntegrationFailedSetPoolKeepsFile(t *testing.T) {
	integration.Installed(t, "/usr/sbin/haproxy")
	m, dir := newTestHost(t, cluster.Node{}), t.TempDir()
	a := action.SetPool{From: []string{"  server a " + m.closedPort()}, To: []string{"  server b " + m.closedPort()}}
	before := "listen api\n  bind " + m.closedPort() + "\n" + a.From[0] + "\n"
	file, reloads := nodetest.Write(t, filepath.Join(dir, "haproxy.cfg"), before), filepath.Join(dir, "reloads")
	valid := cluster.Balancer{Backend: "api", File: file, Reload: []string{"sh", "-c", "echo reload >>" + reloads}}
	for words, x := range map[string]struct {
		a action.SetPool
		b cluster.Balancer
	}{
		"have changed since the plan was made": {action.SetPool{From: []string{"  server c " + m.closedPort()}, To: a.To}, valid},
		"unknown keyword":                      {action.SetPool{From: a.From, To: []string{a.To[0] + " nonsense"}}, valid},
		"run false: exit status 1":             {a, cluster.Balancer{Backend: "api", File: file, Reload: []string{"false"}}},
		file + ": ":                            {a, cluster.Balancer{Backend: "another", File: file, Reload: valid.Reload}},
		"no such file":                         {a, cluster.Balancer{Backend: "api", File: file + ".absent", Reload: valid.Reload}},
	} {
		m.env.Config.Balancer = x.b
		m.refuses(x.a, words)
		wantContent(t, file, before)
	}
	// The file does not show whether the first run reached the reload, so the second reloads again.
	m.env.Config.Balancer = valid
	m.do(a)
	m.do(a)
	wantContent(t, file, strings.Replace(before, a.From[0], a.To[0], 1))
	wantContent(t, reloads, "reload\nreload\n")
}
