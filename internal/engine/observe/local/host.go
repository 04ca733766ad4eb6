package local

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"os"
	"runtime"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/engine/observe/snapshots"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// Observe observes the local host, which the configuration calls host. It returns before ctx is done,
// even if a probe hangs. Only the facts whose probes did not finish are then unknown.
func Observe(ctx context.Context, cfg cluster.Config, host, version string) cluster.HostFacts {
	return observe(ctx, cfg, host, version, false)
}

// ObserveQuickly is like Observe, but may cut the probes of API servers short (HasProvisionalFacts).
// Unless etcd proves to be down, the caller must replace their results with those of ObserveAPI.
func ObserveQuickly(ctx context.Context, cfg cluster.Config, host, version string) cluster.HostFacts {
	return observe(ctx, cfg, host, version, true)
}

func observe(ctx context.Context, cfg cluster.Config, host, version string, quickly bool) cluster.HostFacts {
	ctx, cancel := probe.WithEarlierDeadline(ctx)
	defer cancel()
	cfg = cfg.ForHost(host)
	name, _ := os.Hostname()
	f := cluster.HostFacts{Name: host, Reached: cluster.Is(cluster.HostInfo{
		Hostname: cmp.Or(name, host), OS: runtime.GOOS + "/" + runtime.GOARCH, Clock: time.Now(), Version: version})}
	here, isRealHost := localHostOf(cfg, host)
	here = here.readingOnce()
	whole := ctx
	ctx, cancelProbes := here.beforeInvestigation(ctx)
	defer cancelProbes()
	var wg sync.WaitGroup
	members := here.members()
	for _, m := range members {
		f.Members = append(f.Members, cluster.MemberFacts{Name: m.Name})
	}
	states := make([]*memberState, len(members))
	for i, m := range members {
		states[i] = &memberState{known: make(chan struct{})}
		wg.Go(func() { f.Members[i] = here.observeMember(ctx, m, cfg.Client, states[i]) })
	}
	mirrored := sync.OnceValue(func() mirroredCases { return probe.InTime(ctx, nil, here.mirroredCases) })
	wg.Go(func() {
		young := func(r *memberState) bool { return r.isYoungCluster(mirrored().builds().Built) }
		mayNeedRestore := func() bool { return !allServe(ctx, states) || slices.ContainsFunc(states, young) }
		found := here.snapshots().Find(ctx, mayNeedRestore)
		f.Snapshots, f.Copies = found.Snapshots, found.Copies
	})
	wg.Go(func() {
		builds := mirrored().builds()
		f.Cases, f.BuiltRevision = mirrored().records(), mirrored().builtRevision()
		f.BuiltClusters, f.RolledBackClusters, f.ShownHistories = builds.Built, builds.RolledBack, builds.Shown
	})
	wg.Go(func() { f.Witnesses = readWitnesses(ctx, cfg, host) })
	wg.Go(func() {
		if err := probe.InTime(ctx, nil, func() error { return clientProblem(cfg, host, time.Now()) }); err != nil {
			f.ClientProblem, f.ClientProblemText = i18n.Record(i18n.ErrorText(err))
			f.ClientReason = cluster.ReasonOf(err)
		}
	})
	awaitAPI := func() APIFacts { return APIFacts{} }
	var network func() cluster.Known[cluster.NetworkFacts]
	if isRealHost {
		network = here.startNetwork(whole, states)
		f.Node, awaitAPI = here.startNode(ctx, states, quickly)
	}
	wg.Wait()
	for _, m := range members {
		if m.Run.Process != nil && m.Run.Process.Log != "" {
			f.Node.Logs = append(f.Node.Logs, probe.AtLowPriority(ctx, timedOutLog("etcd", m.Name, m.Run.Process.Log), func() cluster.LogFacts { return scanMemberLog(m) }))
		}
	}
	markFreedPorts(f.Node.Logs)
	if _, isServer := cfg.EmbeddedMember(host); isServer && startFixesClient(f) {
		f.ClientProblem, f.ClientProblemText, f.ClientReason = "", i18n.Text{}, ""
	}
	f.Copies = slices.DeleteFunc(f.Copies, func(c cluster.CopyFacts) bool { return here.isRedundantScratch(c, f.Members) })
	for i, m := range members {
		if mayHaveLostData(f.Members[i].Disk) {
			f.Copies = append(f.Copies, here.snapshots().ReadLeftovers(ctx, mirrored().leftoversOf(m))...)
		}
	}
	if slices.ContainsFunc(f.Members, func(m cluster.MemberFacts) bool { return mayHaveLostData(m.Disk) }) {
		f.Snapshots = append(f.Snapshots, here.snapshots().ReadSaved(ctx, mirrored().snapshots(), f.Snapshots)...)
	}
	compareAllHistories(ctx, cfg, f)
	awaitAPI().StoreIn(&f.Node)
	if seen := f; isRealHost && !here.container {
		f.Node.Usage = probe.InTime(whole, nil, func() []cluster.DiskUsage { return here.usage(whole, seen.Node.FileSystems) })
		if mayBeCutOff(f) {
			f.Node.Network = network()
		}
	}
	if seen := f; f.Node.Setup.OK {
		f.Node.Setup.Value = probe.InTime(whole, seen.Node.Setup.Value, func() cluster.SetupFacts { return here.investigate(whole, seen) })
	}
	return f
}

