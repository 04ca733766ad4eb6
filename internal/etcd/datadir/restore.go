package datadir

import (
	"context"
	"path/filepath"
	"strings"

	"go.etcd.io/etcd/client/pkg/v3/types"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// RestoreOptions configures [Restore]. The names follow the flags of `etcdutl snapshot restore`.
type RestoreOptions struct {
	// Source is a snapshot file, or the db of a stopped member.
	Source string `json:"source"`
	// SkipHashCheck accepts a source without a SHA-256 trailer, such as a db copied from a data dir.
	// If there is a trailer, it is not verified.
	SkipHashCheck bool `json:"skipHashCheck,omitempty"`
	// Members lists the data dirs to write, for some or all members of the cluster. They all get the
	// same db, which is built only once.
	Members []RestoreMember `json:"members"`
	// InitialCluster lists all members of the new cluster, as name=URL,name=URL.
	InitialCluster string `json:"initialCluster"`
	// Token must be unique for each restore. Reusing one reproduces the old cluster's IDs, which
	// would let an old member join and corrupt the new cluster.
	Token string `json:"token"`
	// BumpRevision is added to the latest revision, and MarkCompacted marks all earlier revisions as
	// compacted, which forces existing watchers to list again. They must be set together.
	BumpRevision  int64 `json:"bumpRevision,omitempty"`
	MarkCompacted bool  `json:"markCompacted,omitempty"`
	// KubernetesBump takes the place of BumpRevision, and implies MarkCompacted, if the source has
	// Kubernetes objects.
	KubernetesBump int64 `json:"kubernetesBump,omitempty"`
	// KubernetesFloor repeats KubernetesBump until the revision has as many whole bumps as this one. The
	// remainder still shows how many writes the source had. An interrupted restore is finished with its own.
	KubernetesFloor int64 `json:"-"`
	// KubernetesAbove is the first revision of an earlier restore. A restore with KubernetesBump fails unless it
	// has more whole bumps.
	KubernetesAbove int64 `json:"-"`

	// Compact writes only the live keys, as a finished compaction at the latest revision (after the
	// bump) would leave them, so etcd has nothing to compact at startup. Otherwise all revisions are
	// kept.
	Compact bool `json:"compact,omitempty"`
	// Target is the etcd minor version to write for.
	Target Target `json:"target,omitempty"`
}

// RestoreMember describes a data dir to write. Dir must be absent or empty. WALDir defaults to
// Dir/member/wal, and PeerURLs to the member's URLs in InitialCluster.
type RestoreMember struct {
	Name     string   `json:"name"`
	Dir      string   `json:"dir"`
	WALDir   string   `json:"walDir,omitempty"`
	PeerURLs []string `json:"peerURLs,omitempty"`
}

// Restored is the result of a restore.
type Restored struct {
	// ClusterID is the ID of the new cluster.
	ClusterID cluster.ID       `json:"clusterID"`
	Members   []RestoredMember `json:"members"`
	// Revision and CompactRevision are what etcd will report after it starts. Keys is the number of
	// live keys, and Records the number of stored revisions.
	Revision        int64 `json:"revision"`
	CompactRevision int64 `json:"compactRevision"`
	Keys            int64 `json:"keys"`
	Records         int64 `json:"records"`
	// Bytes is the size of each member's db.
	Bytes int64 `json:"bytes"`
	// SameIDs lists the new member IDs that the source's cluster also had, because the token and the
	// peer URLs are the same. If such an old member comes back, it can join and corrupt the new cluster.
	SameIDs []cluster.ID `json:"sameIDs,omitempty"`
	// SourceSHA256 is the checksum of the whole source file. It is absent if it was not computed.
	SourceSHA256 string `json:"sourceSHA256,omitempty"`
}

// RestoredMember describes a restored data dir.
type RestoredMember struct {
	Name     string     `json:"name"`
	Dir      string     `json:"dir"`
	MemberID cluster.ID `json:"memberID"`
	// DirBytes is the raw path. It is set only if the path is not valid UTF-8.
	DirBytes []byte `json:"dirBytes,omitempty"`
}

// AllMembers returns a RestoreMember for each member of initialCluster, with dir/NAME as its data dir.
func AllMembers(dir, initialCluster string) ([]RestoreMember, error) {
	urls, err := types.NewURLsMap(initialCluster)
	if err != nil {
		return nil, i18n.Errorf("parse initial cluster %q: %w", initialCluster, err)
	}
	var list []RestoreMember
	for _, part := range strings.Split(initialCluster, ",") {
		name, _, _ := strings.Cut(strings.TrimSpace(part), "=")
		if urls[name] == nil {
			continue // already added with an earlier URL
		}
		if name == "" || name == "." || name == ".." || strings.ContainsAny(name, "/\x00") {
			return nil, i18n.Errorf("parse initial cluster %q: member name %q is not a valid directory name", initialCluster, name)
		}
		list = append(list, RestoreMember{Name: name, Dir: filepath.Join(dir, name), PeerURLs: urls[name].StringSlice()})
		delete(urls, name)
	}
	return list, nil
}

// Restore writes new data dirs from a snapshot, in one pass over the source, which it does not
// modify. Each data dir is staged next to its target, synced and renamed. After an interruption,
// each target is either absent or complete, and repeating the same call finishes the work. progress
// counts bytes. The files are owned by the calling user.
//
// Leases, users and roles are restored. Alarms, the old members and any pending downgrade are dropped.
// The whole structure of the source is verified along the way. Restore fails on damage, on a wrong
// trailer, or if there is not enough free space.
//
// Apart from the above, it differs from etcdutl (etcdutl/snapshot/v3_snapshot.go) in one way: a
// compacting restore leaves no record with an empty key. etcd then takes its revision from the
// finished compaction (server/storage/mvcc/kvstore.go, restore).
func Restore(ctx context.Context, o RestoreOptions, progress func(done, total int64)) (Restored, error) {
	return runOperation(i18n.Textf("restore %s", o.Source), progress, func(progress func(done, total int64)) (Restored, error) {
		w, err := newRestorer(o)
		if err != nil {
			return Restored{}, err
		}
		return w.restore(ctx, progress)
	})
}

func (o RestoreOptions) check() error {
	if (o.BumpRevision > 0) != o.MarkCompacted || o.BumpRevision < 0 {
		return i18n.Errorf("a positive revision bump and marking as compacted must be used together")
	}
	if o.BumpRevision > 1<<62 {
		return i18n.Errorf("revision bump %d is too high", o.BumpRevision)
	}
	if len(o.Members) == 0 {
		return i18n.Errorf("no data dir specified")
	}
	dirs := map[string]bool{}
	for _, m := range o.Members {
		for _, d := range []string{m.Dir, m.WALDir} {
			if d != "" && dirs[filepath.Clean(d)] {
				return i18n.Errorf("directory %s is specified twice", d)
			}
			dirs[filepath.Clean(d)] = true
		}
		if m.Dir == "" {
			return i18n.Errorf("member %q has no data dir", m.Name)
		}
		if _, inside := relativeInside(m.WALDir, m.Dir); inside && m.WALDir != "" {
			return i18n.Errorf("data dir %s is inside %s, which must contain only its WAL: choose another directory", m.Dir, m.WALDir)
		}
	}
	return o.Target.check()
}
