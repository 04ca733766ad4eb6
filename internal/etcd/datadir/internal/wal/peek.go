package wal

import (
	"os"
	"path/filepath"

	etcdwal "go.etcd.io/etcd/server/v3/storage/wal"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// PeekClusterID returns the cluster ID that [Read] would find, from the first sector of the oldest
// segment. ok is false if that cannot be read or is damaged.
func PeekClusterID(dir string) (id cluster.ID, ok bool) {
	names, err := SegmentNames(dir)
	if err != nil || len(names) == 0 {
		return 0, false
	}
	file, err := os.Open(filepath.Join(dir, names[0].Name))
	if err != nil {
		return 0, false
	}
	defer file.Close()
	head := make([]byte, sector)
	n, _ := file.ReadAt(head, 0) // too few bytes fail to parse
	var chain Chain
	var f Frame
	for _, want := range []int64{etcdwal.CrcType, etcdwal.MetadataType} {
		if f, err = ParseFrame(head[:n], f.End); err != nil || f.Type != want || !chain.Accepts(f) {
			return 0, false
		}
	}
	id, _, err = (&Log{metadata: f.Data}).IDs()
	return id, err == nil
}
