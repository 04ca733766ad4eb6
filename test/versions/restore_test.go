package versions_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

func sprint(v any) string { return fmt.Sprint(v) }

// targets returns the versions to restore a version's data for: one release of each minor version,
// older and newer. The 3.5 release varies with the source, so that all three are covered.
func targets(from string) []string {
	list := []string{etcds.V3_4, etcds.V3_5, etcds.V3_6, etcds.V3_7}
	switch from {
	case etcds.V3_5_4, etcds.V3_6:
		list[1] = etcds.V3_5_4
	case etcds.V3_5_21, etcds.V3_7:
		list[1] = etcds.V3_5_21
	}
	return list
}

// minor returns "3.5" for "3.5.21".
func minor(version string) string { return version[:strings.LastIndex(version, ".")] }

// bump is the revision bump of the restores that also compact, which is every second pair of versions.
const bump = 1000

// checkRestore restores three members for a target version in one pass, starts them, and compares
// them with the source.
func (s *source) checkRestore(t *testing.T, version string, compacted bool) {
	etcds.Path(t, version)
	list := newServers(t, version, "restored-"+s.version, 3)
	o := datadir.RestoreOptions{Source: s.image, InitialCluster: list[0].initial, Token: list[0].token, Target: datadir.Target(minor(version))}
	for _, m := range list {
		o.Members = append(o.Members, datadir.RestoreMember{Name: m.name, Dir: m.dir})
	}
	want := s.content
	if compacted {
		o.BumpRevision, o.MarkCompacted, o.Compact = bump, true, true
		want.Revision += bump
	}
	r := must(datadir.Restore(t.Context(), o, nil))(t)
	if r.Revision != want.Revision || r.Keys != want.Keys {
		t.Errorf("%+v, want %+v", r, want)
	}
	start(t, list...)
	s.checkContent(t, list, want)
	if compacted {
		s.checkOldWatch(t, list[1])
	}
	s.checkWrites(t, list, want.Revision)
}

// checkOldWatch checks that a watch from before the restore fails as compacted.
func (s *source) checkOldWatch(t *testing.T, m *server) {
	t.Helper()
	ctx := wait.Context(t)
	r := <-m.api.Watch(ctx, "leased", clientv3.WithRev(s.content.Revision))
	if r.CompactRevision <= s.content.Revision {
		t.Errorf("a watch from revision %d got %+v, %v; want it compacted", s.content.Revision, r, r.Err())
	}
}

// checkContent checks that every member has the source's content and the same hash.
func (s *source) checkContent(t *testing.T, list []*server, want cluster.Content) {
	t.Helper()
	at := want.Revision
	if at > s.content.Revision {
		at = 0 // means the newest revision; older etcds refuse to hash a compacted revision by number
	}
	var first cluster.HashKV
	for i, m := range list {
		if got := liveContent(t, m.api, want.Revision); got != want {
			t.Errorf("%s: %+v, source %+v", m.name, got, want)
		}
		h := m.hashKV(t, at)
		if i == 0 {
			first = h
		}
		if h != first {
			t.Errorf("%s: HashKV %+v, the first member's %+v", m.name, h, first)
		}
	}
	if list[0].version == s.version && want == s.content && first != s.hash {
		t.Errorf("HashKV %+v, the source's %+v", first, s.hash)
	}
}

// checkWrites checks that writes, a restart and reads work, and that the lease has survived.
func (s *source) checkWrites(t *testing.T, list []*server, revision int64) {
	ctx := wait.Context(t)
	r := must(list[0].api.Put(ctx, "after", "restore"))(t)
	if r.Header.Revision != revision+1 {
		t.Errorf("the first write has revision %d, it was restored at %d", r.Header.Revision, revision)
	}
	l := must(list[1].api.TimeToLive(ctx, s.lease, clientv3.WithAttachedKeys()))(t)
	if l.TTL <= 0 || len(l.Keys) != 1 || string(l.Keys[0]) != "leased" {
		t.Errorf("lease %+v", l)
	}
	list[2].stop(t)
	must(list[0].api.Put(ctx, "after", "restart"))(t)
	start(t, list[2])
	g := must(list[2].api.Get(ctx, "after"))(t)
	if len(g.Kvs) != 1 || string(g.Kvs[0].Value) != "restart" {
		t.Errorf("after the restart: %+v", g.Kvs)
	}
	if a := must(list[0].api.AlarmList(ctx))(t); len(a.Alarms) > 0 {
		t.Errorf("alarms %v", a.Alarms)
	}
}

// checkSeed builds a member straight from the source's files. etcd must report the hash that the build predicts.
func (s *source) checkSeed(t *testing.T) {
	m := newServers(t, s.version, "seed", 1)[0]
	built := must(datadir.BuildSeed(t.Context(), datadir.Seed{Files: &cluster.MemberFiles{DB: s.db(), WALDir: filepath.Join(s.dir, "member", "wal")},
		Build: datadir.Build{Image: s.db(), Dir: m.dir, Name: m.name, InitialCluster: m.initial, Token: m.token, BumpRevision: bump, MarkCompacted: true,
			Target: datadir.Target(minor(s.version))}}, nil))(t)
	start(t, m)
	if got := m.hashKV(t, built.Hash.Revision); got.Hash != built.Hash.Hash || got.CompactRevision != built.Revision {
		t.Errorf("got %+v, want %+v", got, built.Hash)
	}
	if got := liveContent(t, m.api, 0); got.SHA256 != s.content.SHA256 || got.Keys != built.Hash.Keys {
		t.Errorf("got %+v, want %+v and %d keys", got, s.content, built.Hash.Keys)
	}
	s.checkOldWatch(t, m)
}
