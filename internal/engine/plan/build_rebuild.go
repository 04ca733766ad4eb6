package plan

import (
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// rebuilder plans a new data dir for every member, all from one source.
type rebuilder struct{ *builder }

// rebuild creates a new cluster from one image, which is a snapshot or is salvaged from the survivors'
// files. No existing directory is moved until every member's new data dir has been built and checked.
func (b rebuilder) rebuild() error {
	b.saveOpenFiles()
	if b.facts.Config.Embedded() {
		b.warnOfBuildingAll(i18n.Textf("etcd is embedded in the servers"))
		return b.rebuildEmbedded()
	}
	if err := b.checkAPIServersStop(); err != nil {
		return err
	}
	members, src := b.rebuiltMembers(), b.plan.Source
	first, servesFirst := b.seedMember(members)
	corrected := b.removeForceFlag(members, otherThanStaticPods)
	var stops []StepID
	var image StepID
	if src.Kind == selection.FromSnapshot {
		image = b.add(src.Host, src.Host, action.CheckImage{Path: src.Path, SHA256: src.SHA256, NoContent: servesFirst})
		stops = b.downgradeAll(b.stopControlPlane(members, append(b.beginDowngrade(), image)...))
	} else {
		stops = b.stopControlPlane(members)
		if !servesFirst {
			image = b.salvage(stops)
		}
	}
	corrected = append(corrected, b.removeForceFlag(members, staticPods, stops...)...)
	b.recordPods()
	readdressed := b.readdressAll(stops)
	if servesFirst {
		b.serveFirst(first, members, image, slices.Concat(stops, readdressed), corrected)
		return nil
	}
	builds := b.buildAll(members, image, stops)
	b.plan.Expect.BuiltBy = builds[0]
	placed := corrected
	for _, m := range members {
		placed = append(placed, b.swap(m, builds)...)
	}
	kubelets := b.restartMemberKubelets(members, slices.Concat(stops, readdressed))
	b.finish(members, image, b.startMembers(members, slices.Concat(placed, readdressed, kubelets)))
	return nil
}

// rebuiltMembers returns the members of the new cluster, and warns if their number is even.
func (b rebuilder) rebuiltMembers() []cluster.Member {
	members := b.expectedMembers()
	if len(members)%2 == 0 {
		b.warn("warning.even",
			"The cluster will have %d {member|members}. An even number tolerates no more failures than a cluster with one member fewer, so add another member soon.", len(members))
	}
	return members
}

// finish adds the steps, expectations and warnings that follow the start of the rebuilt members.
func (b rebuilder) finish(members []cluster.Member, image StepID, started []StepID) {
	b.enableControlPlane(b.redirect(b.verifyEtcd(members, started)), true)
	b.conclude(members, image)
}

// conclude adds what every rebuild ends with. content is the step that describes the source's keys.
func (b rebuilder) conclude(members []cluster.Member, content StepID) {
	b.plan.Expect.ContentFrom = content
	b.plan.Expect.WatchRefusedFrom = max(1, b.plan.Expect.MinRevision)
	b.plan.Expect.MinRevision = max(b.plan.Expect.MinRevision, RevisionFloor(b.facts))
	b.warn("warning.watchers-relist",
		"The cluster gets a new cluster ID and a higher revision, so every client must relist. kube-apiserver does this automatically; expect a burst of requests.")
	b.warnOfOtherIdentity()
	b.warnOfQuotas(members)
	b.aftercare()
	if src := b.plan.Source; src.Loss.Doubt != nil && !src.Loss.Proven {
		b.plan.Warnings = append(b.plan.Warnings, *src.Loss.Doubt)
	}
}

// stopControlPlane stops the components and the members, and returns the steps after which the members'
// files no longer change. While etcd could have a quorum, the API servers stop first: the other members
// would otherwise acknowledge writes after the source has stopped.
func (b rebuilder) stopControlPlane(members []cluster.Member, needs ...StepID) []StepID {
	apisDown := b.disableControlPlane(needs...)
	if source, ok := b.sourceInProcess(); ok {
		return b.stopAroundLastCopy(source, members, apisDown)
	}
	if b.plan.quorumIsLost() {
		return append(b.stopAll(members, needs...), apisDown[len(needs):]...)
	}
	return b.stopAll(members, apisDown...)
}

// quorumIsLost reports whether too few members have their data to acknowledge another write.
func (p Plan) quorumIsLost() bool {
	return p.Scenario == diagnose.MajorityLost || p.Scenario == diagnose.AllLost
}

// quickLoadSize is the size of a db that etcd loads well within the 20s that an API server waits.
const quickLoadSize = 512 << 20

// mayStartEarly reports whether an API server may start before etcd is verified. It serves clients as
// soon as there is a quorum, so the plan must not restore old data: kubelets would terminate the pods
// missing from it. It must be a static pod, which is restarted if it gives up on etcd.
func (p Plan) mayStartEarly(host string) bool {
	n, _ := p.Config.Node(host)
	return p.Expect.BuiltBy != "" && !p.ServesFirst() && !p.RestoresOldData() && n.APIServer.StaticPod != ""
}

// startMembers starts the rebuilt members. If it may, the first API server starts together with the
// member that completes the quorum, or after it if the db is large. The member on that API server's
// host then starts first.
func (b rebuilder) startMembers(members []cluster.Member, needs []StepID) []StepID {
	initialCluster, apis := cluster.InitialCluster(members), b.apiServerNodes()
	if len(apis) == 0 || !b.plan.mayStartEarly(apis[0].Host) || b.choices.Takeover != nil {
		return b.startSequentially(members, needs, initialCluster)
	}
	if i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.Host == apis[0].Host }); i > 0 {
		members = slices.Concat(members[i:], members[:i])
	}
	started := b.startSequentially(members, needs, initialCluster)
	completesQuorum := quorumOf(len(members)) - 1
	b.earlyAPIStart = started[max(0, completesQuorum-1)]
	if b.sourceBytes() > quickLoadSize {
		b.earlyAPIStart = started[completesQuorum]
	}
	return started
}

