package local

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// memberState tells other goroutines whether a member is running. Its fields are valid once known is
// closed.
type memberState struct {
	known   chan struct{}
	process cluster.Known[cluster.ProcessFacts]
	live    cluster.Known[cluster.LiveMember]
	// neverHadLeader is true if that is why live is unknown.
	neverHadLeader bool
}

func (r *memberState) isKnown() bool {
	select {
	case <-r.known:
		return true
	default:
		return false
	}
}

// runs waits for the state, and reports whether the member's etcd is running.
func (r *memberState) runs() bool {
	<-r.known
	return r.live.OK || r.process.OK && r.process.Value.Running
}

// serves waits for the state, and reports whether the member has quorum.
func (r *memberState) serves() bool {
	<-r.known
	return probe.Serving(r.live)
}

// lacksQuorum waits for the state, and reports whether the member is known to have no quorum.
func (r *memberState) lacksQuorum() bool {
	<-r.known
	return r.neverHadLeader || r.live.Value.Linearizable.OK && !r.live.Value.Linearizable.Value
}

// isYoungCluster waits for the member's status, and reports whether its cluster has recently started
// empty or was restored by hand. A restore keeps the revision, but restarts the raft index.
// built lists the clusters that Salvor restored.
func (r *memberState) isYoungCluster(built []cluster.ID) bool {
	<-r.known
	live := r.live.Value
	newLog := live.Index < cluster.YoungClusterLimit && !slices.Contains(built, live.ClusterID)
	return r.live.OK && (live.Revision < cluster.YoungClusterLimit || newLog)
}

// allServe waits for the members' states, and reports whether all of them have quorum. It returns
// false if there are no members or ctx is done first.
func allServe(ctx context.Context, all []*memberState) bool {
	for _, r := range all {
		select {
		case <-r.known:
		case <-ctx.Done():
			return false
		}
		if !r.serves() {
			return false
		}
	}
	return len(all) > 0
}

// lockedDBWait is how long to wait for a member with a locked db to prove that it is serving, before
// the db is read anyway. A serving member must be spared that load. It responds within milliseconds,
// or a second or two on a host without free CPU. A member without quorum fails after package etcd's
// read timeout, or does not respond at all.
const lockedDBWait = 2500 * time.Millisecond

// inspection is the result of reading a data dir. Its objects must be closed.
type inspection struct {
	disk    cluster.Known[cluster.DataDir]
	objects *datadir.Objects
	err     error
}

func (l inspection) close() {
	if l.objects != nil {
		l.objects.Close()
	}
}

// inspectData reads a member's files once, both to check them and to find the hazards that a rebuild from
// them would bring back. If the member is serving, only the db's header is read. If it is running
// without quorum, everything is read without taking the db's lock.
func (h localHost) inspectData(ctx context.Context, member cluster.Member, state *memberState) (cluster.Known[cluster.DataDir], cluster.Known[cluster.Hazards]) {
	result := inspectDataDir(ctx, member, datadir.InspectObjects)
	switch {
	case !result.disk.OK || !result.disk.Value.DB.OK: // the disk facts already describe the problem
		result.close()
		return result.disk, cluster.Known[cluster.Hazards]{}
	case result.objects.InUse():
		result.close()
		return h.inspectDataInUse(ctx, member, state, result.disk)
	case state.serves():
		result.close()
		return result.disk, cluster.Known[cluster.Hazards]{}
	case state.runs() && !member.Embedded(): // a server also runs without its etcd
		result.close()
		return result.disk, cluster.Unknown[cluster.Hazards]("the db is locked by a running etcd: stop it, or save a snapshot and inspect that")
	}
	return result.disk, probe.Hazards(ctx, result.objects, h.hazardInputs).Hazards
}

