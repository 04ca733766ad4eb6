package datadir

import (
	"context"
	"errors"
	"slices"

	"go.etcd.io/etcd/api/v3/authpb"
	"go.etcd.io/etcd/server/v3/lease/leasepb"
	"go.etcd.io/etcd/server/v3/storage/schema"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// checkReferences validates the leases, and checks that the leases of keys and the roles of users
// exist.
func checkReferences(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket, checker *recordChecker) ([]*bolt.Defect, error) {
	var defects []*bolt.Defect
	dbFile.OnDefect = func(d *bolt.Defect) { defects = append(defects, d) }
	defer func() { dbFile.OnDefect = nil }()
	err := eachInBucket(ctx, dbFile, buckets, schema.Lease.Name(), func(at bolt.Location, key, value []byte) error {
		id, ok := leaseID(key)
		var l leasepb.Lease
		switch {
		case !ok:
			return bolt.NewDefect(dbFile.Offset(at), "invalid lease ID %x", key)
		case proto.Unmarshal(value, &l) != nil:
			return bolt.NewDefect(dbFile.Offset(at), "lease %x cannot be decoded", id)
		case l.GetID() != id || l.GetTTL() <= 0:
			return bolt.NewDefect(dbFile.Offset(at), "lease %x has a mismatched ID or an invalid TTL (ID %x, TTL %d s)", id, l.GetID(), l.GetTTL())
		}
		return nil
	})
	if err != nil {
		return defects, err
	}
	if checker.orphans > 0 {
		defects = append(defects, bolt.NewDefect(-1, "%d live {key is|keys are} attached to {a lease that does|leases that do} not exist, so {it|they} will never expire", checker.orphans))
	}
	more, err := checkAuth(ctx, dbFile, buckets)
	return append(defects, more...), err
}

// checkAuth validates users and roles, reading them as the auth store does
// (server/storage/schema/auth.go).
func checkAuth(ctx context.Context, dbFile *bolt.File, buckets map[string]bolt.Bucket) ([]*bolt.Defect, error) {
	var defects []*bolt.Defect
	roles, users := map[string]bool{}, map[string]*authpb.User{}
	err := eachInBucket(ctx, dbFile, buckets, schema.AuthRoles.Name(), func(at bolt.Location, key, value []byte) error {
		var r authpb.Role
		if proto.Unmarshal(value, &r) != nil || string(r.GetName()) != string(key) {
			return bolt.NewDefect(dbFile.Offset(at), "role %q cannot be decoded", key)
		}
		roles[string(key)] = true
		return nil
	})
	err = errors.Join(err, eachInBucket(ctx, dbFile, buckets, schema.AuthUsers.Name(), func(at bolt.Location, key, value []byte) error {
		u := &authpb.User{}
		if proto.Unmarshal(value, u) != nil || string(u.GetName()) != string(key) {
			return bolt.NewDefect(dbFile.Offset(at), "user %q cannot be decoded", key)
		}
		users[string(key)] = u
		return nil
	}))
	if err != nil {
		return nil, err
	}
	for name, u := range users {
		for _, r := range u.GetRoles() {
			if !roles[r] && r != "root" { // etcd allows granting "root" without creating the role
				defects = append(defects, bolt.NewDefect(-1, "user %q has role %q, which does not exist", name, r))
			}
		}
	}
	flags, err := readBucket(ctx, dbFile, buckets, schema.Auth.Name())
	if v, ok := flags[string(schema.AuthRevisionKeyName)]; ok && !isNumber(v) {
		defects = append(defects, bolt.NewDefect(-1, "the auth revision is damaged: etcd may crash at startup"))
	}
	if enabled := flags[string(schema.AuthEnabledKeyName)]; len(enabled) == 1 && enabled[0] == 1 {
		if root := users["root"]; root == nil || !slices.Contains(root.GetRoles(), "root") {
			defects = append(defects, bolt.NewDefect(-1, "auth is enabled, but there is no root user with the root role, so the cluster cannot be administered"))
		}
	}
	return defects, err
}
