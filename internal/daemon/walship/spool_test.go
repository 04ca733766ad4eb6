package walship

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/fileutil"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/raft/v3/raftpb"
	"go.uber.org/zap"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/test/wait"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// writeAndPurge uses etcd's own code to write ten WAL files with one entry each and purge all but
// three, while the spool is maintained. It returns the result of the last call to keep.
func writeAndPurge(t *testing.T, s spool) (last error) {
	wal.SegmentSizeBytes = 4096
	metadata, _ := proto.Marshal(&etcdserverpb.Metadata{ClusterID: new(uint64(7))})
	w, err := wal.Create(zap.NewNop(), s.wal, metadata)
	check(t, err)
	defer w.Close()
	stop := make(chan struct{})
	defer close(stop)
	fileutil.PurgeFile(zap.NewNop(), s.wal, "wal", 3, time.Millisecond, stop)
	reader := walstream.Follow(7, 1, s.wal)
	defer reader.Close()
	_, err = reader.Read(walstream.Applied{}, 1) // it holds the first file open
	check(t, err)
	for i := uint64(1); i <= 10; i++ {
		check(t, w.Save(&raftpb.HardState{Term: new(uint64(1)), Commit: &i}, []*raftpb.Entry{{Term: new(uint64(1)), Index: &i, Data: make([]byte, 200<<10)}}))
		last = s.keep(1)
		check(t, w.ReleaseLockTo(i+1))
		for last := range wait.Attempts() {
			if files, _ := walstream.Files(s.wal); len(files) <= 3 {
				break
			} else if last {
				t.Fatalf("etcd cannot purge: %v", files)
			}
		}
	}
	return last
}

func (s spool) reaches(t *testing.T, first uint64) {
	t.Helper()
	f := walstream.Follow(7, 1, s.wal, s.dir)
	defer f.Close()
	all, err := f.Read(walstream.Applied{}, 1<<30)
	if check(t, err); all[0].Index != first || all[len(all)-1].Index != 10 {
		t.Errorf("entries %d to %d can be read, want %d to 10", all[0].Index, all[len(all)-1].Index, first)
	}
}

func TestSpoolOutlivesThePurge(t *testing.T) {
	otherMount, err := os.MkdirTemp("/dev/shm", "salvor-spool-")
	check(t, err)
	defer os.RemoveAll(otherMount)
	for _, root := range []string{t.TempDir(), otherMount} {
		s := spool{checkSpace: diskspace.Check, wal: filepath.Join(t.TempDir(), "wal"), dir: filepath.Join(root, "now"), maxBytes: 1 << 30}
		check(t, os.Mkdir(filepath.Join(root, "of-an-earlier-timeline"), 0o700))
		check(t, writeAndPurge(t, s))
		s.reaches(t, 1)
		check(t, s.keep(5))
		s.reaches(t, 5)
		check(t, s.keep(11))
		s.reaches(t, 9)
		if left, _ := filepath.Glob(root + "/*"); len(left) != 1 {
			t.Errorf("got spool directories %v, want only the current one", left)
		}
	}
}

func TestSpoolDropsFilesBeforeFillingDisk(t *testing.T) {
	full := func(dir string, _ int64) error { return diskspace.Check(dir, 1<<60) }
	for first, s := range map[uint64]spool{6: {maxBytes: 1100 << 10, checkSpace: diskspace.Check}, 9: {maxBytes: 1 << 30, checkSpace: full}} {
		s.wal, s.dir = filepath.Join(t.TempDir(), "wal"), filepath.Join(t.TempDir(), "now")
		if err := writeAndPurge(t, s); !errors.Is(err, errSpoolFull) {
			t.Errorf("got %v, want errSpoolFull", err)
		}
		s.reaches(t, first)
	}
}