// observeMember observes one member, and publishes in state whether it is running.
func (h localHost) observeMember(ctx context.Context, m cluster.Member, tls cluster.TLS, state *memberState) cluster.MemberFacts {
	f := cluster.MemberFacts{Name: m.Name}
	var wg, stateProbes sync.WaitGroup
	clientPort, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	ownPorts := sync.OnceValue(func() cluster.Member { return h.withoutTakenURLs(ctx, m) })
	stateProbes.Go(func() {
		p := probe.Fact(ctx, func() cluster.Known[cluster.ProcessFacts] { return observeProcess(ctx, m) })
		f.Process = p
		wg.Go(func() {
			f.Health = probe.InTime(ctx, nil, func() []cluster.EtcdHealth {
				return etcdHealth(ctx, h.atHTTPURL(ownPorts()), p, tls, state.lacksQuorum)
			})
		})
	})
	wg.Go(func() { f.Disk, f.Hazards = h.inspectData(ctx, m, state) })
	stateProbes.Go(func() { f.Live = h.queryMember(clientPort, m, tls) })
	wg.Go(func() {
		f.Certificates = probe.InTime(ctx, []cluster.Known[cluster.Certificate]{probe.TimedOut[cluster.Certificate]()},
			func() []cluster.Known[cluster.Certificate] { return certificates(clientPort, ownPorts(), tls) })
	})
	wg.Go(func() {
		f.Space = probe.Value(ctx, func() (cluster.Space, error) { return h.memberSpace(ctx, m.DataDir, state) })
	})
	wg.Go(func() {
		f.Start = probe.Value(ctx, func() (cluster.NextStart, error) { return h.nextStart(ctx, m, state) })
	})
	wg.Go(func() { f.Mount = probe.Fact(ctx, func() cluster.Known[cluster.FileSystem] { return mountOf(m) }) })
	if m.WALDir != "" {
		wg.Go(func() {
			f.WALSpace = probe.Value(ctx, func() (cluster.Space, error) { return h.memberSpace(ctx, m.WALDir, state) })
		})
	}
	wg.Go(func() {
		f.Metrics = probe.Value(ctx, func() (cluster.EtcdMetrics, error) { return metrics(ctx, h.atHTTPURL(ownPorts()), tls) })
		if separatePort := h.combined() != nil; separatePort && f.Metrics.OK && f.Metrics.Value.NeverHadLeader() {
			time.AfterFunc(firstLeaderGrace, func() { giveUp(errNoLeaderYet) })
		}
	})
	stateProbes.Wait()
	state.process, state.live = f.Process, f.Live
	state.neverHadLeader = !f.Live.OK && errors.Is(context.Cause(clientPort), errNoLeaderYet)
	close(state.known)
	if f.Process.OK && !f.Live.OK {
		f.Process.Value.LockedBy = probe.InTime(ctx, nil, func() []cluster.FileLock { return node.BlockingLocks(m) })
	}
	wg.Wait()
	if seen := f; f.Start.Value.Elsewhere() && h.observesSetup() && !m.Embedded() {
		f = probe.InTime(ctx, seen, func() cluster.MemberFacts { return markAstray(ctx, m, tls, seen) })
	}
	f = withoutForwardedStatus(f)
	if m.Embedded() {
		return probe.InTime(ctx, f, func() cluster.MemberFacts { return h.completeServerFacts(f) })
	}
	return f
}

