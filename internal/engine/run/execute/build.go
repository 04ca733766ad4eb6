package execute

import (
	"bytes"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/observe/apiprobe"
	"github.com/salvor-project/salvor/internal/engine/run/internal/selinux"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/api"
)

type buildMember struct{ action.BuildMember }

// done looks for the cluster and member IDs that the new token produces: in the built directory or,
// once that has been renamed into place, in the member's data dir. If the built directory holds
// anything else, the state is Unsure.
func (a buildMember) done(ctx context.Context, env Env) (action.State, any, error) {
	m, err := env.localMember(a.Member)
	if err != nil {
		return action.Unsure, nil, err
	}
	want := Built{Dir: a.Dir}
	if want.ClusterID, want.MemberID, err = datadir.ComputeIDs(a.Name, a.InitialCluster, a.Token); err != nil {
		return action.Unsure, nil, err
	}
	dirs := []string{a.Dir}
	if a.OwnerFrom != "" {
		dirs = append(dirs, a.OwnerFrom)
	}
	foreign := false
	for i, dir := range dirs {
		isInPlace := i > 0 // dir is the member's data dir, not the directory of the build
		for _, wal := range slices.Compact([]string{a.WALDir, m.WALDir}) {
			if id, ok := datadir.PeekClusterID(dir, wal); isInPlace && ok && id != want.ClusterID {
				continue // the old data dir, which would take long to inspect
			}
			d, err := datadir.Inspect(ctx, dir, wal)
			if err != nil {
				return action.Unsure, nil, err
			}
			if d.ClusterID.OK && d.ClusterID.Value == want.ClusterID && d.MemberID.Value == want.MemberID && d.DB.OK {
				want.Dir, want.Revision = dir, d.DB.Value.Revision
				return a.doneWith(ctx, m, want, isInPlace)
			}
			hasData := d.State == cluster.DirData || d.State == cluster.DirForeign
			foreign = foreign || !isInPlace && hasData
		}
	}
	if foreign {
		return action.Unsure, unsuref("%s already exists with unexpected contents; inspect it and move it away", a.Dir), nil
	}
	return action.No, nil, nil
}

// doneWith returns the state of a build whose directory has the right IDs.
func (a buildMember) doneWith(ctx context.Context, m cluster.Member, found Built, isInPlace bool) (action.State, any, error) {
	if isInPlace || len(a.Edits) > 0 || a.Seed != nil || m.Embedded() { // the db's revision may be higher by now
		found.Revision = builtRevision(found, a.BuildMember)
	}
	if !isInPlace && !hasOwner(ctx, m, a.BuildMember) {
		return action.No, nil, nil
	}
	return action.Yes, found, nil
}

// builtRevision returns the revision that a member was built with, from the file that
// datadir.BuildMember writes next to the data dir. It returns 0 if there is no such file.
func builtRevision(want Built, a action.BuildMember) int64 {
	b, err := datadir.ReadBuilt(a.Dir)
	if err != nil || b.ClusterID != want.ClusterID || b.MemberID != want.MemberID {
		return 0
	}
	return b.Revision
}

// do relies on datadir.BuildMember to finish or repeat an interrupted build. Owner and mode are set
// last, so done checks the owner too.
func (a buildMember) do(ctx context.Context, env Env, progress Progress) (any, error) {
	m, err := env.localMember(a.Member)
	if err != nil {
		return nil, err
	}
	var edits []datadir.Edit
	for _, e := range a.Edits {
		edits = append(edits, datadir.Edit{Key: a.Prefix.Stored(e.Object.Key()), Value: api.StoredEdit(e).Apply})
	}
	b, err := a.write(ctx, datadir.Build{
		Image: a.Image, Dir: a.Dir, WALDir: a.WALDir, Name: a.Name, PeerURLs: a.PeerURLs,
		InitialCluster: a.InitialCluster, Token: a.Token, BumpRevision: a.Bump, MarkCompacted: a.Bump > 0,
		Target: datadir.TargetOf(a.Target), Edits: append(edits, a.registrationEdits(env.Config)...),
	}, progress.bytes)
	if err != nil {
		return nil, err
	}
	if err := setOwner(ctx, m, a.BuildMember); err != nil {
		return nil, i18n.Errorf("build %s: %w", a.Dir, err)
	}
	return Built{Dir: b.Dir, ClusterID: b.ClusterID, MemberID: b.MemberID, Revision: b.Revision, Replayed: b.Replayed}, nil
}

