package demo

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"time"

	bolt "go.etcd.io/bbolt"
	"go.etcd.io/etcd/server/v3/storage/wal"
	"go.etcd.io/etcd/server/v3/storage/wal/walpb"
	"go.uber.org/zap"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// DiskState is what a failure scenario checks in a stopped member's files. It is read independently
// of Salvor's own, more thorough reader, so that a bug in that reader shows up as a disagreement.
type DiskState struct {
	// Revision and ConsistentIndex come from the db file.
	Revision        int64
	ConsistentIndex uint64
	// LastTerm and LastIndex identify the last WAL entry.
	LastTerm, LastIndex uint64
}

// ReadDiskState reads the files of a stopped member, which must be undamaged.
func (c *Cluster) ReadDiskState(name string) (DiskState, error) {
	disk, err := readDBState(c.dbPath(name))
	if err != nil {
		return disk, err
	}
	log, err := wal.OpenForRead(zap.NewNop(), c.walDir(name), &walpb.Snapshot{})
	if err != nil {
		return disk, i18n.Errorf("read WAL of %s: %w", name, err)
	}
	defer log.Close()
	_, _, entries, err := log.ReadAll()
	if err != nil && !errors.Is(err, wal.ErrSnapshotNotFound) {
		return disk, i18n.Errorf("read WAL of %s: %w", name, err)
	}
	if n := len(entries); n > 0 {
		disk.LastTerm, disk.LastIndex = entries[n-1].GetTerm(), entries[n-1].GetIndex()
	}
	return disk, nil
}

func (c *Cluster) dbPath(name string) string {
	return filepath.Join(c.DataDir(name), "member", "snap", "db")
}
func (c *Cluster) walDir(name string) string { return filepath.Join(c.DataDir(name), "member", "wal") }

// readDBState reads the last revision and the consistent index of a db file or snapshot. The layout
// is that of etcd's server/storage/mvcc and server/storage/schema.
func readDBState(path string) (DiskState, error) {
	var disk DiskState
	err := readDB(path, func(tx *bolt.Tx) error {
		keys, meta := tx.Bucket([]byte("key")), tx.Bucket([]byte("meta"))
		if keys == nil || meta == nil {
			return i18n.Errorf("no key or meta bucket")
		}
		if last, _ := keys.Cursor().Last(); len(last) >= 8 {
			disk.Revision = int64(binary.BigEndian.Uint64(last))
		}
		if v := meta.Get([]byte("consistent_index")); len(v) == 8 {
			disk.ConsistentIndex = binary.BigEndian.Uint64(v)
		}
		return nil
	})
	return disk, err
}

func readDB(path string, do func(tx *bolt.Tx) error) error {
	db, err := bolt.Open(path, 0o600, &bolt.Options{ReadOnly: true, Timeout: time.Second})
	if err != nil {
		return i18n.Errorf("read db %s: %w", path, err)
	}
	err = db.View(do)
	if err := errors.Join(err, db.Close()); err != nil {
		return i18n.Errorf("read db %s: %w", path, err)
	}
	return nil
}

// Damaged is a byte range that a failure scenario has overwritten.
type Damaged struct {
	File   string
	Offset int64
	Bytes  int
}

// invert flips every bit of a part of a file, in place.
func invert(path string, offset int64, n int) (Damaged, error) {
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		return Damaged{}, i18n.Errorf("damage file: %w", err)
	}
	b := make([]byte, n)
	if _, err = f.ReadAt(b, offset); err == nil {
		for i := range b {
			b[i] ^= 0xff
		}
		_, err = f.WriteAt(b, offset)
	}
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return Damaged{}, i18n.Errorf("damage %s at %d: %w", path, offset, err)
	}
	return Damaged{File: path, Offset: offset, Bytes: n}, nil
}

