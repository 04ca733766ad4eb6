package datadir

import (
	"encoding/binary"
	"encoding/json"
	"slices"

	"github.com/coreos/go-semver/semver"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

// Target is the etcd minor version that a data dir is written for. The zero value keeps the versions
// recorded in the source, as etcdutl does.
type Target string

// The targets.
const (
	TargetAsIs Target = ""
	Target34   Target = "3.4"
	Target35   Target = "3.5"
	Target36   Target = "3.6"
	Target37   Target = "3.7"
)

// Targets returns the supported targets, oldest first.
func Targets() []Target { return []Target{Target34, Target35, Target36, Target37} }

// TargetOf returns the target for an etcd version such as "3.5.21" or "3.5". It returns TargetAsIs
// if the version is empty or unsupported.
func TargetOf(version string) Target {
	if t := Target(cluster.Minor(version)); slices.Contains(Targets(), t) {
		return t
	}
	return TargetAsIs
}

func (t Target) check() error {
	if t != TargetAsIs && !slices.Contains(Targets(), t) {
		return i18n.Errorf("unsupported target version %s: use one of %v", t, Targets())
	}
	return nil
}

// smallBucket is the contents of a bucket that fits in memory.
type smallBucket map[string][]byte

// rewrittenBuckets returns the names of the buckets that a restore rewrites. All others, such as
// leases, users and roles, are copied unchanged.
func rewrittenBuckets() [][]byte {
	return [][]byte{schema.Meta.Name(), schema.Cluster.Name(), schema.Members.Name(), schema.MembersRemoved.Name(), schema.Alarm.Name()}
}

// clusterReset describes how a restore changes the rewritten buckets.
type clusterReset struct {
	group  *membership.RaftCluster
	target Target
	// scheduled and finished are the new compaction revisions. 0 keeps the source's value.
	scheduled, finished int64
}

// apply edits the buckets in place. It replaces the members, resets the applied index to a new WAL
// with one entry per member, and removes alarms and any pending downgrade. etcdutl leaves the
// alarms, the downgrade and the ConfState unchanged (etcdutl/snapshot/v3_snapshot.go).
func (r clusterReset) apply(buckets map[string]smallBucket) error {
	repairStartValues(buckets)
	meta, versions := buckets[string(schema.Meta.Name())], buckets[string(schema.Cluster.Name())]
	clear(buckets[string(schema.Members.Name())])
	clear(buckets[string(schema.MembersRemoved.Name())])
	clear(buckets[string(schema.Alarm.Name())])
	voters := &raftpb.ConfState{}
	for _, id := range r.group.MemberIDs() {
		voters.Voters = append(voters.Voters, uint64(id))
		m, err := json.Marshal(r.group.Member(id))
		if err != nil {
			return err
		}
		buckets[string(schema.Members.Name())][string(schema.BackendMemberKey(id))] = m
	}
	conf, err := json.Marshal(voters)
	if err != nil {
		return err
	}
	number := func(n uint64) []byte { return binary.BigEndian.AppendUint64(nil, n) }
	meta[string(schema.MetaConsistentIndexKeyName)] = number(uint64(len(voters.Voters)))
	meta[string(schema.MetaTermKeyName)] = number(wal.FirstTerm)
	meta[string(schema.MetaConfStateName)] = conf
	if r.scheduled > 0 {
		meta[string(schema.ScheduledCompactKeyName)] = revision{main: r.scheduled}.bytes()
	}
	if r.finished > 0 {
		meta[string(schema.FinishedCompactKeyName)] = revision{main: r.finished}.bytes()
	}
	delete(versions, string(schema.ClusterDowngradeKeyName))
	return r.setVersions(meta, versions)
}

// setVersions writes what the target version expects: the cluster version, which prevents older
// servers from starting, and from etcd 3.6 on the storage version. The db's term and ConfState were
// added in 3.5.
func (r clusterReset) setVersions(meta, versions smallBucket) error {
	if r.target == TargetAsIs {
		return nil
	}
	v, err := semver.NewVersion(string(r.target) + ".0")
	if err != nil {
		return err
	}
	versions[string(schema.ClusterClusterVersionKeyName)] = []byte(v.String())
	delete(meta, string(schema.MetaStorageVersionName))
	switch r.target {
	case Target34:
		delete(meta, string(schema.MetaTermKeyName))
		delete(meta, string(schema.MetaConfStateName))
	case Target36, Target37:
		meta[string(schema.MetaStorageVersionName)] = []byte(v.String())
	}
	return nil
}