// inspectDataInUse reads the files of a member whose etcd has locked the db, unless the member is serving.
// head holds the facts that were available without a full read.
func (h localHost) inspectDataInUse(ctx context.Context, member cluster.Member, state *memberState, head cluster.Known[cluster.DataDir]) (cluster.Known[cluster.DataDir], cluster.Known[cluster.Hazards]) {
	select {
	case <-state.known:
	case <-time.After(lockedDBWait):
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		if state.serves() {
			stop()
		}
	}()
	// Read while the member's status is pending, and discard the result if it turns out to be serving.
	disk, hazards := head, cluster.Known[cluster.Hazards]{}
	for range 2 { // retry once if a commit interfered, since it may have been the last one
		if state.isKnown() && state.serves() {
			break
		}
		result := inspectDataDir(reading, member, datadir.InspectUnlocked)
		var scan probe.HazardScan
		switch {
		case result.disk.OK && result.disk.Value.DB.OK:
			disk = result.disk
			scan = probe.Hazards(reading, result.objects, h.hazardInputs)
		case reading.Err() != nil:
			result.close()
			scan.Hazards = probe.TimedOut[cluster.Hazards]()
		case result.disk.OK:
			result.close()
			scan.Hazards = cluster.Unknown[cluster.Hazards]("%s", result.disk.Value.DB.Explain())
		default:
			result.close()
			scan = probe.HazardScan{Hazards: cluster.Unknown[cluster.Hazards]("%s", result.disk.Explain()), Err: result.err}
		}
		hazards = scan.Hazards
		if !errors.Is(scan.Err, datadir.ErrConcurrentWrite) {
			break
		}
	}
	if state.serves() {
		return head, cluster.Known[cluster.Hazards]{}
	}
	return disk, hazards
}

// inspectDataDir inspects the data dir at low priority, and adds its location and permissions.
func inspectDataDir(ctx context.Context, m cluster.Member, inspect func(ctx context.Context, dataDir, walDir string) (cluster.DataDir, *datadir.Objects, error)) inspection {
	return probe.AtLowPriority(ctx, inspection{disk: probe.TimedOut[cluster.DataDir]()}, func() inspection {
		d, objects, err := inspect(ctx, m.DataDir, m.WALDir)
		if err == nil {
			recordLocation(&d, m)
			d.SnapDirLost = snapDirLost(d, m)
			d.Barred, d.BarredText = i18n.Record(permissionProblem(ctx, m))
		}
		if ctx.Err() != nil {
			objects.Close() // the caller may have given up, and would never close them
		}
		return inspection{disk: probe.ExplainTimeout(ctx, cluster.From(d, err)), objects: objects, err: err}
	})
}

// snapDirLost reports whether the db's directory, or the raft snapshots in it, were deleted with the db.
func snapDirLost(d cluster.DataDir, m cluster.Member) bool {
	if !slices.ContainsFunc(d.Damage, func(x cluster.Damage) bool { return x.Kind == cluster.DamageDBMissing }) {
		return false
	}
	files, err := os.ReadDir(filepath.Dir(m.DB()))
	snapshotsGone := d.Log.Value.SnapshotIndex > 0 && len(files) == 0
	return err != nil || snapshotsGone
}

// recordLocation records whether the data dir is a symbolic link, and whether the WAL dir cannot be renamed.
func recordLocation(d *cluster.DataDir, m cluster.Member) {
	d.WALFixed = m.WALDir != "" && isMountOrLink(m.WALDir)
	if _, err := os.Readlink(m.DataDir); err != nil {
		return
	}
	if to, err := filepath.EvalSymlinks(m.DataDir); err == nil {
		if info, err := os.Stat(to); err == nil && info.IsDir() {
			d.Link = to
		}
	}
}

// isMountOrLink reports whether a directory is a mount point, or a symbolic link whose target exists.
func isMountOrLink(dir string) bool {
	if _, err := os.Readlink(dir); err != nil {
		return datadir.IsMountPoint(dir)
	}
	_, err := os.Stat(dir)
	return err == nil
}