func (b *builder) stopAll(members []cluster.Member, needs ...StepID) []StepID {
	var out []StepID
	for _, m := range members {
		out = append(out, b.add(m.Host, m.Name, action.StopMember{Member: m.Name}, needs...))
	}
	return out
}

const imageName = "image.db"

// runsOnNewWAL reports whether a member is running although its WAL ends before its db's applied
// index, which happens after the WAL is deleted. Such a WAL adds nothing to the db. It must not be
// replayed either: it keeps growing until the member is stopped, and then contradicts the db.
func runsOnNewWAL(m cluster.MemberFacts) bool {
	behind := slices.ContainsFunc(m.Disk.Value.Damage, func(d cluster.Damage) bool { return d.Kind == cluster.DamageBehind })
	return behind && m.Process.Value.Running
}

// salvage copies the db to the host that has the WAL, if necessary, and builds the image there.
func (b rebuilder) salvage(stops []StepID) StepID {
	if m, ok := b.sourceInProcess(); ok {
		return b.salvageLastCopy(m, stops)
	}
	s, db, wal := b.sourceFiles()
	s.Out = b.caseFile(wal.Host, imageName)
	if db.Host != wal.Host {
		copyDB := action.CopyFiles{FromHost: db.Host, From: s.DB, To: b.caseFile(wal.Host, "source.db")}
		s.DB, stops = copyDB.To, []StepID{b.add(wal.Host, db.Name+"-db", copyDB, stops...)}
	}
	return b.add(wal.Host, wal.Name, s, stops...)
}

// sourceFiles returns the files of a source that is not a snapshot, and whose db and WAL they are.
func (b rebuilder) sourceFiles() (s action.Salvage, db, wal cluster.Member) {
	src := b.plan.Source
	if c, ok := b.facts.Copy(src.Host, src.Path); ok && src.Kind == selection.FromCopy {
		db = cluster.Member{Name: src.Host, Host: src.Host}
		return action.Salvage{DB: c.DB(), WALDir: c.WAL()}, db, db
	}
	db, _ = b.facts.Config.Member(src.DB)
	wal, hasWAL := b.facts.Config.Member(src.Log)
	if !hasWAL {
		wal = db
	}
	s = action.Salvage{DB: db.DB(), Scattered: src.NeedsPageRecovery}
	sameMember, walFacts := src.DB == src.Log, b.memberFacts(wal.Name)
	if hasWAL && (!sameMember || !runsOnNewWAL(walFacts)) {
		s.WALDir = wal.WAL()
		s.Served = sameMember && walFacts.Live.Value.Linearizable.Value
	}
	if src.Base != nil { // the WAL is replayed on a backup, not on a member's db
		db.Name, db.Host, s.DB = "vault", src.Base.Host, src.Base.Path
	}
	if src.FromWALOnly() {
		db.Host, s.DB = wal.Host, ""
	}
	return s, db, wal
}

