package objects

import (
	"bufio"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"io"
	"os"
	"slices"
	"strings"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// spool stores records that arrive as a stream. The values may be secret, so they are kept in an
// unlinked file that disappears with the process.
type spool struct {
	f       *os.File
	w       *bufio.Writer
	size    int64
	records []spooled
}

type spooled struct {
	key    string
	offset int64
	size   int
	// rank orders several records with the same key. The lowest wins.
	rank int
}

func newSpool(dir string) (*spool, error) {
	f, err := os.CreateTemp(dir, "salvor-objects-")
	if err != nil {
		return nil, i18n.Errorf("create a temporary file: %w", err)
	}
	if err := os.Remove(f.Name()); err != nil {
		return nil, errors.Join(i18n.Errorf("create a temporary file: %w", err), f.Close())
	}
	return &spool{f: f, w: bufio.NewWriterSize(f, 1<<20)}, nil
}

func (s *spool) add(kv *mvccpb.KeyValue, rank int) error {
	b, err := proto.Marshal(kv)
	if err != nil {
		return err
	}
	return s.addRecord(string(kv.Key), b, rank)
}

func (s *spool) addRecord(key string, record []byte, rank int) error {
	if _, err := s.w.Write(record); err != nil {
		return i18n.Errorf("write to a temporary file: %w", err)
	}
	s.records = append(s.records, spooled{key, s.size, len(record), rank})
	s.size += int64(len(record))
	return nil
}

// maxRecord is larger than any request that etcd accepts with a workable configuration.
const maxRecord = 512 << 20

// readFrom adds length-prefixed records from a stream.
func (s *spool) readFrom(r io.Reader) error {
	in := bufio.NewReaderSize(r, 1<<20)
	var record []byte
	for {
		size, err := binary.ReadUvarint(in)
		if errors.Is(err, io.EOF) && !errors.Is(err, io.ErrUnexpectedEOF) {
			return nil
		}
		if err == nil && size > maxRecord {
			err = i18n.Errorf("a record is too long")
		}
		if err != nil {
			return err
		}
		record = slices.Grow(record[:0], int(size))[:size]
		if _, err := io.ReadFull(in, record); err != nil {
			return err
		}
		var kv mvccpb.KeyValue
		if err := proto.Unmarshal(record, &kv); err != nil {
			return err
		}
		if err := s.addRecord(string(kv.Key), record, 0); err != nil {
			return err
		}
	}
}

// finish sorts the records and drops duplicates. Nothing may be added afterwards.
func (s *spool) finish() error {
	slices.SortStableFunc(s.records, func(a, b spooled) int {
		return cmp.Or(strings.Compare(a.key, b.key), cmp.Compare(a.rank, b.rank))
	})
	s.records = slices.CompactFunc(s.records, func(a, b spooled) bool { return a.key == b.key })
	if err := s.w.Flush(); err != nil {
		return i18n.Errorf("write to a temporary file: %w", err)
	}
	s.w = nil
	return nil
}

// recordsFrom returns the records whose key starts with prefix and is not less than from.
func (s *spool) recordsFrom(prefix, from string) []spooled {
	at := func(key string) int {
		i, _ := slices.BinarySearchFunc(s.records, key, func(r spooled, key string) int { return strings.Compare(r.key, key) })
		return i
	}
	first := at(max(prefix, from))
	rest := s.records[first:]
	end := slices.IndexFunc(rest, func(r spooled) bool { return !strings.HasPrefix(r.key, prefix) })
	if end >= 0 {
		rest = rest[:end]
	}
	return rest
}

// Keys behaves like datadir.Lookup.Keys.
func (s *spool) Keys(prefix, from string, visit func(key []byte) bool) {
	for _, r := range s.recordsFrom(prefix, from) {
		if !visit([]byte(r.key)) {
			return
		}
	}
}

// Each behaves like datadir.Lookup.Each.
func (s *spool) Each(ctx context.Context, prefix, from string, visit func(kv *mvccpb.KeyValue) error) error {
	var buf []byte
	var kv mvccpb.KeyValue
	for _, r := range s.recordsFrom(prefix, from) {
		if err := ctx.Err(); err != nil {
			return err
		}
		buf = slices.Grow(buf[:0], r.size)[:r.size]
		if _, err := s.f.ReadAt(buf, r.offset); err != nil {
			return i18n.Errorf("read from a temporary file: %w", err)
		}
		kv.Reset()
		if err := proto.Unmarshal(buf, &kv); err != nil {
			return i18n.Errorf("read from a temporary file: %w", err)
		}
		if err := visit(&kv); err != nil {
			return err
		}
	}
	return nil
}

// Close closes the file, which frees its space.
func (s *spool) Close() { _ = s.f.Close() }
