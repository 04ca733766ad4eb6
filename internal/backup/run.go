package backup

import (
	"context"
	"errors"
	"io"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/collect"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// The parts of a backup.
const (
	SnapshotPart = vault.SnapshotPart
	ObjectsPart  = vault.ObjectsPart
	BundlePart   = vault.BundlePart
)

// Job takes one backup.
type Job struct {
	Vault   *Vault
	Fleet   *rpc.Fleet
	Version string // of this binary
	// Fence is called just before the backup is committed to a target. It may be nil.
	Fence Fence
	// NewCluster accepts the cluster as the successor of the one backed up under its name.
	NewCluster bool
	// ProveIn is the scratch directory of the test restore that will follow, if any. The data is kept
	// there as it is read back, until Vault.Prove or Vault.Close.
	ProveIn string
	// Say receives progress messages. It may be nil.
	Say func(format string, args ...any)
	Now func() time.Time // nil: time.Now
}

// Fence returns the deadline for committing a backup, or an error if it must not be committed.
type Fence func(ctx context.Context) (until time.Time, err error)

// Done is a completed backup.
type Done struct {
	vault.Result
	Took time.Duration
}

// Run takes one backup. It compares the members' data, streams the snapshot of one that agrees with the majority
// to all targets in a single pass, collects the bundle from the hosts, and checks it against the data.
// Missing files are listed in the manifest and are not an error.
func (j Job) Run(ctx context.Context) (Done, error) {
	if j.Say == nil {
		j.Say = func(string, ...any) {}
	}
	if j.Now == nil {
		j.Now = time.Now
	}
	begin := j.Now()
	if j.Fleet.Config.Managed != nil {
		res, err := j.runThroughAPI(ctx)
		return Done{res, j.Now().Sub(begin)}, err
	}
	hosts := make(chan []bundle.Host, 1)
	go func() { hosts <- j.collectHostFiles(ctx) }()
	described := make(chan []byte, 1)
	go func() { described <- j.fetchDiscovery(ctx) }()
	earlier := j.findPredecessors(ctx)
	collected, description := <-hosts, <-described
	sources, comparison, err := j.chooseAgreeingSources(ctx) // last, so that few writes follow the comparison
	if err != nil {
		return Done{}, err
	}
	for _, s := range sources[0].problems {
		j.Say("%s", s)
	}
	var failed []error
	for _, s := range followersFirst(sources) {
		var try attempt
		res, err := j.withRoom(ctx, earlier, func() (vault.Result, error) {
			try = attempt{Job: j, source: s, sources: sources, hosts: collected, discovery: description, earlier: earlier, facts: vault.Facts{Unchecked: earlier.unchecked, Comparison: comparison}}
			return try.run(ctx)
		})
		if err == nil {
			return Done{res, j.Now().Sub(begin)}, nil
		}
		failed = append(failed, err)
		if ctx.Err() != nil || !try.sourceFailed {
			break // the vault failed, so another member would not help
		}
		j.Say("%v", err)
	}
	return Done{}, errors.Join(failed...)
}

// collectHostFiles fetches the files of all hosts except workers. A host that fails gets a note instead.
func (j Job) collectHostFiles(ctx context.Context) []bundle.Host {
	hosts := slices.DeleteFunc(slices.Clone(j.Fleet.Hosts()), func(h *rpc.Host) bool { return isWorker(j.Fleet.Config, h.Name) })
	return wait.Parallel(hosts, func(h *rpc.Host) bundle.Host {
		b, err := h.Bundle(ctx, j.Fleet.Config)
		if err != nil {
			b = bundle.Host{Name: h.Name, Files: []bundle.File{}, Missing: []bundle.Note{{Code: bundle.MissingHost,
				Args: map[string]string{"host": h.Name, "why": err.Error()}}}}
		}
		return b
	})
}

// isWorker reports whether a host is a Kubernetes node that runs neither etcd nor a control plane
// component. Workers are not backed up.
func isWorker(cfg cluster.Config, host string) bool {
	n, is := cfg.Node(host)
	return is && !slices.ContainsFunc(cluster.Roles(), func(r cluster.Role) bool { return n.Component(r) != cluster.Component{} }) &&
		!slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == host })
}

// attempt takes a backup from one source. Job.Run tries the next source if this one cannot be read.
type attempt struct {
	Job
	source       source
	sources      []source // all that could be used
	hosts        []bundle.Host
	discovery    []byte // API discovery data
	earlier      predecessors
	sourceFailed bool
	streamed     collect.SnapshotInfo // what the host reports once the snapshot has been streamed
	data         bundle.Data          // what the cluster's data says the bundle must contain
	dataErr      error                // the error from querying the member's data separately from the snapshot
	facts        vault.Facts
}

