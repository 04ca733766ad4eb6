package cli

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"time"

	"go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/embed"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// compareWithRealEtcd compares an image with a real etcd that applies a lost member's WAL, up to the
// same entry, to an earlier snapshot. That etcd has no quorum, so no lease expires.
func (s *shippingFixture) compareWithRealEtcd(image, earlier string) {
	t := s.t
	db, err := datadir.ReadMetadata(t.Context(), image)
	check(t, err)
	cfg := embed.NewConfig()
	cfg.Dir, cfg.ZapLoggerBuilder = s.memberAt(earlier, db.ConsistentIndex), embed.NewZapLoggerBuilder(zap.NewNop())
	cfg.ListenClientUrls, cfg.ListenPeerUrls = nil, []url.URL{{Scheme: "http", Host: "127.0.0.1:0"}}
	e, err := embed.StartEtcd(cfg)
	check(t, err)
	s.eventually(func() error {
		if at := e.Server.AppliedIndex(); at != db.ConsistentIndex {
			return fmt.Errorf("the member is at entry %d, the image at %d", at, db.ConsistentIndex)
		}
		return nil
	})
	want, _, err := e.Server.KV().HashStorage().HashByRev(0)
	e.Server.HardStop()
	e.Close()
	check(t, err)
	got, err := datadir.HashKVOf(t.Context(), image, 0)
	if check(t, err); got.Hash != want.Hash || got.Revision != want.Revision {
		t.Errorf("the image has %+v, a member %+v", got, want)
	}
	for _, name := range []string{"lease", "authUsers", "alarm"} {
		if got, want := s.bucket(image, name), s.bucket(filepath.Join(cfg.Dir, "member", "snap", "db"), name); !maps.Equal(got, want) {
			t.Errorf("%s of the image: %q\nof a member: %q", name, got, want)
		}
	}
}

// holdRaftFiles keeps the members' WAL and snapshot files open, because compareWithRealEtcd needs those
// that etcd purges. restore copies them into the lost data dirs, where Salvor does not look.
func (s *shippingFixture) holdRaftFiles() (restore func()) {
	held := map[string]*os.File{} // by their paths after the loss
	hold := func() {
		for _, name := range allMembers {
			for _, kind := range []string{"wal", "snap"} {
				paths, _ := filepath.Glob(filepath.Join(s.cluster.DataDir(name), "member", kind, "*."+kind))
				for _, path := range paths {
					if lost := s.path("lost", name, "member", kind, filepath.Base(path)); held[lost] == nil {
						held[lost], _ = os.Open(path) // it may have just been purged
					}
				}
			}
		}
	}
	hold()
	ctx, cancel := context.WithCancel(s.t.Context())
	var wg sync.WaitGroup
	wg.Go(func() {
		for wait.Sleep(ctx, 100*time.Millisecond) == nil {
			hold()
		}
	})
	return func() {
		cancel()
		wg.Wait()
		for path, f := range held {
			if f != nil && !exists(path) {
				content, err := io.ReadAll(f)
				check(s.t, errors.Join(err, os.WriteFile(path, content, 0o600)))
			}
			f.Close()
		}
	}
}

// memberAt returns a lost member's data dir, with its WAL truncated after index and an earlier db.
func (s *shippingFixture) memberAt(earlier string, index uint64) string {
	t, quiet := s.t, zap.NewNop()
	db, err := datadir.ReadMetadata(t.Context(), earlier)
	check(t, err)
	for _, name := range allMembers {
		dir := s.path("lost", name, "member", "wal")
		records, err := wal.ValidSnapshotEntries(quiet, dir)
		check(t, err)
		records = slices.DeleteFunc(records, func(r *walpb.Snapshot) bool { return r.GetIndex() > db.ConsistentIndex })
		if len(records) == 0 {
			continue
		}
		from := records[len(records)-1]
		old, err := wal.OpenForRead(quiet, dir, from)
		check(t, err)
		metadata, state, entries, err := old.ReadAll()
		old.Close()
		if err != nil || state.GetCommit() < index && name != "m3" {
			continue
		}
		check(t, os.RemoveAll(dir))
		w, err := wal.Create(quiet, dir, metadata)
		check(t, err)
		check(t, w.SaveSnapshot(from))
		check(t, w.Save(&raftpb.HardState{Term: state.Term, Commit: &index}, entries[:index-from.GetIndex()]))
		check(t, w.Close())
		check(t, os.Rename(earlier, s.path("lost", name, "member", "snap", "db")))
		return s.path("lost", name)
	}
	t.Fatalf("no member's WAL has entry %d", index)
	return ""
}

func (s *shippingFixture) bucket(path, name string) map[string]string {
	db, err := bbolt.Open(path, 0o400, &bbolt.Options{ReadOnly: true})
	check(s.t, err)
	defer db.Close()
	all := map[string]string{}
	check(s.t, db.View(func(tx *bbolt.Tx) error {
		return tx.Bucket([]byte(name)).ForEach(func(k, v []byte) error { all[string(k)] = string(v); return nil })
	}))
	return all
}
