package collect

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"io"

	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube"
)

// WriteDigests streams a cluster.ObjectDigest in JSON for each object of a source on this host, and returns
// their revision. If running is true, the source is a member and is queried. Otherwise it is read as by
// WriteStoredRecords.
func WriteDigests(ctx context.Context, cfg cluster.Config, stateDir string, source cluster.Source, running bool, w io.Writer) (revision int64, err error) {
	out := bufio.NewWriterSize(w, 1<<20)
	encoder := json.NewEncoder(out)
	write := func(kv *mvccpb.KeyValue) error {
		return encoder.Encode(kube.Digest(string(kv.Key), kv.Value, kv.CreateRevision, kv.ModRevision))
	}
	if running {
		c, err := dial(ctx, cfg, source.Name)
		if err != nil {
			return 0, err
		}
		defer c.Close()
		revision, err = c.EachAt(ctx, "/", 0, write)
		return revision, errors.Join(err, out.Flush())
	}
	if m, _ := cfg.Member(source.Name); source.Kind == cluster.SourceSurvivor && checkSelfContained(ctx, m) != nil {
		source = cluster.Source{Kind: cluster.SourceSnapshot, Name: m.DB()} // the db still shows its history
	}
	keys, err := openStored(ctx, cfg, stateDir, source, 0)
	if err != nil {
		return 0, err
	}
	defer keys.Close()
	return keys.Revision(), errors.Join(keys.Each(ctx, "/", "", write), out.Flush())
}

// ReadDigests reads the stream of WriteDigests.
func ReadDigests(r io.Reader) (cluster.ObjectDigests, error) {
	all, decoder := cluster.ObjectDigests{}, json.NewDecoder(r)
	for {
		var d cluster.ObjectDigest
		switch err := decoder.Decode(&d); {
		case errors.Is(err, io.EOF):
			return all, nil
		case err != nil:
			return nil, err
		}
		all[d.Key] = d
	}
}
