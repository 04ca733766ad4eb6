package operate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/systemd"
)

// TestIntegrationSystemd runs a real unit.
func TestIntegrationSystemd(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"))
	name := "salvor-test.service"
	unitFile := filepath.Join(node.RunUnits, name)
	content := "[Service]\nExecStart=" + strings.Join(m.Run.Process.Command, " ") + "\n"
	if err := os.WriteFile(unitFile, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = systemctl(context.Background(), "stop", name)
		_ = os.Remove(unitFile)
		_ = systemctl(context.Background(), "daemon-reload")
	})
	if err := systemctl(t.Context(), "daemon-reload"); err != nil {
		t.Fatal(err)
	}
	m.Run = cluster.Supervisor{Systemd: name}
	f, err := Start(t.Context(), m, Override{InitialCluster: "a=http://x"})
	if err != nil || f.Unit != "active" {
		t.Fatalf("Start = %+v, %v; want an active unit", f, err)
	}
	if _, err := os.Stat(filepath.Join(node.RunUnits, name+".d")); !os.IsNotExist(err) {
		t.Errorf("the drop-in is still there: %v", err)
	}
	if err := Stop(t.Context(), m); err != nil {
		t.Fatal(err)
	}
	// The unit cannot start until it is enabled again.
	for range 2 {
		if err := systemctl(t.Context(), "start", name); err == nil || !node.MemberDisabled(m) {
			t.Fatalf("a disabled unit was started (%v)", err)
		}
		if err := systemctl(t.Context(), "daemon-reload"); err != nil {
			t.Fatal(err)
		}
	}
	if err := EnableMember(t.Context(), m); err != nil || node.MemberDisabled(m) {
		t.Fatal(err)
	}
	if err := systemctl(t.Context(), "start", name); err != nil {
		t.Fatal(err)
	}
	c := node.Component{Name: i18n.Verbatim("test"), Program: "none", Run: cluster.Component{Systemd: name}}
	if err := Disable(t.Context(), c); err != nil {
		t.Fatal(err)
	}
	if held, err := c.Down(t.Context()); !held || err != nil {
		t.Fatal(held, err)
	}
	if _, err := Start(t.Context(), m, Override{}); err != nil || node.MemberDisabled(m) {
		t.Fatalf("Start did not enable the unit: %v", err)
	}
	if err := errors.Join(Stop(t.Context(), m), EnableMember(t.Context(), m)); err != nil {
		t.Fatal(err)
	}
}