// syncTimeout is how long the fsync probe of a file system may take. A file system that hangs is not
// reported as read-only.
const syncTimeout = 2 * time.Second

func (h localHost) memberSpace(ctx context.Context, dir string, state *memberState) (cluster.Space, error) {
	s, err := space(dir)
	if err != nil {
		return s, err
	}
	s.ReadOnly = h.refusesWrites(ctx, s, state)
	return s, nil
}

// refusesWrites reports whether etcd cannot write to a file system. One that is mounted
// read-write is probed with fsync, unless the member serves: such an etcd exits when its
// writes fail, and the probe would delay it on a slow disk. One without a quorum writes
// nothing, and would not notice.
func (h localHost) refusesWrites(ctx context.Context, s cluster.Space, state *memberState) bool {
	serves := func() bool {
		select {
		case <-state.known:
			return state.serves()
		case <-ctx.Done():
			return false
		}
	}
	if s.ReadOnly && h.readOnlyForEtcd(s.Path, serves) {
		return true
	}
	if serves() || ctx.Err() != nil {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, syncTimeout)
	defer cancel()
	return probe.InTime(ctx, false, func() bool { return refusesSync(s.Path) })
}

// observeProcess finds the member's process, and redacts any secrets in its command line.
func observeProcess(ctx context.Context, m cluster.Member) cluster.Known[cluster.ProcessFacts] {
	f := cluster.From(node.Find(ctx, m))
	if !f.OK {
		return f
	}
	f.Value.Version = node.Version(ctx, m, f.Value)
	if f.Value.Version == "" {
		f.Value.Version = imageVersion(m)
	}
	f.Value.Command = publicCommand(m, f.Value.Command)
	if p, running := proc.Find(f.Value.PID); running {
		f.Value.Frozen, f.Value.DBDeleted = p.Frozen, node.HasDeletedDB(p)
	}
	return f
}

// certificates reads the member's certificates, both on disk and as served on its ports.
func certificates(ctx context.Context, m cluster.Member, client cluster.TLS) []cluster.Known[cluster.Certificate] {
	var out []cluster.Known[cluster.Certificate]
	for _, f := range []struct{ path, use, authority string }{
		{m.Certificates.Server, "server", m.Certificates.CA}, {m.Certificates.Peer, "peer", m.Certificates.PeerCA}, {m.Certificates.CA, "ca", ""},
		{m.Certificates.PeerCA, "ca", ""}, {client.Cert, "client", ""},
	} {
		if f.path == "" {
			continue
		}
		certs, err := pki.Read(f.path, f.use)
		if err != nil {
			out = append(out, cluster.Unknown[cluster.Certificate]("%v", err))
		}
		for _, c := range relevantCertificates(certs, f.use) {
			c.Stranger = notIssuedBy(f.path, f.authority)
			out = append(out, cluster.Is(c))
		}
	}
	return append(out, servedCertificates(ctx, m)...)
}

// notIssuedBy reports whether a certificate was definitely not issued by the CA. It returns false if
// either file is unreadable.
func notIssuedBy(path, authority string) bool {
	if authority == "" {
		return false
	}
	leaf, _ := localHost{}.read(path)
	ca, _ := localHost{}.read(authority)
	issued, err := pki.Issued(leaf, ca)
	return err == nil && !issued
}

