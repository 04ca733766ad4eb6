package datadir

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"strconv"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/spill"
)

// keyState is the metadata in a key's latest record. version is 0 if the key does not exist.
type keyState struct {
	create, mod, version, lease int64
}

// keyStateSize is the size of a keyState on disk, in bytes.
const keyStateSize = 32

func putKeyState(b []byte, h keyState) {
	for i, n := range [...]int64{h.create, h.mod, h.version, h.lease} {
		binary.NativeEndian.PutUint64(b[8*i:], uint64(n))
	}
}

func getKeyState(b []byte) keyState {
	n := func(i int) int64 { return int64(binary.NativeEndian.Uint64(b[8*i:])) }
	return keyState{n(0), n(1), n(2), n(3)}
}

// recordChecker decodes every record in the key bucket and checks it against its revision. After
// the compaction revision, it also checks each record against the previous one of the same key.
type recordChecker struct {
	file              *bolt.File
	compacted         int64
	tracker           *spill.Tracker[keyState, recordEvent]
	liveKeys, records int64
	validateValue     func(key, value []byte) error
	defects           []*bolt.Defect
	// leaseKeys collects the live keys of the leases in checkOptions.trackedLeases.
	leaseKeys map[int64]map[spill.KeyID]bolt.Location
	// leases is the set of existing leases. orphans counts the live keys attached to other leases.
	leases  map[int64]bool
	orphans int
	// keys is the key index, if checkOptions.keepKeyIndex is set.
	keys *spill.Table[keyState]
	// currentKey is the key of the record being checked. If it is nil, the key is read from bucket again.
	currentKey []byte
	bucket     bolt.Bucket
}

// recordEvent is one record of a key: the state that it leads to, and its location.
type recordEvent struct {
	keyState
	at bolt.Location
	// deleted marks a tombstone. invalid means that the record was already reported as invalid on
	// its own. restored marks an event that only restores a spilled state.
	deleted, invalid, restored bool
}

func newRecordChecker(dbFile *bolt.File, compacted int64, opts checkOptions) *recordChecker {
	h := &recordChecker{file: dbFile, compacted: compacted, validateValue: opts.validateValue, leases: map[int64]bool{}}
	h.tracker = spill.NewTracker(h, opts.spillDir, opts.maxSlots)
	if opts.trackedLeases != nil {
		h.leaseKeys = map[int64]map[spill.KeyID]bolt.Location{}
		for id := range opts.trackedLeases {
			h.leaseKeys[id] = map[spill.KeyID]bolt.Location{}
		}
	}
	return h
}

// visitor returns a visitor for the key bucket that checks each record and then calls next, if not nil.
func (h *recordChecker) visitor(next bolt.Visitor) bolt.Visitor {
	if next == nil {
		return h.visit
	}
	return func(at bolt.Location, key, value []byte) error {
		if err := h.visit(at, key, value); err != nil {
			return err
		}
		return next(at, key, value)
	}
}

// visit checks a record. A defect is recorded and does not stop the walk.
func (h *recordChecker) visit(at bolt.Location, key, value []byte) error {
	return h.collectDefect(h.checkRecord(at, key, value))
}

// collectDefect records err and returns nil if err is a defect. It returns other errors unchanged.
func (h *recordChecker) collectDefect(err error) error {
	var d *bolt.Defect
	if errors.As(err, &d) {
		if len(h.defects) < bolt.MaxDefects {
			h.defects = append(h.defects, d)
		}
		return nil
	}
	return err
}

// addLease is the visitor for the lease bucket.
func (h *recordChecker) addLease(_ bolt.Location, key, _ []byte) error {
	if id, ok := leaseID(key); ok {
		h.leases[id] = true
	}
	return nil
}

// checkRecord decodes and validates one record, and passes it to the tracker, which calls Step.
func (h *recordChecker) checkRecord(at bolt.Location, key, value []byte) error {
	r, err := parseRevision(key)
	if err != nil {
		return bolt.NewDefect(h.file.Offset(at), "page %d: %v", at.Page, err)
	}
	h.records++
	kv, err := parseRecord(value)
	if err != nil {
		return bolt.NewDefect(h.file.Offset(at), "page %d: the record of revision %d cannot be decoded: %v", at.Page, r.main, err)
	}
	if len(value) == 0 && !r.tombstone {
		return nil // left by etcdutl's revision bump
	}
	invalid := validateRecord(kv, r)
	h.currentKey = kv.key
	err = h.tracker.Add(kv.key, recordEvent{keyState{kv.create, r.main, kv.version, kv.lease}, at, r.tombstone, invalid != nil, false})
	if h.currentKey = nil; err != nil {
		return err
	}
	if invalid == nil && h.validateValue != nil && !r.tombstone {
		invalid = h.validateValue(kv.key, kv.value)
	}
	if invalid != nil {
		return bolt.NewDefect(h.file.Offset(at), "page %d: revision %d: %v", at.Page, r.main, invalid)
	}
	return nil
}

