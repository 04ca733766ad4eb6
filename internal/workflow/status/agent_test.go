package status

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestStatusOfLocalAgent(t *testing.T) {
	for name, c := range map[string]struct {
		mode, installedFor string
		response           int
		backupAfter        time.Duration
		state              State
		text               string
	}{
		"on another machine":      {cluster.AgentSystemd, "", 0, 0, Remark, "unknown"},
		"another cluster's agent": {cluster.AgentSystemd, "test", http.StatusConflict, 0, Remark, "unknown"},
		"copied elsewhere":        {cluster.AgentManual, "prod", 0, time.Hour, Remark, "unknown"},
		"never started":           {cluster.AgentManual, "prod", 0, time.Second, Problem, "not responding"},
		"stopped unit":            {cluster.AgentSystemd, "prod", 0, time.Hour, Problem, "not responding"},
		"address in use":          {cluster.AgentSystemd, "prod", http.StatusConflict, 0, Problem, "reason"},
		"failing backups":         {cluster.AgentSystemd, "", http.StatusInternalServerError, 0, Problem, "the bucket is gone (reason)"},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if c.response == 0 {
					panic(http.ErrAbortHandler)
				}
				http.Error(w, "reason", c.response)
			}))
			defer server.Close()
			path := filepath.Join(t.TempDir(), "salvor.yaml")
			if c.installedFor != "" {
				text := "{cluster: " + c.installedFor + ", managed: {server: 'https://127.0.0.1:1', kubeconfig: /none}}"
				if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
					t.Fatal(err)
				}
			}
			cfg := cluster.Config{Cluster: "prod", Managed: &cluster.Managed{Agent: c.mode}, Backup: &cluster.Backup{Listen: server.Listener.Addr().String()}}
			cfg.Backup.StateDir = t.TempDir()
			if err := os.WriteFile(filepath.Join(cfg.Backup.StateDir, "agent.json"), []byte(`{"lastError": "the bucket is gone"}`), 0o600); err != nil {
				t.Fatal(err)
			}
			want(t, checkLocalAgent(cfg, path, func() time.Time { return time.Now().Add(c.backupAfter) }), c.state, c.text)
		})
	}
}
