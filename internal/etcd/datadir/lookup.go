package datadir

import (
	"bytes"
	"context"
	"math"
	"sort"

	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Lookup finds what is live at one revision of a db by its key and reads the values
// when they are asked for. It keeps the keys in memory, with 16 bytes for each, and
// the file open, but not locked. It may be used by many goroutines at once.
type Lookup struct {
	path     string
	revision int64
	p        *pageFile
	bucket   bucket
	keys     keySorter
}

// OpenLookup reads a stopped member's db or a snapshot file once, for a revision
// between the last compaction and the newest; 0 is the newest. Any damage is an
// error, and so is ErrInUse. The lookup has to be closed; the file may lose its name
// before that.
func OpenLookup(ctx context.Context, dbPath string, atRevision int64) (*Lookup, error) {
	p, db, err := openStopped(ctx, dbPath)
	if err != nil {
		return nil, i18n.Errorf("read %s: %w", dbPath, err)
	}
	l := &Lookup{path: dbPath, revision: atRevision, p: p, keys: keySorter{limit: math.MaxInt}}
	if l.revision == 0 {
		l.revision = db.Revision
	}
	if l.revision < db.CompactRevision || l.revision > db.Revision {
		err = i18n.Errorf("it holds the revisions %d to %d, not %d", db.CompactRevision, db.Revision, l.revision)
	} else {
		err = l.find(ctx)
	}
	if err != nil {
		l.Close()
		return nil, i18n.Errorf("read %s: %w", dbPath, err)
	}
	p.unlock() // whoever looks may do so for hours, and an etcd that starts waits for the lock
	return l, nil
}

// find notes where the live records are, in the order of their keys.
func (l *Lookup) find(ctx context.Context) error {
	live, err := takeSurvey(ctx, l.p, l.revision, false, "")
	if err != nil {
		return err
	}
	l.bucket = live.all[string(schema.Key.Name())]
	err = live.eachLive(ctx, func(at place, _, value []byte) error {
		r, err := parseRecord(value)
		if err != nil {
			return err
		}
		if len(l.keys.arena)+len(r.key) > math.MaxUint32 {
			return i18n.Errorf("its keys are too many to be kept in memory")
		}
		return l.keys.add(r.key, at)
	})
	l.keys.sort()
	return err
}

// Close gives the file back.
func (l *Lookup) Close() {
	l.p.close()
	l.keys.close()
}

// Revision is the one whose records are found.
func (l *Lookup) Revision() int64 { return l.revision }

// Len is how many keys are live.
func (l *Lookup) Len() int { return len(l.keys.places) }

// Keys visits the live keys that begin with prefix and are not less than from, in
// their order, until visit says no. No value is read. A key is valid during the call.
func (l *Lookup) Keys(prefix, from string, visit func(key []byte) bool) {
	_ = l.each(prefix, from, func(p keyPlace) error {
		if !visit(l.keys.name(p)) {
			return errEnough
		}
		return nil
	})
}

var errEnough = i18n.Errorf("enough")

// looksEvery is after how many records it is looked whether the db was written to.
const looksEvery = 64

// Each visits the live records whose key begins with prefix and is not less than from,
// in the order of the keys. kv is valid during the call only. An error of visit ends it
// and is returned as it is. ErrCommits tells that an etcd was started on the file
// meanwhile and has written to it: then the last records may be torn.
func (l *Lookup) Each(ctx context.Context, prefix, from string, visit func(kv *mvccpb.KeyValue) error) error {
	r := pageFile{f: l.p.f, size: l.p.size, meta: l.p.meta}
	var kv mvccpb.KeyValue
	var stopped error
	seen := 0
	err := l.each(prefix, from, func(p keyPlace) error {
		if err := ctx.Err(); err != nil {
			return err
		}
		if seen++; seen%looksEvery == 0 && !l.p.unchanged() {
			return ErrCommits
		}
		_, value, err := r.at(l.bucket, place{uint64(p.page), int(p.index)})
		if err != nil {
			return err
		}
		kv.Reset()
		if err := proto.Unmarshal(value, &kv); err != nil {
			return err
		}
		if !bytes.Equal(kv.Key, l.keys.name(p)) {
			return i18n.Errorf("a record is not where it was")
		}
		stopped = visit(&kv)
		return stopped
	})
	switch {
	case ctx.Err() != nil:
		return err
	case seen > 0 && !l.p.unchanged():
		return i18n.Errorf("read %s: %w", l.path, ErrCommits)
	case err != nil && stopped == nil:
		return i18n.Errorf("read %s: %w", l.path, err)
	}
	return err
}

func (l *Lookup) each(prefix, from string, visit func(keyPlace) error) error {
	start := []byte(max(prefix, from))
	all := l.keys.places
	first := sort.Search(len(all), func(i int) bool { return bytes.Compare(l.keys.name(all[i]), start) >= 0 })
	for _, p := range all[first:] {
		if !bytes.HasPrefix(l.keys.name(p), []byte(prefix)) {
			return nil
		}
		if err := visit(p); err != nil {
			return err
		}
	}
	return nil
}
