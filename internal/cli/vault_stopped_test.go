package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// TestIntegrationVaultWithoutQuorum backs up with one of three members running, and then with none.
func TestIntegrationVaultWithoutQuorum(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	names := k.cluster.Config().Members
	check(t, k.cluster.Kill(names[0].Name))
	check(t, k.cluster.Kill(names[1].Name))
	first := k.listedBackup(k.backUp(exit.OK))
	if !strings.Contains(first.Source, "without a quorum") || first.Salvaged {
		t.Errorf("one of three: %+v", first)
	}
	// Without a quorum an agent cannot get the lease, and takes the backup anyway.
	k.must(exit.OK, "agent", "--once").wantStderr(t, "without a quorum", "completed in")
	check(t, k.cluster.KillAll())
	id := k.backUp(exit.OK)
	if l := k.listedBackup(id); !l.Salvaged || !strings.HasPrefix(l.Source, "salvaged from the data dir of") || l.Revision < first.Revision {
		t.Errorf("none of three: %+v", l)
	}
	k.must(exit.OK, "vault", "prove", id)
	for _, m := range names {
		check(t, os.RemoveAll(m.DataDir))
	}
	k.must(exit.Error, "backup").wantStderr(t, "no member responded, and no data dir can be salvaged")
}

// TestIntegrationVaultSalvagesFromTwoMembers backs up while every member is down. One has only a usable WAL, one
// has an outdated db, and the third has nothing.
func TestIntegrationVaultSalvagesFromTwoMembers(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	m := k.cluster.Config().Members
	check(t, k.cluster.Kill(m[1].Name))
	client, err := k.cluster.Client(m[0].Name)
	check(t, err)
	defer client.Close()
	for i := range 50 {
		_, err := client.Put(t.Context(), fmt.Sprint("/late/", i), "x")
		for tries := 0; err != nil && tries < 3; tries++ { // the killed member may have been the leader
			_, err = client.Put(t.Context(), fmt.Sprint("/late/", i), "x")
		}
		check(t, err)
	}
	revision, hash := k.hash()
	check(t, k.cluster.KillAll())
	check(t, os.WriteFile(m[0].DB(), make([]byte, 1<<16), 0o600))
	check(t, os.RemoveAll(m[2].DataDir))
	id := k.backUp(exit.OK)
	want := fmt.Sprintf("salvaged from the db of member %s on host %s and the WAL of member %s on host %s", m[1].Name, m[1].Host, m[0].Name, m[0].Host)
	if l := k.listedBackup(id); !l.Salvaged || l.Source != want || l.Revision != revision {
		t.Errorf("%+v; want revision %d, %s", l, revision, want)
	}
	k.must(exit.OK, "vault", "get", id, "--snapshot", k.path("snap.db"))
	h, err := datadir.HashKVOf(t.Context(), k.path("snap.db"), revision)
	check(t, err)
	if h.Hash != hash {
		t.Errorf("HashKV at %d is %d, it was %d", revision, h.Hash, hash)
	}
	left, err := filepath.Glob(k.cluster.Config().Hosts[1].StatePath() + "/*")
	check(t, err)
	if slices.ContainsFunc(left, func(p string) bool {
		return strings.Contains(p, "lent-") || strings.Contains(p, "backup-")
	}) {
		t.Errorf("left behind: %v", left)
	}
}

func (k *vaultFixture) listedBackup(id string) command.BackupLine {
	k.t.Helper()
	var list struct{ Backups []command.BackupLine }
	k.document(exit.OK, &list, "vault", "ls")
	for _, l := range list.Backups {
		if l.ID == id {
			return l
		}
	}
	k.t.Fatalf("backup %s is not listed: %+v", id, list)
	return command.BackupLine{}
}
