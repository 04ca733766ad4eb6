package healer

import (
	"encoding/json"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/heal"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/notify"
	"github.com/salvor-project/salvor/internal/workflow/progress"
	"github.com/salvor-project/salvor/test/integration"
)

// HAProxy's configuration is invalid while the webhook is down. Both the alert and the change are
// retried.
func TestIntegrationFailedPoolChangeIsRetried(t *testing.T) {
	integration.Installed(t, "/usr/sbin/haproxy")
	dir, heard := t.TempDir(), make(chan string, 9)
	var up atomic.Bool
	hook := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		var e notify.Event
		if err := json.NewDecoder(r.Body).Decode(&e); err != nil || !up.Load() {
			w.WriteHeader(http.StatusBadRequest)
			return
		}
		heard <- e.Event
	}))
	defer hook.Close()
	write := func(name, text string) {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const pool = "listen api\n  bind 127.0.0.1:4\n  server gone 0.0.0.0:3 check\n  server other 127.0.0.1:5 check\n"
	write("hook", hook.URL)
	write("haproxy.cfg", pool+"nonsense\n")
	h := newPoolHealer(t, dir)
	turn := func(when, told string, disabled bool) {
		t.Helper()
		h.followPool(t.Context())
		got := ""
		for len(heard) > 0 {
			got += <-heard
		}
		loaded, _ := os.ReadFile(filepath.Join(dir, "loaded"))
		if got != told || strings.Contains(string(loaded), "disabled") != disabled {
			t.Fatalf("%s: got events %q, want %q; HAProxy has %q", when, got, told, loaded)
		}
	}
	anHourPasses := func() {
		r := h.poolFailures["gone"]
		r.at = r.at.Add(-61 * time.Minute)
		h.poolFailures["gone"] = r
	}
	h.switchServer(t.Context(), "gone", false)
	up.Store(true)
	turn("the webhook is back", "heal", false)
	anHourPasses()
	turn("it fails again", "", false)
	write("haproxy.cfg", pool)
	turn("the file is fixed", "", false)
	anHourPasses()
	turn("an hour later", "", true)
	h.state.Ordered = nil
	turn("the host is serving", "heal-recovery", false)
	turn("all is done", "", false)
}

// newPoolHealer returns a healer that has ordered a replacement for the host "gone", which is
// behind a local HAProxy.
func newPoolHealer(t *testing.T, dir string) *healer {
	t.Helper()
	path := filepath.Join(dir, "salvor.yaml")
	if err := os.WriteFile(path, fmt.Appendf(nil, `cluster: test
hosts: [{name: lb, via: local, stateDir: %[1]s/state}, {name: gone, via: child, stateDir: %[1]s/gone}]
members: [{name: m, host: gone, dataDir: /d, clientURLs: ["http://127.0.0.1:1"], peerURLs: ["http://127.0.0.1:2"], run: {systemd: etcd}}]
kubernetes: {nodes: [{host: gone, kubeconfig: /k, api: "https://0.0.0.0:3", apiServer: {staticPod: /m/a.yaml}}]}
balancer: {hosts: [lb], backend: api, file: %[1]s/haproxy.cfg, reload: [cp, %[1]s/haproxy.cfg, %[1]s/loaded]}
`, dir), 0o600); err != nil {
		t.Fatal(err)
	}
	cfg, err := config.Load(path)
	if err != nil {
		t.Fatal(err)
	}
	cfg.Backup, cfg.Heal.May = &cluster.Backup{WebhookFile: filepath.Join(dir, "hook")}, []cluster.Repair{cluster.FollowPool}
	side := transport.Command{Version: "test", Sources: rpc.Sources(), Methods: func(string) transport.Methods { return run.Methods("test") }}
	w := &workflow.Workflow{Cases: filepath.Join(dir, "cases"), Version: "test", Progress: progress.Reporter{Write: t.Logf},
		Transport: func(cluster.Host) (transport.Transport, error) { return transport.Local{Run: side.Run}, nil }}
	return &healer{w: w, alerts: notify.New(w, cfg), fullConfig: cfg, cfg: cfg, stateDir: heal.Store(filepath.Join(dir, "heal")), poolFailures: map[string]poolFailure{},
		state: heal.State{Ordered: []string{"gone"}, Disabled: []string{"gone"}}}
}
