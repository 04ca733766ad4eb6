package datadir

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"slices"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/version"
	"go.etcd.io/etcd/server/v3/storage/backend"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
)

// startValue is a value that etcd parses when it starts, mostly with a panic for an
// answer (server/storage/schema: cindex.go, confstate.go, membership.go, schema.go;
// server/storage/mvcc/store.go). No digest protects it in a member's db, so a snapshot
// of that member has the same damage under a sha256 that fits. Each may be absent.
type startValue struct {
	bucket backend.Bucket
	key    []byte
	sound  func([]byte) bool
}

// startValues are those that a restore can do without.
func startValues() []startValue {
	return append(versionValues(),
		startValue{schema.Meta, schema.MetaConsistentIndexKeyName, isNumber},
		startValue{schema.Meta, schema.MetaTermKeyName, isNumber},
		startValue{schema.Meta, schema.MetaConfStateName, isConfState},
		startValue{schema.Meta, schema.ScheduledCompactKeyName, isMark},
		startValue{schema.Meta, schema.FinishedCompactKeyName, isMark},
		startValue{schema.Cluster, schema.ClusterDowngradeKeyName, isDowngrade})
}

func versionValues() []startValue {
	return []startValue{
		{schema.Cluster, schema.ClusterClusterVersionKeyName, isMinorFrom(semver.Version{Major: 3})},
		{schema.Meta, schema.MetaStorageVersionName, isMinorFrom(semver.Version{Major: 3, Minor: 5})},
	}
}

// damagedIn tells that the value is there, and is none that an etcd writes.
func (s startValue) damagedIn(own map[string]smallBucket) bool {
	v, there := own[string(s.bucket.Name())][string(s.key)]
	return there && !s.sound(v)
}

func isNumber(b []byte) bool { return len(b) == 8 }

func isConfState(b []byte) bool { return json.Unmarshal(b, &raftpb.ConfState{}) == nil }

// isMark tells the revision of a compaction, which unlike a record's may be 0.
func isMark(b []byte) bool {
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

// isMinorFrom tells a version as etcd stores it, without a patch level: to etcd 3.7.3
// a cluster of 3.7.1 is newer than itself.
func isMinorFrom(oldest semver.Version) func([]byte) bool {
	return func(b []byte) bool {
		v, err := semver.NewVersion(string(b))
		return err == nil && *v == semver.Version{Major: v.Major, Minor: v.Minor} && !v.LessThan(oldest)
	}
}

// startDefects lists the damage in what etcd parses at its start and a restore does
// not need.
func startDefects(own map[string]smallBucket) (list []*defect) {
	note := func(bucket, key, value []byte) {
		list = append(list, &defect{-1, fmt.Sprintf(
			"the value %q in the bucket %s is damaged (%.60q): etcd may die on it at its start; a restore by Salvor does not need it", key, bucket, value)})
	}
	for _, s := range startValues() {
		if s.damagedIn(own) {
			note(s.bucket.Name(), s.key, own[string(s.bucket.Name())][string(s.key)])
		}
	}
	for _, key := range slices.Sorted(maps.Keys(own[string(schema.Members.Name())])) {
		if _, err := types.IDFromString(key); err != nil {
			note(schema.Members.Name(), []byte("ID"), []byte(key))
		}
	}
	return list
}

// newerEtcd says that a db names a version above all that are known here; empty when it
// does not. Nothing in the file tells a true one from a flipped digit.
func newerEtcd(own map[string]smallBucket) string {
	known := Targets()[len(Targets())-1]
	for _, s := range versionValues() {
		v := own[string(s.bucket.Name())][string(s.key)]
		if s.sound(v) && semver.New(string(known)+".0").LessThan(*semver.New(string(v))) {
			return fmt.Sprintf("its %s is %s, and this Salvor knows etcd up to %s, which does not start on it. "+
				"If a newer etcd wrote it, it may be whole: check it with a newer Salvor. "+
				"If you never ran one, that value is damaged: restore it with --target-version", s.key, v, known)
		}
	}
	return ""
}

// mendStartValues keeps such damage out of a new db. A version is left out: etcd finds
// it again. The others are written anew by every restore.
func mendStartValues(own map[string]smallBucket) {
	for _, s := range versionValues() {
		if s.damagedIn(own) {
			delete(own[string(s.bucket.Name())], string(s.key))
		}
	}
	meta := own[string(schema.Meta.Name())]
	for _, key := range markKeys() {
		if v, there := meta[string(key)]; there && !isMark(v) {
			meta[string(key)] = mendedMark(v)
		}
	}
}

// mendMarks does so for a private copy, before etcd's own store reads it.
func mendMarks(be backend.Backend) {
	tx := be.BatchTx()
	tx.LockOutsideApply()
	tx.UnsafeCreateBucket(schema.Meta)
	for _, key := range markKeys() {
		if _, v := tx.UnsafeRange(schema.Meta, key, nil, 0); len(v) == 1 && !isMark(v[0]) {
			tx.UnsafePut(schema.Meta, key, mendedMark(v[0]))
		}
	}
	tx.Unlock()
	be.ForceCommit()
}

func markKeys() [][]byte {
	return [][]byte{schema.ScheduledCompactKeyName, schema.FinishedCompactKeyName}
}

// mendedMark is the revision that the facts of a db take a damaged mark for.
func mendedMark(b []byte) []byte { return revision{main: max(0, int64(bigEndian(b)))}.bytes() }

// atStart judges for L3 what etcd parses at its start: the damage, and why the db may be
// beyond this Salvor.
func (c *ladder) atStart(ctx context.Context, p *pageFile, all map[string]bucket) (list []*defect, newer string, err error) {
	if c.o.ForRestore {
		return nil, "", nil
	}
	own, err := ownOf(ctx, p, all)
	if err != nil {
		return nil, "", err
	}
	return startDefects(own), newerEtcd(own), nil
}
