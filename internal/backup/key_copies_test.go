package backup

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

func TestKeyState(t *testing.T) {
	dir, disk := t.TempDir(), t.TempDir()
	path := func(name string) string { return filepath.Join(dir, name) }
	_, _, err := SigningKey(path("sign"))
	must(t, err)
	recipients := map[string]string{}
	for _, name := range []string{"recovery", "agent", "other"} {
		recipients[name], err = NewIdentity(path(name), time.Now())
		must(t, err)
	}
	open := func(key string, to ...string) *Vault {
		v, err := Open(&cluster.Vault{SigningKey: path("sign"), Identity: path(key), Recipients: to, Targets: []cluster.VaultTarget{{Name: "a", Dir: disk}}}, Options{Encrypt: len(to) > 0})
		must(t, err)
		return v
	}
	backUp := func(to ...string) catalog.Entry {
		v := open("agent", to...)
		prepared(t, v)
		b, err := v.Begin(t.Context(), catalog.Cluster{Name: "c"}, time.Time{})
		must(t, err)
		_, err = b.Part(t.Context(), BundlePart, strings.NewReader("files"))
		must(t, err)
		_, err = b.Commit(t.Context(), vault.Facts{Revision: 1})
		must(t, err)
		cat, err := v.ListOne(t.Context(), b.ID())
		must(t, err)
		return cat.Entries[0]
	}
	reached := func(via cluster.Host) cluster.Config {
		via.Name = "cp"
		return cluster.Config{Hosts: []cluster.Host{via}, Members: []cluster.Member{{Name: "m", Host: "cp"}}}
	}
	node, workstation := reached(cluster.Host{Via: cluster.ViaLocal}), reached(cluster.Host{Via: cluster.ViaSSH})
	e := backUp(recipients["recovery"], recipients["agent"])
	want := func(situation, key string, cfg cluster.Config, state KeyState) {
		t.Helper()
		if got := open(key).KeyState(t.Context(), cfg, e); got != state {
			t.Errorf("%s: got state %d, want %d", situation, got, state)
		}
		if got := open(key).HasRecoveryKey(t.Context(), cfg, e); got != (state != KeyLost) {
			t.Errorf("%s: has a recovery key: %t in state %d", situation, got, state)
		}
	}
	record := func(key string, cfg cluster.Config) {
		_, err := open(key).RecordKey(t.Context(), cfg, e.Manifest)
		must(t, err)
	}
	want("the key is on the workstation", "recovery", workstation, KeyOutside)
	want("the key is on a node", "recovery", node, KeyUnconfirmed)
	want("the wrong key", "other", workstation, KeyLost)
	record("recovery", node)
	want("tested only on a node", "agent", node, KeyUnconfirmed)
	record("recovery", workstation)
	record("recovery", workstation)
	want("tested on the workstation", "agent", node, KeyOutside)
	must(t, os.Rename(path("recovery"), path("copy")))
	want("the tested file is gone", "recovery", workstation, KeyLost)
	record("copy", workstation)
	want("a copy was tested", "recovery", workstation, KeyOutside)
	e = backUp(recipients["other"], recipients["agent"])
	want("the tested key was replaced", "agent", node, KeyUnconfirmed)

	name, err := os.Hostname()
	must(t, err)
	e.Manifest.Members = []catalog.Member{{PeerURLs: []string{"https://" + name + ":2380"}}}
	want("a node without a salvor.yaml", "other", cluster.Config{}, KeyUnconfirmed)
}