func (a *attempt) run(ctx context.Context) (res vault.Result, err error) {
	s := a.source
	if !s.salvage {
		a.data, a.dataErr = s.host.Data(ctx, a.Fleet.Config, s.member.Name, false) // only a sample
	}
	b, err := a.begin(ctx, a.cluster())
	if err != nil {
		return vault.Result{}, err
	}
	defer func() {
		if err != nil && len(res.Receipts) == 0 {
			b.Abandon(ctx)
		}
	}()
	a.Say("backup %s: %s", b.ID(), a.describeSource())
	prefixes, err := a.storeSnapshot(ctx, b)
	if err != nil {
		return vault.Result{}, err
	}
	if err := a.storeBundle(ctx, b, prefixes); err != nil {
		return vault.Result{}, err
	}
	a.facts.Fence, a.facts.Tee = a.fenceFor(b), a.keepReadBack()
	return b.Commit(ctx, a.facts)
}

func (j Job) begin(ctx context.Context, of catalog.Cluster) (*vault.Backup, error) {
	var lockUntil time.Time
	if j.Vault.Config.LockFor != 0 {
		lockUntil = j.Now().Add(time.Duration(j.Vault.Config.LockFor))
	}
	return j.Vault.Begin(ctx, of, lockUntil)
}

// fenceFor returns the job's fence, if any, with errors that name the backup.
func (j Job) fenceFor(b *vault.Backup) Fence {
	if j.Fence == nil {
		return nil
	}
	return func(ctx context.Context) (time.Time, error) {
		until, err := j.Fence(ctx)
		if err != nil {
			err = i18n.Errorf("backup %s was abandoned before it was committed: %w", b.ID(), err)
		}
		return until, err
	}
}

// describeSource describes the source, for the progress message and the manifest.
func (a *attempt) describeSource() i18n.Text {
	s := a.source
	where := i18n.Textf("member %s on host %s", s.member.Name, s.host.Name)
	switch {
	case s.walFrom != nil:
		return i18n.Textf("salvaged from the db of %s and the WAL of member %s on host %s", where, s.walFrom.member.Name, s.walFrom.host.Name)
	case s.salvage:
		return i18n.Textf("salvaged from the data dir of %s", where)
	case !s.quorum:
		return i18n.Textf("%s, without a quorum", where)
	}
	return where
}

// cluster returns the identity of the cluster being backed up, as far as it is known.
func (a *attempt) cluster() catalog.Cluster {
	c := catalog.Cluster{Name: a.Fleet.Config.Cluster, KubeSystemUID: a.data.KubeSystemUID}
	if id := a.source.clusterID(); id != 0 {
		c.ID = id.String()
	}
	return c
}

// storeSnapshot streams the snapshot into the vault. It returns the "provider:key" prefixes of the
// encrypted values that it saw in the stream.
func (a *attempt) storeSnapshot(ctx context.Context, b *vault.Backup) ([]string, error) {
	s := a.source
	var stream rpc.Source
	var err error
	if s.salvage {
		stream, err = s.openSalvaged(ctx, a.Fleet.Config)
	} else {
		stream, err = s.host.Snapshot(ctx, a.Fleet.Config, s.member.Name)
	}
	if err != nil {
		a.sourceFailed = true
		return nil, err
	}
	defer stream.Close()
	var index datadir.KeyIndex
	found, sourceFailed, err := pipeSnapshot(stream, func(r io.Reader) (err error) {
		index, err = storeAndIndex(ctx, b, r)
		return err
	})
	if err != nil {
		a.sourceFailed = sourceFailed
		return nil, err
	}
	if err := stream.Result(&a.streamed); err != nil {
		return nil, err
	}
	if a.streamed.Data != nil {
		a.data = *a.streamed.Data
	}
	a.recordManifestFacts(ctx)
	if urls := a.earlier.previousPeerURLs(a.facts.Cluster, a.facts.Members); urls != "" {
		a.Say("earlier backups under this name were taken on other hosts (%s). If the cluster has moved, run `salvor backup --new-cluster`. If this is a rehearsal, give it a vault of its own.", urls)
	}
	return found, storeIndex(ctx, b, index)
}

// pipeSnapshot passes a snapshot to store, and returns the encryption prefixes that occur in it.
// sourceFailed is true if err comes from reading the snapshot, rather than from storing it.
func pipeSnapshot(snapshot io.Reader, store func(io.Reader) error) (prefixes []string, sourceFailed bool, err error) {
	pr, pw := io.Pipe()
	scan := bundle.NewScanner(pw)
	copied := make(chan error, 1)
	go func() {
		_, err := io.CopyBuffer(struct{ io.Writer }{scan}, struct{ io.Reader }{snapshot}, make([]byte, 1<<20))
		_ = pw.CloseWithError(err) // nil is io.EOF
		copied <- err
	}()
	err = store(pr)
	_ = pr.Close() // a blocked copier gets io.ErrClosedPipe, which cannot be confused with err
	copyErr := <-copied
	if err != nil {
		readFailed := errors.Is(err, copyErr) && !errors.Is(err, io.ErrClosedPipe)
		return nil, readFailed || errors.Is(err, vault.ErrTrailer), err
	}
	return scan.Found(), false, nil
}

