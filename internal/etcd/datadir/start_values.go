package datadir

import (
	"context"
	"encoding/json"
	"maps"
	"slices"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/version"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// startValue is a value that etcd parses at startup, and usually panics on if it is invalid
// (server/storage/schema: cindex.go, confstate.go, membership.go, schema.go;
// server/storage/mvcc/store.go). No checksum protects it in a member's db, so a snapshot of that
// member has the same damage and a valid SHA-256. Any of these values may be absent.
type startValue struct {
	bucket backend.Bucket
	key    []byte
	valid  func([]byte) bool
}

// startValues returns the values that a restore does not need from its source.
func startValues() []startValue {
	return append(versionValues(),
		startValue{schema.Meta, schema.MetaConsistentIndexKeyName, isNumber},
		startValue{schema.Meta, schema.MetaTermKeyName, isNumber},
		startValue{schema.Meta, schema.MetaConfStateName, isConfState},
		startValue{schema.Meta, schema.ScheduledCompactKeyName, isCompactMark},
		startValue{schema.Meta, schema.FinishedCompactKeyName, isCompactMark},
		startValue{schema.Cluster, schema.ClusterDowngradeKeyName, isDowngrade})
}

func versionValues() []startValue {
	return []startValue{
		{schema.Cluster, schema.ClusterClusterVersionKeyName, isMinorFrom(semver.Version{Major: 3})},
		{schema.Meta, schema.MetaStorageVersionName, isMinorFrom(semver.Version{Major: 3, Minor: 5})},
	}
}

// damagedIn reports whether the value is present and is not one that etcd could have written.
func (s startValue) damagedIn(buckets map[string]smallBucket) bool {
	v, present := buckets[string(s.bucket.Name())][string(s.key)]
	return present && !s.valid(v)
}

func isNumber(b []byte) bool { return len(b) == 8 }

func isConfState(b []byte) bool { return json.Unmarshal(b, &raftpb.ConfState{}) == nil }

// isCompactMark reports whether b is a valid compaction revision. Unlike a record's, it may be 0.
func isCompactMark(b []byte) bool {
	return len(b) == 17 && b[8] == '_' && int64(bigEndian(b)) >= 0 && int64(bigEndian(b[9:])) >= 0
}

func isDowngrade(b []byte) bool {
	var d version.DowngradeInfo
	if json.Unmarshal(b, &d) != nil {
		return false
	}
	_, err := semver.NewVersion(d.TargetVersion)
	return !d.Enabled || err == nil
}

// isMinorFrom returns a validator for a version of at least oldest, with patch level 0 as etcd
// stores it. etcd 3.7.3 would consider a cluster version of 3.7.1 newer than itself.
func isMinorFrom(oldest semver.Version) func([]byte) bool {
	return func(b []byte) bool {
		v, err := semver.NewVersion(string(b))
		return err == nil && *v == semver.Version{Major: v.Major, Minor: v.Minor} && !v.LessThan(oldest)
	}
}

// startDefects returns the damage in the values that etcd parses at startup but a restore does not
// need.
func startDefects(buckets map[string]smallBucket) (list []*bolt.Defect) {
	addDefect := func(bucket, key, value []byte) {
		list = append(list, bolt.NewDefect(-1,
			"the value of %q in bucket %s is damaged (%.60q): etcd may crash at startup, but a restore by Salvor does not need it", key, bucket, value))
	}
	for _, s := range startValues() {
		if s.damagedIn(buckets) {
			addDefect(s.bucket.Name(), s.key, buckets[string(s.bucket.Name())][string(s.key)])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(buckets[string(schema.Members.Name())])) {
		if _, err := types.IDFromString(key); err != nil {
			addDefect(schema.Members.Name(), []byte("ID"), []byte(key))
		}
	}
	return list
}

// newerEtcdProblem returns an explanation if the db records a newer etcd version than Salvor supports, or
// else the zero Text. The file cannot show whether that version is real or a corrupted digit.
func newerEtcdProblem(buckets map[string]smallBucket) i18n.Text {
	newestSupported := Targets()[len(Targets())-1]
	for _, s := range versionValues() {
		v := buckets[string(s.bucket.Name())][string(s.key)]
		if s.valid(v) && semver.New(string(newestSupported)+".0").LessThan(*semver.New(string(v))) {
			return i18n.Textf("its %s is %s, but this version of Salvor supports etcd up to %s, which cannot start on it. "+
				"If a newer etcd wrote it, it may be intact: check it with a newer Salvor. "+
				"If you have never run a newer etcd, the value is damaged: restore with --target-version", s.key, v, newestSupported)
		}
	}
	return i18n.Text{}
}

// repairStartValues keeps damaged startup values out of a new db. It deletes a damaged version, which
// etcd determines again, and repairs the compaction marks. Every restore rewrites the other values.
func repairStartValues(buckets map[string]smallBucket) {
	for _, s := range versionValues() {
		if s.damagedIn(buckets) {
			delete(buckets[string(s.bucket.Name())], string(s.key))
		}
	}
	meta := buckets[string(schema.Meta.Name())]
	for _, key := range compactMarkKeys() {
		if v, present := meta[string(key)]; present && !isCompactMark(v) {
			meta[string(key)] = repairedMark(v)
		}
	}
}

// repairCompactMarks repairs the compaction marks in a private copy, before etcd's mvcc store reads
// them.
func repairCompactMarks(be backend.Backend) {
	tx := be.BatchTx()
	tx.LockOutsideApply()
	tx.UnsafeCreateBucket(schema.Meta)
	for _, key := range compactMarkKeys() {
		if _, v := tx.UnsafeRange(schema.Meta, key, nil, 0); len(v) == 1 && !isCompactMark(v[0]) {
			tx.UnsafePut(schema.Meta, key, repairedMark(v[0]))
		}
	}
	tx.Unlock()
	be.ForceCommit()
}

func compactMarkKeys() [][]byte {
	return [][]byte{schema.ScheduledCompactKeyName, schema.FinishedCompactKeyName}
}

// repairedMark returns a valid mark with the revision that dbFacts reads from the damaged mark b.
func repairedMark(b []byte) []byte { return revision{main: max(0, int64(bigEndian(b)))}.bytes() }

// checkStartValues is the part of L3 that checks the values that etcd parses at startup. It returns
// the damage, and an explanation if the db may be too new for this version of Salvor.
func (c *levelChecker) checkStartValues(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket) (defects []*bolt.Defect, newer i18n.Text, err error) {
	if c.opts.ForRestore {
		return nil, i18n.Text{}, nil
	}
	contents, err := readBuckets(ctx, dbFile, buckets, rewrittenBuckets())
	if err != nil {
		return nil, i18n.Text{}, err
	}
	return startDefects(contents), newerEtcdProblem(contents), nil
}
