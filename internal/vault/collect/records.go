package collect

import (
	"bufio"
	"context"
	"io"
	"os"
	"path/filepath"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/encoding/protodelim"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
)

// Records summarizes a stream of etcd keys. The stream consists of length-prefixed
// mvccpb.KeyValue messages in key order.
type Records struct {
	Revision int64 `json:"revision"`
	Count    int   `json:"count"`
}

// WriteRecords streams Kubernetes' keys in a running member at a revision; 0 selects the newest.
// The member does not need a quorum.
func WriteRecords(ctx context.Context, cfg cluster.Config, member string, revision int64, w io.Writer) (Records, error) {
	c, err := dial(ctx, cfg, member)
	if err != nil {
		return Records{}, err
	}
	defer c.Close()
	return writeRecords(w, func(write func(*mvccpb.KeyValue) error) (int64, error) {
		return c.EachAt(ctx, kube.Root, revision, write)
	})
}

// WriteStoredRecords streams all keys of a snapshot, a copied data dir or a stopped member on
// this host. It only reads the source; a WAL is replayed on a temporary copy in stateDir.
func WriteStoredRecords(ctx context.Context, cfg cluster.Config, stateDir string, source cluster.Source, revision int64, w io.Writer) (Records, error) {
	keys, err := openStored(ctx, cfg, stateDir, source, revision)
	if err != nil {
		return Records{}, err
	}
	defer keys.Close()
	return writeRecords(w, func(write func(*mvccpb.KeyValue) error) (int64, error) {
		return keys.Revision(), keys.Each(ctx, "", "", write)
	})
}

// openStored opens the keys of a source on this host, after replaying its WAL if it has a usable one.
func openStored(ctx context.Context, cfg cluster.Config, stateDir string, source cluster.Source, revision int64) (*datadir.Lookup, error) {
	var dataDir, walDir string
	switch source.Kind {
	case cluster.SourceSurvivor:
		m, ok := cfg.Member(source.Name)
		if !ok {
			return nil, i18n.Errorf("member %q is not in the configuration", source.Name)
		}
		if err := checkSelfContained(ctx, m); err != nil {
			return nil, err
		}
		dataDir, walDir = m.DataDir, m.WALDir
	case cluster.SourceCopy:
		dataDir = source.Name
		disk, err := datadir.InspectCopy(ctx, dataDir, "", true)
		if err != nil {
			return nil, err
		}
		// Like a restore, ignore a WAL that is missing or does not continue the db.
		if !disk.WALMatchesDB() {
			return datadir.OpenLookup(ctx, filepath.Join(datadir.MemberDir(dataDir), "snap", "db"), revision)
		}
	default:
		plain, remove, err := datadir.Unzipped(ctx, source.Name, "")
		if err != nil {
			return nil, err
		}
		defer remove() // the open file stays readable
		return datadir.OpenLookup(ctx, plain, revision)
	}
	if err := os.MkdirAll(stateDir, 0o700); err != nil {
		return nil, err
	}
	db, _, remove, err := Image(ctx, dataDir, walDir, stateDir)
	if err != nil {
		return nil, err
	}
	defer remove() // the open file stays readable
	return datadir.OpenLookup(ctx, db, revision)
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