func (a buildMember) write(ctx context.Context, b datadir.Build, progress func(done, total int64)) (datadir.Built, error) {
	if a.Seed == nil {
		return datadir.BuildMember(ctx, b, progress)
	}
	return datadir.BuildSeed(ctx, datadir.Seed{Build: b, Files: a.Seed.Files, MoveImage: a.Seed.MoveImage, Summary: apiprobe.NewSummary()}, progress)
}

type owner struct {
	uid, gid int
	mode     fs.FileMode // 0 leaves the mode unchanged
	label    []byte      // the SELinux context; nil leaves it unchanged
}

// ownerOf returns the owner, mode and SELinux context of the member's existing directory. If that is
// lost, it returns the user that the member runs as.
func ownerOf(ctx context.Context, m cluster.Member, a action.BuildMember) (owner, bool) {
	for _, path := range []string{a.OwnerFrom, filepath.Join(m.DataDir, "member"), m.WALDir} {
		if path == "" {
			continue
		}
		info, err := os.Stat(path)
		if err != nil {
			continue
		}
		if st, ok := info.Sys().(*syscall.Stat_t); ok {
			return owner{int(st.Uid), int(st.Gid), info.Mode().Perm(), selinux.Label(path)}, true
		}
	}
	uid, gid, ok := node.User(ctx, m)
	return owner{uid: uid, gid: gid}, ok
}

func builtDirs(a action.BuildMember) []string {
	if a.WALDir != "" {
		return []string{a.Dir, a.WALDir}
	}
	return []string{a.Dir}
}

// hasOwner reports whether the built files have the right owner and SELinux context. It is always true
// without root, which alone can change them.
func hasOwner(ctx context.Context, m cluster.Member, a action.BuildMember) bool {
	o, ok := ownerOf(ctx, m, a)
	if !ok || os.Geteuid() != 0 {
		return true
	}
	same := true
	for _, dir := range builtDirs(a) {
		err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err != nil {
				return err
			}
			info, err := e.Info()
			if err != nil {
				return err
			}
			st, ok := info.Sys().(*syscall.Stat_t)
			same = same && ok && int(st.Uid) == o.uid && int(st.Gid) == o.gid && (o.label == nil || bytes.Equal(selinux.Label(path), o.label))
			return nil
		})
		same = same && err == nil
	}
	return same
}

// setOwner applies the owner, mode and SELinux context from ownerOf to the built directories.
func setOwner(ctx context.Context, m cluster.Member, a action.BuildMember) error {
	o, ok := ownerOf(ctx, m, a)
	if !ok {
		return nil
	}
	for _, dir := range builtDirs(a) {
		if os.Geteuid() == 0 {
			if err := chown(dir, o); err != nil {
				return err
			}
		}
		if o.mode != 0 {
			if err := os.Chmod(dir, o.mode); err != nil {
				return i18n.Errorf("set mode: %w", err)
			}
		}
	}
	return nil
}

func chown(dir string, o owner) error {
	err := filepath.WalkDir(dir, func(path string, _ fs.DirEntry, err error) error {
		return errors.Join(err, os.Lchown(path, o.uid, o.gid), selinux.SetLabel(path, o.label))
	})
	if err != nil {
		return i18n.Errorf("set the owner of %s: %w", dir, err)
	}
	return nil
}

// Built is the result of BuildMember.
type Built struct {
	Dir       string     `json:"dir"`
	ClusterID cluster.ID `json:"clusterID"`
	MemberID  cluster.ID `json:"memberID"`
	// Revision is the latest revision after the bump. It is absent if it could not be read.
	Revision int64 `json:"revision,omitempty"`
	// Replayed describes the WAL entries that were applied, if the source was a member's files.
	Replayed *datadir.Report `json:"replayed,omitempty"`
}
