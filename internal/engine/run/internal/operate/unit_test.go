package operate

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// The drop-in names itself, is written to the persistent path, and is removed without a trace.
func TestDisabledUnitsNameTheFile(t *testing.T) {
	root := t.TempDir()
	paths := func(unit string) []string {
		return []string{filepath.Join(root, "etc", unit+".d", "salvor.conf"), filepath.Join(root, "run", unit+".d", "salvor.conf")}
	}
	etcd := paths("etcd.service")
	for range 2 {
		if err := writeDisableDropIn(etcd); err != nil {
			t.Fatal(err)
		}
	}
	b, err := os.ReadFile(etcd[0])
	if err != nil || !strings.Contains(string(b), "\n[Unit]\nAssertPathExists=!"+etcd[0]+"\n") || exists(etcd[1]) {
		t.Errorf("got %q, %v; want one drop-in that asserts its own absence", b, err)
	}
	if had, err := removeDisableDropIn(etcd); !had || err != nil || exists(filepath.Dir(etcd[0])) {
		t.Errorf("removed: %v, %v", had, err)
	}
	if had, err := removeDisableDropIn(etcd); had || err != nil {
		t.Errorf("removed twice: %v, %v", had, err)
	}
	// If /etc is not writable, the drop-in goes to /run. Other drop-ins next to it stay.
	if err := os.RemoveAll(filepath.Join(root, "etc")); err != nil {
		t.Fatal(err)
	}
	nodetest.Write(t, filepath.Join(root, "etc"), "")
	api := paths("kube-apiserver.service")
	own := nodetest.Write(t, filepath.Join(filepath.Dir(api[1]), "10-own.conf"), "")
	if err := writeDisableDropIn(api); err != nil || !exists(api[1]) {
		t.Errorf("without /etc: %v", err)
	}
	if had, err := removeDisableDropIn(api); !had || err != nil || !exists(own) {
		t.Errorf("removed: %v, %v, and the other drop-in is there: %v", had, err, exists(own))
	}
	if got := disableDropIn("/etc/systemd/system/etcd@50%.service.d/x"); !strings.Contains(got, "50%%.service.d") {
		t.Errorf("the percent sign is not escaped: %s", got)
	}
}