// buildAll copies the image to every host and builds each member's new data dir from it.
func (b rebuilder) buildAll(members []cluster.Member, image StepID, stops []StepID) []StepID {
	imageStep, _ := b.plan.Step(image)
	path := imagePath(imageStep.Action)
	imageOn := map[string]string{imageStep.Host: path}
	imageReady := map[string]StepID{imageStep.Host: image}
	var builds []StepID
	for _, m := range members {
		if _, ok := imageOn[m.Host]; !ok {
			imageOn[m.Host] = b.caseFile(m.Host, imageName)
			imageReady[m.Host] = b.add(m.Host, m.Host+"-image", action.CopyFiles{FromHost: imageStep.Host, From: path, To: imageOn[m.Host]}, image)
		}
		builds = append(builds, b.add(m.Host, m.Name, b.buildAction(m, members, imageOn[m.Host]), append([]StepID{imageReady[m.Host]}, stops...)...))
	}
	return builds
}

// buildAction returns the action that builds the data dir of m, in a cluster of members.
func (b rebuilder) buildAction(m cluster.Member, members []cluster.Member, image string) action.BuildMember {
	data, wal := b.dirSwaps(m)
	build := action.BuildMember{Member: m.Name, Image: image, Dir: data.build, Name: m.Name, PeerURLs: m.PeerURLs,
		InitialCluster: cluster.InitialCluster(members), Token: b.choices.Token, Bump: b.bump(), OwnerFrom: m.DataDir, Target: b.targetVersion(), Edits: b.choices.Quarantine.Edits,
		Prefix: b.choices.Quarantine.Prefix}
	if wal != nil {
		build.WALDir = wal.build
	} else if below, inside := m.WALBelow(data.live); inside {
		build.WALDir = filepath.Join(data.built, below)
	}
	return build
}

func imagePath(a action.Action) string {
	switch a := a.(type) {
	case action.Salvage:
		return a.Out
	case action.CheckImage:
		return a.Path
	default:
		return "" // the action produces no image
	}
}

// swap moves a member's directories aside and renames the new ones into their place.
func (b rebuilder) swap(m cluster.Member, builds []StepID) []StepID {
	data, wal := b.dirSwaps(m)
	steps := []StepID{b.swapOne(m, m.Name, data, builds)}
	if wal != nil {
		steps = append(steps, b.swapOne(m, m.Name+"-wal", *wal, builds))
	}
	return steps
}

// swapOne moves one directory aside once all builds are done, and renames its replacement into place.
func (b rebuilder) swapOne(m cluster.Member, subject string, mv dirSwap, builds []StepID) StepID {
	aside := b.add(m.Host, subject, action.SetAside{From: mv.live, To: mv.aside, LogFiles: mv.onlyWALFiles}, builds...)
	return b.add(m.Host, subject, action.PutInPlace{From: mv.built, To: mv.live, LogFiles: mv.onlyWALFiles}, aside)
}

// KeepsRevision reports whether the plan continues one of two histories unchanged, so that its
// revision is not raised above the other history's.
func (p Plan) KeepsRevision() bool {
	return p.Scenario == diagnose.Rewound && (p.Source.Kind == selection.FromQuorum || p.Source.Kind == selection.FromDisks)
}

// verifyEtcd waits for a quorum and then checks a canary write through every member.
func (b *builder) verifyEtcd(members []cluster.Member, needs []StepID) StepID {
	first := members[0]
	var names []string
	for _, m := range members {
		names = append(names, m.Name)
	}
	await := b.add(first.Host, first.Name, action.AwaitQuorum{Member: first.Name, Voters: len(members)}, needs...)
	b.plan.Expect.Members = names
	b.plan.Expect.MinRevision = b.diag.HighestRevision.Value
	if b.plan.KeepsRevision() {
		b.plan.Expect.MinRevision = 0
		b.warn("warning.other-history-seen",
			"The revision will not be raised. A controller or kubelet that has seen the other history can miss changes until it is restarted.")
	}
	if b.plan.Source.Kind != selection.FromDisks { // a WAL on disk may end with unacknowledged writes
		b.plan.Expect.MinRevision = max(b.plan.Expect.MinRevision, b.plan.Source.Reached())
	}
	return b.add(first.Host, first.Name, action.Canary{Through: first.Name, Members: names, Case: b.choices.Case}, await)
}
