package collect

import (
	"bufio"
	"cmp"
	"context"
	"io"
	"maps"
	"os"
	"path/filepath"
	"slices"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/kube"
)

// Records summarizes a stream of etcd keys. The stream consists of length-prefixed
// mvccpb.KeyValue messages in key order.
type Records struct {
	Revision int64 `json:"revision"`
	Count    int   `json:"count"`
	// Damage is set if the source has failed a checksum. Remarks are those from opening it.
	Damage  *opener.DamageError `json:"damage,omitempty"`
	Remarks []i18n.Text         `json:"remarks,omitempty"`
}

// WriteRecords streams Kubernetes' keys in a running member at a revision; 0 selects the newest.
// The member does not need a quorum. If onlyKey is set, other keys may be left out.
func WriteRecords(ctx context.Context, cfg cluster.Config, member string, revision int64, onlyKey string, w io.Writer) (Records, error) {
	c, err := dial(ctx, cfg, member)
	if err != nil {
		return Records{}, err
	}
	defer c.Close()
	return writeRecords(w, func(write func(*mvccpb.KeyValue) error) (int64, error) {
		if onlyKey != "" {
			if at, done, err := writeOne(ctx, c, onlyKey, revision, write); done || err != nil {
				return at, err
			}
		}
		found := false
		at, err := c.EachAt(ctx, kube.Root, revision, func(kv *mvccpb.KeyValue) error { found = true; return write(kv) })
		if err != nil || found {
			return at, err
		}
		return c.EachAt(ctx, "/", revision, write) // the API server has another --etcd-prefix
	})
}

// writeOne writes a key below kube.Root, with a namespace from which the reader learns that prefix. It writes
// nothing if the API server has another.
func writeOne(ctx context.Context, c *etcd.Client, key string, revision int64, write func(*mvccpb.KeyValue) error) (at int64, done bool, err error) {
	const namespace = kube.Root + "namespaces/default"
	found := map[string]*mvccpb.KeyValue{}
	for _, wanted := range []string{namespace, key} {
		revision, err = c.EachAt(ctx, wanted, revision, func(kv *mvccpb.KeyValue) error {
			if string(kv.Key) == wanted {
				found[wanted] = kv
			}
			return nil
		})
		if err != nil || found[namespace] == nil {
			return 0, false, err
		}
	}
	for _, name := range slices.Sorted(maps.Keys(found)) {
		err = cmp.Or(err, write(found[name]))
	}
	return revision, true, err
}

// WriteStoredRecords streams all keys of a snapshot, a copied data dir or a stopped member on
// this host. It only reads the source; a WAL is replayed on a temporary copy in stateDir.
func WriteStoredRecords(ctx context.Context, cfg cluster.Config, stateDir string, source cluster.Source, revision int64, w io.Writer) (Records, error) {
	keys, err := openStored(ctx, cfg, stateDir, source, revision)
	if err != nil {
		return Records{}, err
	}
	defer keys.Close()
	r, err := writeRecords(w, func(write func(*mvccpb.KeyValue) error) (int64, error) {
		return keys.Revision(), keys.Each(ctx, "", "", write)
	})
	r.Damage, r.Remarks = keys.damage, keys.remarks
	return r, err
}

// storedKeys are the keys of a source, and what opening it has found.
type storedKeys struct {
	*datadir.Lookup
	damage  *opener.DamageError
	remarks []i18n.Text
}

// openStored opens the keys of a source on this host, after replaying its WAL if it has a usable one.
func openStored(ctx context.Context, cfg cluster.Config, stateDir string, source cluster.Source, revision int64) (keys storedKeys, err error) {
	path, o := source.Name, opener.Options{ForRecovery: true, Remark: func(t i18n.Text) { keys.remarks = append(keys.remarks, t) }}
	if source.Kind == cluster.SourceSurvivor {
		m, ok := cfg.Member(source.Name)
		if !ok {
			return keys, i18n.Errorf("member %q is not in the configuration", source.Name)
		}
		if err := checkSelfContained(ctx, m); err != nil {
			return keys, err
		}
		if _, err := os.Stat(filepath.Join(m.DataDir, "member")); err != nil {
			return keys, err // a backup in an emptied data dir is not the member's data
		}
		path, o.WALDir = m.DataDir, m.WALDir
	}
	if source.Kind != cluster.SourceSnapshot {
		if err := os.MkdirAll(stateDir, 0o700); err != nil {
			return keys, err
		}
		o.Scratch = stateDir
	}
	in, err := opener.Open(ctx, path, o)
	if err != nil {
		return keys, err
	}
	defer in.Close() // the open file stays readable
	if keys.damage, err = in.Verify(ctx); err != nil {
		return keys, err
	}
	if err := in.CopyLockedDB(ctx); err != nil {
		return keys, err
	}
	db, err := storedDB(ctx, in, source.Kind)
	if err == nil {
		keys.Lookup, err = datadir.OpenLookup(ctx, db, revision)
	}
	return keys, in.Explain(err)
}

// storedDB returns the db to read. Like a restore, it ignores a copy's WAL if that does not continue the db.
func storedDB(ctx context.Context, in *opener.Input, kind cluster.SourceKind) (string, error) {
	if kind == cluster.SourceCopy && in.HasWAL() {
		if disk, err := datadir.InspectCopy(ctx, in.Dir, in.WAL, true); err != nil || !disk.WALMatchesDB() {
			return in.DB, err
		}
	}
	return in.CompleteDB(ctx)
}

// checkSelfContained fails unless a member's WAL continues its db. Otherwise a restore replays
// the WAL on another db, and the member's own db would misrepresent the result.
func checkSelfContained(ctx context.Context, m cluster.Member) error {
	d, err := datadir.InspectCopy(ctx, m.DataDir, m.WALDir, true)
	if err != nil || !d.DB.OK {
		return err // reading the db reports what is wrong with it
	}
	gap := d.Log.Value.ReachIndex < d.Log.Value.LastIndex
	if d.WALMatchesDB() && !gap {
		return nil
	}
	db := cluster.Source{Kind: cluster.SourceSnapshot, Host: m.Host, Name: m.DB()}
	return i18n.Errorf("the WAL is missing or does not continue the db, so a restore can produce other data; to read only the db, use %s", db)
}

// writeRecords streams the keys that read passes to write. read returns their revision.
func writeRecords(w io.Writer, read func(write func(*mvccpb.KeyValue) error) (int64, error)) (Records, error) {
	out := bufio.NewWriterSize(w, 1<<20)
	count := 0
	revision, err := read(func(kv *mvccpb.KeyValue) error {
		count++
		_, err := protodelim.MarshalTo(out, kv)
		return err
	})
	if err != nil {
		return Records{}, err
	}
	return Records{Revision: revision, Count: count}, out.Flush()
}