// The following methods implement spill.Rules.

// Step makes e the latest record of its key, and checks it against the previous one.
func (h *recordChecker) Step(id spill.KeyID, now *keyState, e recordEvent) error {
	if e.restored {
		*now = e.keyState
		return nil
	}
	before := *now
	if before.version != 0 {
		h.liveKeys--
	}
	*now = keyState{}
	if !e.deleted {
		*now = e.keyState
		if now.version == 0 {
			now.version = -1 // the key exists even if its record wrongly has version 0
		}
		h.liveKeys++
	}
	if h.leaseKeys != nil {
		h.moveLease(id, before.lease, now.lease, e.at)
	}
	if e.invalid || e.mod <= h.compacted {
		return nil
	}
	if problem := checkSequence(e, before); !problem.IsZero() {
		return bolt.NewDefect(h.file.Offset(e.at), "page %d: revision %d: %s %s", e.at.Page, e.mod, h.nameOf(e.at), problem)
	}
	return nil
}

// moveLease records that a key moved from one lease to another. Lease 0 means no lease.
func (h *recordChecker) moveLease(id spill.KeyID, from, to int64, at bolt.Location) {
	if keys := h.leaseKeys[from]; from != to && keys != nil {
		delete(keys, id)
	}
	if keys := h.leaseKeys[to]; keys != nil {
		keys[id] = at
	}
}

// checkSequence checks a record after the compaction revision against the key's previous state,
// which compaction preserves: versions increase by one, and only an existing key can be deleted. It
// returns the problem, worded to follow the key's name, or the zero Text.
func checkSequence(e recordEvent, before keyState) i18n.Text {
	exists := before.version != 0
	switch {
	case e.deleted && !exists:
		return i18n.Textf("is deleted but did not exist")
	case e.deleted:
		return i18n.Text{}
	case exists && (e.version != before.version+1 || e.create != before.create):
		return i18n.Textf("has version %d (created at revision %d) after version %d (created at revision %d)",
			e.version, e.create, before.version, before.create)
	case !exists && (e.version != 1 || e.create != e.mod):
		return i18n.Textf("has version %d, but its earlier versions are missing", e.version)
	}
	return i18n.Text{}
}

// nameOf returns the quoted key of the record at the given location.
func (h *recordChecker) nameOf(at bolt.Location) i18n.Text {
	name := h.currentKey
	if name == nil {
		_, value, err := h.file.At(h.bucket, at)
		rec, parseErr := parseRecord(value)
		if err != nil || parseErr != nil {
			return i18n.Textf("an unreadable key")
		}
		name = rec.key
	}
	return i18n.Verbatim(strconv.Quote(string(bytes.ToValidUTF8(name, nil))))
}

func (h *recordChecker) Restored(v keyState) recordEvent {
	return recordEvent{keyState: v, restored: true}
}

func (h *recordChecker) Pack(b []byte, e recordEvent) []byte {
	b = append(b, packFlags(e.deleted, e.invalid, e.restored))
	for _, n := range [...]uint64{uint64(e.create), uint64(e.mod), uint64(e.version), uint64(e.lease), e.at.Page, uint64(e.at.Index)} {
		b = binary.AppendUvarint(b, n)
	}
	return b
}

func (h *recordChecker) Unpack(b []byte) (recordEvent, bool) {
	u := unpacker{b: b}
	var e recordEvent
	u.flags(&e.deleted, &e.invalid, &e.restored)
	for _, n := range [...]*int64{&e.create, &e.mod, &e.version, &e.lease} {
		*n = int64(u.number())
	}
	e.at = bolt.Location{Page: u.number(), Index: int(u.number())}
	return e, u.done()
}

// finish checks the spilled records, counts the keys whose lease does not exist, and builds the key
// index if opts.keepKeyIndex is set. It reads pages again only to name the key in a defect.
func (h *recordChecker) finish(ctx context.Context, keys bolt.Bucket, opts checkOptions) (err error) {
	h.bucket = keys
	var index *spill.Codec[keyState]
	if opts.keepKeyIndex {
		index = &spill.Codec[keyState]{Size: keyStateSize, Put: putKeyState, Get: getKeyState}
	}
	h.keys, err = h.tracker.Finish(ctx, h.collectDefect, func(v keyState) {
		if v.version != 0 && v.lease != 0 && !h.leases[v.lease] {
			h.orphans++
		}
	}, index)
	h.tracker = nil
	return err
}

// close releases the key index. h is nil if the db's records were not checked.
func (h *recordChecker) close() {
	if h != nil {
		h.keys.Close()
		h.keys = nil
	}
}
