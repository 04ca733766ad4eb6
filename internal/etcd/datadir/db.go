package datadir

import (
	"cmp"
	"context"
	"encoding/binary"
	"encoding/json"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/client/pkg/v3/types"
	"go.etcd.io/etcd/server/v3/etcdserver/api/membership"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"go.etcd.io/raft/v3/raftpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// dbFacts reads the small buckets of a db and the end of the key bucket. That takes a few dozen
// pages regardless of the db's size. It does not set InUse.
func dbFacts(ctx context.Context, dbFile *bolt.File) (cluster.DB, error) {
	db := cluster.DB{Size: dbFile.Size, PageSize: dbFile.Meta.PageSize}
	buckets, err := dbFile.Buckets(ctx)
	if err != nil {
		return db, err
	}
	for _, read := range []func(context.Context, *bolt.File, map[string]bolt.Bucket, *cluster.DB) error{
		readMetaBucket, readMembers, readRoles, readAlarms, readRevision, readRootUsers,
	} {
		if err := read(ctx, dbFile, buckets, &db); err != nil {
			return db, err
		}
	}
	return db, nil
}

// readBucket reads a small bucket into memory. A missing bucket is treated as empty.
func readBucket(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, name []byte) (map[string][]byte, error) {
	b, ok := buckets[string(name)]
	if !ok {
		return map[string][]byte{}, nil
	}
	return dbFile.ReadAll(ctx, b)
}

// readMetaBucket sets db's applied index, compaction revision, versions and auth flag.
func readMetaBucket(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, db *cluster.DB) error {
	meta, err := readBucket(ctx, dbFile, buckets, schema.Meta.Name())
	if err != nil {
		return err
	}
	db.ConsistentIndex = bigEndian(meta[string(schema.MetaConsistentIndexKeyName)])
	db.Term = bigEndian(meta[string(schema.MetaTermKeyName)])
	db.StorageVersion = string(meta[string(schema.MetaStorageVersionName)])
	db.CompactRevision = max(0,
		int64(bigEndian(meta[string(schema.FinishedCompactKeyName)])),
		int64(bigEndian(meta[string(schema.ScheduledCompactKeyName)])))
	group, err := readBucket(ctx, dbFile, buckets, schema.Cluster.Name())
	if err != nil {
		return err
	}
	db.ClusterVersion = string(group[string(schema.ClusterClusterVersionKeyName)])
	auth, err := readBucket(ctx, dbFile, buckets, schema.Auth.Name())
	if err != nil {
		return err
	}
	enabled := auth[string(schema.AuthEnabledKeyName)]
	db.AuthEnabled = len(enabled) == 1 && enabled[0] == 1
	return nil
}

// readRootUsers lists the users with the root role (server/storage/schema/auth_users.go). No other
// fact depends on them, so read errors are left for the page check to report.
func readRootUsers(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, db *cluster.DB) error {
	if !db.AuthEnabled {
		return nil
	}
	users, _ := readBucket(ctx, dbFile, buckets, schema.AuthUsers.Name())
	for name, value := range users {
		var u authpb.User
		if proto.Unmarshal(value, &u) == nil && slices.Contains(u.Roles, "root") {
			db.RootUsers = append(db.RootUsers, name)
		}
	}
	slices.Sort(db.RootUsers)
	return nil
}

// bigEndian decodes the first 8 bytes of b. It returns 0 if b is shorter.
func bigEndian(b []byte) uint64 {
	if len(b) < 8 {
		return 0
	}
	return binary.BigEndian.Uint64(b)
}

func readMembers(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, db *cluster.DB) error {
	members, err := readBucket(ctx, dbFile, buckets, schema.Members.Name())
	if err != nil {
		return err
	}
	for key, value := range members {
		var m membership.Member
		if err := json.Unmarshal(value, &m); err != nil {
			return bolt.NewDefect(-1, "member %q cannot be read: %v", key, err)
		}
		db.Members = append(db.Members, cluster.MemberEntry{
			ID: cluster.ID(m.ID), Name: m.Name, PeerURLs: m.PeerURLs, ClientURLs: m.ClientURLs, Learner: m.IsLearner,
		})
	}
	slices.SortFunc(db.Members, func(a, b cluster.MemberEntry) int { return cmp.Compare(a.ID, b.ID) })
	db.NamesUnknown = mayHaveStaleMembers(*db) && slices.ContainsFunc(db.Members, func(e cluster.MemberEntry) bool { return e.Name == "" })
	removed, err := readBucket(ctx, dbFile, buckets, schema.MembersRemoved.Name())
	if err != nil {
		return err
	}
	for key := range removed {
		id, err := types.IDFromString(key)
		if err != nil {
			return bolt.NewDefect(-1, "invalid ID %q in the list of removed members", key)
		}
		db.RemovedMembers = append(db.RemovedMembers, cluster.ID(id))
	}
	slices.Sort(db.RemovedMembers)
	return nil
}

// mayHaveStaleMembers reports whether a db may be from etcd 3.5.1 to 3.5.19, which never update a
// member's record (etcd-io/etcd#19557). The cluster version does not include the patch release.
func mayHaveStaleMembers(db cluster.DB) bool { return db.ClusterVersion == "3.5.0" }

// readRoles corrects the members' roles from raft's ConfState, which decides who votes. A stale record
// stays that of a learner after a promotion. etcd 3.4 stores no ConfState, and etcdutl's restore keeps the old members'.
func readRoles(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, db *cluster.DB) error {
	meta, err := readBucket(ctx, dbFile, buckets, schema.Meta.Name())
	var conf raftpb.ConfState
	if json.Unmarshal(meta[string(schema.MetaConfStateName)], &conf) == nil {
		for i, m := range db.Members {
			db.Members[i].Learner = m.Learner && !slices.Contains(conf.Voters, uint64(m.ID))
		}
	}
	return err
}

func readAlarms(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, db *cluster.DB) error {
	return eachInBucket(ctx, dbFile, buckets, schema.Alarm.Name(), func(at bolt.Location, key, _ []byte) error {
		var m etcdserverpb.AlarmMember
		if err := proto.Unmarshal(key, &m); err != nil {
			return bolt.NewDefect(dbFile.Offset(at), "an alarm cannot be decoded: %v", err)
		}
		db.Alarms = append(db.Alarms, cluster.Alarm{MemberID: cluster.ID(m.MemberID), Type: m.Alarm.String()})
		return nil
	})
}

// readRevision computes the current revision as etcd does at startup (server/storage/mvcc/kvstore.go,
// restore): the greater of the last record's revision and the compaction revision, and at least 1.
func readRevision(_ context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, db *cluster.DB) error {
	db.Revision = max(1, db.CompactRevision)
	b, ok := buckets[string(schema.Key.Name())]
	if !ok {
		return nil
	}
	key, err := dbFile.LastKey(b)
	if err != nil || key == nil {
		return err
	}
	r, err := parseRevision(key)
	if err != nil {
		return bolt.NewDefect(-1, "%v", err)
	}
	db.Revision = max(db.Revision, r.main)
	return nil
}

// revision is the key of a record in the key bucket.
type revision struct {
	main, sub int64
	tombstone bool
}

// parseRevision parses the 17- or 18-byte key of a record. It returns an error where etcd's parser
// would panic (server/storage/mvcc/revision.go, BytesToBucketKey).
func parseRevision(b []byte) (revision, error) {
	if (len(b) != 17 && len(b) != 18) || b[8] != '_' || (len(b) == 18 && b[17] != 't') {
		return revision{}, i18n.Errorf("invalid revision %x", b)
	}
	r := revision{int64(binary.BigEndian.Uint64(b)), int64(binary.BigEndian.Uint64(b[9:])), len(b) == 18}
	if r.main < 1 || r.sub < 0 {
		return revision{}, i18n.Errorf("invalid revision %x", b)
	}
	return r, nil
}

// stableDBFacts is like dbFacts, but retries if a running etcd commits during the read.
func stableDBFacts(ctx context.Context, dbFile *bolt.File) (cluster.DB, error) {
	var db cluster.DB
	var err error
	for range 20 {
		db, err = dbFacts(ctx, dbFile)
		if dbFile.Consistent() || ctx.Err() != nil {
			return db, err
		}
		if err := dbFile.Reload(); err != nil {
			return db, err
		}
	}
	return db, i18n.Errorf("etcd is committing too fast for a consistent read of its db")
}

// eachInBucket visits the elements of the named bucket. A missing bucket is treated as empty.
func eachInBucket(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, name []byte, visit bolt.Visitor) error {
	b, ok := buckets[string(name)]
	if !ok {
		return nil
	}
	return dbFile.Each(ctx, b, visit)
}