// relevantCertificates reduces a CA bundle to the certificate that expires last, because an expired
// CA next to a valid one is harmless. Other files are returned unchanged.
func relevantCertificates(certs []cluster.Certificate, use string) []cluster.Certificate {
	if use != "ca" || len(certs) < 2 {
		return certs
	}
	return []cluster.Certificate{mostRelevant(use, certs)}
}

// mountOf returns the file system that holds a member's data dir, and any mount that the host's
// configuration expects there or at the WAL dir.
func mountOf(m cluster.Member) cluster.Known[cluster.FileSystem] {
	here := localHost{host: m.Host, cfg: cluster.Config{Members: []cluster.Member{m}}}
	table, err := here.mountTable("self")
	if err != nil {
		return cluster.Unknown[cluster.FileSystem]("%v", err)
	}
	measure := func(role, dir string) (cluster.FileSystem, error) {
		f, err := here.fileSystem(role, dir, table)
		if link, target, ok := probe.DanglingLink(dir); ok && f.Expected == "" {
			f.Expected, f.ExpectedBy = target, link+" (symlink)"
		}
		return f, err
	}
	f, err := measure("etcd-data", m.DataDir)
	if wal, _ := measure("etcd-wal", m.WAL()); f.Expected == "" && wal.Expected != "" { // the disk facts report any error for the WAL dir
		f.Expected, f.ExpectedBy, f.ExpectedFor = wal.Expected, wal.ExpectedBy, m.WAL()
	}
	return cluster.From(f, err)
}

// servedCertificates returns the certificate that each TLS port presents. It skips ports that do not
// respond, which the process and live facts already show.
func servedCertificates(ctx context.Context, m cluster.Member) []cluster.Known[cluster.Certificate] {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	var out []cluster.Known[cluster.Certificate]
	for _, p := range []struct {
		use  string
		urls []string
	}{{"server", m.ClientURLs}, {"peer", m.PeerURLs}} {
		for _, u := range p.urls {
			if c, err := pki.Served(ctx, u, p.use); err == nil {
				out = append(out, cluster.Is(c))
			}
		}
	}
	return out
}

func readWitnesses(ctx context.Context, cfg cluster.Config, host string) []cluster.WitnessFacts {
	var out []cluster.WitnessFacts
	for _, p := range cfg.Witnesses {
		if p.Host == host {
			out = append(out, probe.InTime(ctx, cluster.WitnessFacts{Path: p.Path, Revision: probe.TimedOut[int64]()},
				func() cluster.WitnessFacts { return readWitness(p.Path) }))
		}
	}
	return out
}

// readWitness reads a file that records the highest revision that the cluster was seen to have.
func readWitness(path string) cluster.WitnessFacts {
	f := cluster.WitnessFacts{Path: path}
	var w struct {
		Revision int64     `json:"revision"`
		At       time.Time `json:"at"`
		Final    bool      `json:"final"`
	}
	b, err := os.ReadFile(path)
	if err == nil {
		err = json.Unmarshal(b, &w)
	}
	if err == nil && w.Revision <= 0 {
		err = i18n.Errorf("the file contains no revision")
	}
	if err != nil {
		f.Revision = cluster.Unknown[int64]("read witness: %v", err)
		return f
	}
	f.Revision, f.At, f.Final = cluster.Is(w.Revision), w.At, w.Final
	return f
}

// Snapshots returns the snapshots of the local host, which the configuration calls host.
func Snapshots(cfg cluster.Config, host string) snapshots.Host {
	m, _ := localHostOf(cfg.ForHost(host), host)
	return m.snapshots()
}

func (h localHost) snapshots() snapshots.Host {
	return snapshots.Host{Config: h.cfg, Name: h.host, Root: h.root, HazardInputs: h.hazardInputs}
}
