package observe

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
)

// running is what tells whether a member is at rest: its parts are there once
// known is closed.
type running struct {
	known   chan struct{}
	process cluster.Known[cluster.ProcessFacts]
	live    cluster.Known[cluster.LiveMember]
}

func (r *running) isKnown() bool {
	select {
	case <-r.known:
		return true
	default:
		return false
	}
}

// runs waits for what is known, and tells whether the member's etcd runs.
func (r *running) runs() bool {
	<-r.known
	return r.live.OK || r.process.OK && r.process.Value.Running
}

// serves waits for what is known, and tells whether the member reaches a quorum.
func (r *running) serves() bool {
	<-r.known
	return serving(r.live)
}

// young waits for the member's status, and reports whether its cluster has recently started
// empty or was restored by hand. A restore keeps the revision, but restarts the raft index.
// built lists the clusters that Salvor restored.
func (r *running) young(built []cluster.ID) bool {
	<-r.known
	live := r.live.Value
	newLog := live.Index < cluster.Young && !slices.Contains(built, live.ClusterID)
	return r.live.OK && (live.Revision < cluster.Young || newLog)
}

// allServe waits until it is known whether every member reaches a quorum; false when
// there is none, or no time to find out.
func allServe(ctx context.Context, all []*running) bool {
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

// lockedPatience is how long a member with a db in use may take to show that it
// serves, before the db is read all the same. One that serves shows it in
// milliseconds, on a machine without a free CPU in a second or two: it must not be
// given that reading as well. What has no quorum says so after readLimit of package
// etcd, or says nothing.
const lockedPatience = 2500 * time.Millisecond

// look is what one reading of a data dir gave; its objects have to be closed.
type look struct {
	disk    cluster.Known[cluster.DataDir]
	objects *datadir.Objects
	err     error
}

func (l look) close() {
	if l.objects != nil {
		l.objects.Close()
	}
}

// data reads the files of a member once: for what they are, and for what in
// their objects would hurt after a rebuild from them. Of a member that serves
// only the head is read; of one that runs without a quorum everything, without
// its lock.
func (m machine) data(ctx context.Context, c cluster.Member, state *running) (cluster.Known[cluster.DataDir], cluster.Known[cluster.Hazards]) {
	l := lookAt(ctx, c, datadir.InspectObjects)
	switch {
	case !l.disk.OK || !l.disk.Value.DB.OK: // that is what is wrong with it
		l.close()
		return l.disk, cluster.Known[cluster.Hazards]{}
	case l.objects.InUse():
		l.close()
		return m.dataInUse(ctx, c, state, l.disk)
	case state.serves():
		l.close()
		return l.disk, cluster.Known[cluster.Hazards]{}
	case state.runs():
		l.close()
		return l.disk, cluster.Unknown[cluster.Hazards]("its etcd runs and holds the db: stop it, or save a snapshot of it and look at that")
	}
	return l.disk, m.readHazards(ctx, l.objects).hazards
}

// dataInUse reads the files of a member whose etcd holds the db, if it does not
// serve. head is what is known of them without reading everything.
func (m machine) dataInUse(ctx context.Context, c cluster.Member, state *running, head cluster.Known[cluster.DataDir]) (cluster.Known[cluster.DataDir], cluster.Known[cluster.Hazards]) {
	select {
	case <-state.known:
	case <-time.After(lockedPatience):
	}
	reading, stop := context.WithCancel(ctx)
	defer stop()
	go func() {
		if state.serves() {
			stop()
		}
	}()
	disk, hazards := head, cluster.Known[cluster.Hazards]{}
	for range 2 { // what was committed meanwhile was perhaps the last
		if state.isKnown() && state.serves() {
			break
		}
		l := lookAt(reading, c, datadir.InspectUnlocked)
		var s scanned
		switch {
		case l.disk.OK && l.disk.Value.DB.OK:
			disk = l.disk
			s = m.readHazards(reading, l.objects)
		case reading.Err() != nil:
			l.close()
			s.hazards = tooLate[cluster.Hazards]()
		case l.disk.OK:
			l.close()
			s.hazards = cluster.Unknown[cluster.Hazards]("%s", l.disk.Value.DB.Explain())
		default:
			l.close()
			s = scanned{cluster.Unknown[cluster.Hazards]("%s", l.disk.Explain()), l.err}
		}
		if hazards = s.hazards; !errors.Is(s.err, datadir.ErrCommits) {
			break
		}
	}
	if state.serves() {
		return head, cluster.Known[cluster.Hazards]{}
	}
	return disk, hazards
}

// lookAt inspects the data dir, and says where it really is.
func lookAt(ctx context.Context, m cluster.Member, inspect func(ctx context.Context, dataDir, walDir string) (cluster.DataDir, *datadir.Objects, error)) look {
	return gently(ctx, look{disk: tooLate[cluster.DataDir]()}, func() look {
		d, objects, err := inspect(ctx, m.DataDir, m.WALDir)
		if err == nil {
			place(&d, m)
			d.Barred = barred(ctx, m)
		}
		if ctx.Err() != nil {
			objects.Close() // nobody may be there any more to do it
		}
		return look{disk: plainly(ctx, cluster.From(d, err)), objects: objects, err: err}
	})
}

// place says where a data dir really is.
func place(d *cluster.DataDir, m cluster.Member) {
	d.WALFixed = m.WALDir != "" && fixed(m.WALDir)
	if _, err := os.Readlink(m.DataDir); err != nil {
		return
	}
	if to, err := filepath.EvalSymlinks(m.DataDir); err == nil {
		if info, err := os.Stat(to); err == nil && info.IsDir() {
			d.Link = to
		}
	}
}

// fixed tells whether a folder is a mount point, or a symbolic link that leads somewhere.
func fixed(dir string) bool {
	if _, err := os.Readlink(dir); err != nil {
		return datadir.MountPoint(dir)
	}
	_, err := os.Stat(dir)
	return err == nil
}