func (a *attempt) recordManifestFacts(ctx context.Context) {
	f, s := &a.facts, a.source
	f.Cluster, f.Source, f.Salvaged = a.cluster(), a.describeSource().String(), s.salvage
	f.History = a.earlier.history(f.Cluster, a.Now(), a.NewCluster)
	left := a.recordHistory(ctx)
	f.Tools = map[string]string{"salvor": a.Version}
	if r := a.streamed.Salvage; r != nil {
		f.Revision, f.Highest = r.Revision, r.Revision
		if s.disk.DB.OK {
			f.Tools["etcd-storage"] = s.disk.DB.Value.StorageVersion
			f.Members = catalogMembers(s.disk.DB.Value.Members, "")
		}
		return
	}
	f.Revision, f.Highest = max(s.live.Revision, a.streamed.Revision), max(s.highest, a.streamed.Revision)
	f.WithoutQuorum = !s.quorum
	f.Tools["etcd"] = s.live.Version
	if s.live.Members.OK {
		f.Members = catalogMembers(s.live.Members.Value, s.live.Version)
	}
	// Other members may have advanced in the meantime. The highest revision shows later how many
	// writes this backup lacks.
	latest := raftPosition{s.live.AppliedIndex, s.live.Revision}
	all, _ := s.host.Members(ctx, a.Fleet.Config) // on failure, keep the earlier values
	for _, m := range all {
		if m.Live.OK && m.Live.Value.ClusterID == s.live.ClusterID {
			f.Highest = max(f.Highest, m.Live.Value.Revision)
			latest = raftPosition{max(latest.index, m.Live.Value.Index), f.Revision}
		}
	}
	c := raftlog.ParseCurrent(a.data.Timeline)
	hasLeftIt := slices.ContainsFunc(left, func(h cluster.LeftHistory) bool { return h.Timeline == string(c.Timeline) })
	if c.Timeline.Of(f.Cluster.ID) && !hasLeftIt && a.earlier.continuesTimeline(c, latest, s.quorum) {
		f.Log = catalog.LogPosition{Timeline: string(c.Timeline), Index: max(c.Start, s.live.AppliedIndex)}
	}
}

func catalogMembers(list []cluster.MemberEntry, version string) []catalog.Member {
	var all []catalog.Member
	for _, m := range list {
		all = append(all, catalog.Member{Name: m.Name, ID: m.ID.String(), Version: version, PeerURLs: m.PeerURLs})
	}
	return all
}

// storeBundle checks the bundle against the data and streams it into the vault.
func (a *attempt) storeBundle(ctx context.Context, b *vault.Backup, prefixes []string) error {
	text, err := config.Render(a.Fleet.Config, nil)
	if err != nil {
		return err
	}
	whole := bundle.Bundle{Format: bundle.Format, Cluster: a.Fleet.Config.Cluster, Created: a.Now().UTC().Truncate(time.Second),
		Nodes: a.data.Nodes, Hosts: a.hosts, Config: text, API: a.discovery}
	notes := a.findMissing(ctx, whole, prefixes)
	a.facts.Missing = append(otherClusterNote(a.cluster(), a.earlier.expected.Cluster), notes...)
	return storePart(ctx, b, BundlePart, whole.Write)
}

// findMissing returns what the bundle lacks. prefixes name the encryption keys seen in the snapshot. If the
// sampled data does not use one, it may be from a deleted value, so all live data is read to find out.
func (a *attempt) findMissing(ctx context.Context, b bundle.Bundle, prefixes []string) (missing []catalog.Note) {
	used := map[string]bool{}
	for _, e := range a.data.Encrypted {
		used[e.Provider+":"+e.KeyName] = true
	}
	unsampledKey := slices.ContainsFunc(prefixes, func(p string) bool { return !used[p] })
	tokenMayBeRotated := len(a.data.Bootstrap) > 0 // the sample is older than the snapshot
	if (unsampledKey || tokenMayBeRotated) && !a.source.salvage && a.dataErr == nil {
		var again bundle.Data
		if again, a.dataErr = a.source.host.Data(ctx, a.Fleet.Config, a.source.member.Name, unsampledKey); a.dataErr == nil {
			a.data = again
		}
	}
	var absent []string
	if a.Fleet.Config.Backup != nil {
		absent = a.Fleet.Config.Backup.Absent
	}
	notes := bundle.WithoutAbsent(bundle.Check(b, a.data, typed.LegacyToken), absent)
	if a.dataErr != nil {
		notes = append(notes, bundle.Note{Code: bundle.DataUnread, Args: map[string]string{"why": a.dataErr.Error()}})
	}
	for _, n := range notes {
		missing = append(missing, catalog.Note{Code: n.Code, Args: n.Args})
	}
	return missing
}