// damageWAL inverts some bytes of a record in the middle of a member's last WAL file, so that its
// checksum fails while the records around it stay intact.
func (c *Cluster) damageWAL(name string) (Damaged, error) {
	files, err := filepath.Glob(filepath.Join(c.walDir(name), "*.wal"))
	if err != nil || len(files) == 0 {
		return Damaged{}, i18n.Errorf("damage WAL of %s: no WAL file: %w", name, err)
	}
	path := files[len(files)-1] // names sort by age
	frames, err := walFrames(path)
	if err != nil {
		return Damaged{}, err
	}
	if len(frames) < 10 && len(files) > 1 { // the last file has just been started
		path = files[len(files)-2]
		if frames, err = walFrames(path); err != nil {
			return Damaged{}, err
		}
	}
	for _, f := range frames[len(frames)/2:] {
		if f.size >= 64 {
			return invert(path, f.offset+8+f.size/2, 16)
		}
	}
	return Damaged{}, i18n.Errorf("damage WAL of %s: %s has no record to damage", name, path)
}

// frame is one record of a WAL file: an 8-byte little-endian length field and
// size bytes (etcd's server/storage/wal/decoder.go: decodeFrameSize).
type frame struct{ offset, size int64 }

// walFrames returns the positions of the complete records in a WAL file.
func walFrames(path string) ([]frame, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, i18n.Errorf("read WAL: %w", err)
	}
	var frames []frame
	for at := int64(0); at+8 <= int64(len(b)); {
		field := binary.LittleEndian.Uint64(b[at:])
		size := int64(field &^ (0xff << 56))
		padding := int64(0)
		if int64(field) < 0 { // the top bit says that the top byte has the length of the padding
			padding = int64(field >> 56 & 0x7)
		}
		if field == 0 || at+8+size+padding > int64(len(b)) {
			break // reserved space
		}
		frames = append(frames, frame{offset: at, size: size})
		at += 8 + size + padding
	}
	return frames, nil
}

// damageDB inverts up to n pages spread over a db's key bucket, including their headers. Any full
// scan of the bucket has to read these pages.
func (c *Cluster) damageDB(name string, n int) ([]Damaged, error) {
	var pages []uint64
	var pageSize int
	err := readDB(c.dbPath(name), func(tx *bolt.Tx) error {
		pageSize = tx.DB().Info().PageSize
		file, err := os.Open(c.dbPath(name))
		if err != nil {
			return err
		}
		defer file.Close()
		pages, err = spreadPages(file, uint64(tx.Bucket([]byte("key")).Root()), pageSize, n)
		return err
	})
	if err != nil {
		return nil, err
	}
	if len(pages) == 0 {
		return nil, i18n.Errorf("damage db of %s: the key bucket is a single page", name)
	}
	var all []Damaged
	for _, id := range pages {
		d, err := invert(c.dbPath(name), int64(id)*int64(pageSize), pageSize)
		if err != nil {
			return all, err
		}
		all = append(all, d)
	}
	return all, nil
}

// spreadPages chooses up to n pages two levels below a bucket's root, or one level if the tree is flat.
func spreadPages(file *os.File, root uint64, pageSize, n int) ([]uint64, error) {
	children, err := childPages(file, root, pageSize)
	if err != nil {
		return nil, err
	}
	var chosen []uint64
	for i := range min(n, len(children)) {
		child := children[i*len(children)/min(n, len(children))]
		below, err := childPages(file, child, pageSize)
		if err != nil {
			return nil, err
		}
		if len(below) > 0 {
			child = below[len(below)/2]
		}
		chosen = append(chosen, child)
	}
	return chosen, nil
}

// childPages returns the pages that a branch page refers to; a leaf has none.
// The layout is that of bbolt's internal/common/page.go: a header of 16 bytes
// (id, flags, count, overflow), then elements of 16 bytes (pos, ksize, pgid).
func childPages(file *os.File, id uint64, pageSize int) ([]uint64, error) {
	b := make([]byte, pageSize)
	if _, err := file.ReadAt(b, int64(id)*int64(pageSize)); err != nil {
		return nil, err
	}
	const branch = 0x01
	if binary.LittleEndian.Uint16(b[8:])&branch == 0 {
		return nil, nil
	}
	var children []uint64
	for i := range int(binary.LittleEndian.Uint16(b[10:])) {
		if at := 16 + 16*i; at+16 <= pageSize {
			children = append(children, binary.LittleEndian.Uint64(b[at+8:]))
		}
	}
	return children, nil
}
