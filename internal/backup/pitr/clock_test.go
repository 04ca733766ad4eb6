package pitr

import (
	"crypto/ed25519"
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

const timeline = "000001-abc-x"

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func minute(n int) time.Time { return time.Date(2020, 1, 1, 0, n, 0, 0, time.UTC) }

// shipped returns a vault with backups, and with segments on each target. Each backup and segment is
// given as the index of its last entry and its minute.
func shipped(t *testing.T, backups [][2]int, targets ...[][2]int) *backup.Vault {
	cfg := &cluster.Vault{Plain: true, SigningKey: t.TempDir() + "/sign"}
	must(0, durable.WriteFile(cfg.SigningKey, []byte(catalog.FormatPrivate(ed25519.NewKeyFromSeed(make([]byte, 32)))), 0o600))
	for i := range targets {
		cfg.Targets = append(cfg.Targets, cluster.VaultTarget{Name: string(rune('a' + i)), Dir: t.TempDir()})
	}
	now, of := minute(0), catalog.Cluster{Name: "prod", ID: "abc"}
	v := must(backup.Open(cfg, backup.Options{Encrypt: true, Now: func() time.Time { return now }}))
	v.Init(t.Context())
	for _, at := range backups {
		now = minute(at[1])
		b := must(v.Begin(t.Context(), of, time.Time{}))
		must(b.Part(t.Context(), backup.SnapshotPart, strings.NewReader("never opened")))
		must(b.Commit(t.Context(), vault.Facts{Cluster: of, Revision: int64(at[0]), Log: catalog.LogPosition{Timeline: timeline, Index: uint64(at[0])}}))
	}
	store := must(v.Log(t.Context(), "prod"))
	for i, segments := range targets {
		next := uint64(1)
		for _, s := range segments {
			var entries []raftlog.Entry
			for ; next <= uint64(s[0]); next++ {
				entries = append(entries, raftlog.Entry{Index: next, Term: 2})
			}
			must(store.Put(t.Context(), store.Targets[i], raftlog.Header{Timeline: timeline, Marks: []raftlog.Mark{{Index: next - 1, At: minute(s[1])}}}, entries))
		}
	}
	return v
}

// A restarted agent stamps all the entries that it catches up on with the current time. That must not
// be mistaken for a clock that was set back.
func TestAtToleratesLateTarget(t *testing.T) {
	late, prompt := [][2]int{{10, 1}, {15, 30}, {25, 30}, {50, 30}}, [][2]int{{10, 1}, {20, 10}, {30, 20}, {40, 25}, {50, 30}}
	log := must(Open(t.Context(), shipped(t, [][2]int{{5, 0}}, late, prompt), ""))
	for at, want := range map[int]uint64{0: 0, 1: 10, 19: 20, 20: 30, 29: 40, 99: 50} {
		if p, _, err := log.markAt(t.Context(), minute(at)); err != nil || p.Index != want {
			t.Errorf("minute %d is entry %d, %v; want %d", at, p.Index, err, want)
		}
	}
	if _, err := log.Image(t.Context(), RecoveryPoint{At: time.Now().Add(time.Hour)}, t.TempDir()); !errors.Is(err, ErrOutOfRange) {
		t.Errorf("future time: got %v, want an out-of-range error", err)
	}
}

// The newest recovery point is kept however old it is.
func TestPruneKeepsNewestRecoveryPoint(t *testing.T) {
	v := shipped(t, [][2]int{{5, 0}, {30, 20}}, [][2]int{{10, 1}, {29, 10}, {30, 20}, {40, 25}})
	week := 7 * 24 * time.Hour
	for _, c := range []struct {
		now  time.Time
		dry  bool
		want int
	}{
		{minute(15).Add(week), true, 0}, // minute 15 needs the first backup and the whole log after it
		{minute(21).Add(week), true, 2},
		{minute(21).Add(week), false, 0}, // they are new by the target's clock
		{time.Now().Add(2 * week), false, 2},
	} {
		if n := must(v.PruneLog(t.Context(), "prod", c.now, c.dry)); n != c.want {
			t.Errorf("%+v: pruned %d segments, want %d", c, n, c.want)
		}
	}
	if end := must(must(Open(t.Context(), v, "prod")).End(t.Context())); end.Index != 40 || end.Base.Index() != 30 {
		t.Errorf("got the end %+v, want entry 40 on the backup at entry 30", end.Mark)
	}
}

// The rehearsal's timeline is the newest, but it must not affect pruning, the status or the end of
// the log.
func TestRehearsalTimelineIsIgnored(t *testing.T) {
	v := shipped(t, [][2]int{{5, 0}}, [][2]int{{10, 1}, {40, 25}})
	const forked = "000002-def-x"
	of := catalog.Cluster{Name: "prod", ID: "def"}
	b := must(v.Begin(t.Context(), of, time.Time{}))
	must(b.Part(t.Context(), backup.SnapshotPart, strings.NewReader("never opened")))
	must(b.Commit(t.Context(), vault.Facts{Cluster: of, Revision: 1e9, History: catalog.History{Began: minute(10)},
		Members: []catalog.Member{{PeerURLs: []string{"https://spare:2380"}}}, Log: catalog.LogPosition{Timeline: forked, Index: 1}}))
	store := must(v.Log(t.Context(), "prod"))
	must(store.Put(t.Context(), store.Targets[0], raftlog.Header{Timeline: forked, Marks: []raftlog.Mark{{Index: 1, At: minute(11)}}}, []raftlog.Entry{{Index: 1, Term: 2}}))

	if n := must(v.PruneLog(t.Context(), "prod", time.Now().AddDate(0, 1, 0), false)); n != 0 {
		t.Errorf("pruned %d segments, want 0", n)
	}
	if s := must(v.LogStatus(t.Context(), "prod", cluster.Known[cluster.LiveMember]{})); s[0].Timeline != timeline {
		t.Errorf("got status %+v, want timeline %s", s, timeline)
	}
	if end := must(must(Open(t.Context(), v, "prod")).End(t.Context())); end.Index != 40 || end.Superseded || end.Base.Superseded() {
		t.Errorf("got the end %+v, want entry 40, not superseded", end)
	}
}
