package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/run/action"
)

// rebuild makes a new cluster from one image: from the files of survivors, or
// from a snapshot. Nothing that exists is moved before every member's new data
// dir has been built and checked beside it.
func (b *builder) rebuild() {
	members := b.reachable()
	src := b.plan.Source
	mended := b.startupFiles(members, false)
	var stops []StepID
	var image StepID
	if src.Kind == diagnose.FromSnapshot {
		image = b.add(src.Host, src.Host, action.CheckImage{Path: src.Path, SHA256: src.SHA256})
		stops = b.stopAll(members, b.fence(image)...)
	} else {
		stops = b.stopAll(members, b.fence()...)
		image = b.salvage(stops)
	}
	mended = append(mended, b.startupFiles(members, true, stops...)...)
	b.recordPods()
	moved := b.readdressAll(stops)
	builds := b.buildAll(members, image, stops)
	placed := mended
	for _, m := range members {
		placed = append(placed, b.swap(m, builds)...)
	}
	started := b.startInTurn(members, slices.Concat(placed, moved, b.freshen(members, slices.Concat(stops, moved))), cluster.InitialCluster(members))
	b.release(b.redirect(b.prove(members, started)), true)
	b.plan.Expect.ContentFrom = image
	b.plan.Expect.BuiltBy = builds[0]
	b.plan.Expect.WatchRefusedFrom = max(1, b.plan.Expect.MinRevision)
	b.warn("watchers-relist")
	b.warnOfOtherIdentity()
	b.quotas(members)
	b.aftercare()
	if src.Loss.Doubt != nil && !src.Loss.Proven {
		b.plan.Warnings = append(b.plan.Warnings, *src.Loss.Doubt)
	}
}

// reachable gives the members whose host can be worked on; the others are left
// out and joined again later.
func (b *builder) reachable() []cluster.Member {
	var in []cluster.Member
	for _, m := range b.facts.Config.Members {
		if h, ok := b.facts.Host(m.Host); ok && h.Reached.OK {
			in = append(in, m)
			continue
		}
		b.leaveOut(m)
	}
	if len(in)%2 == 0 {
		b.warn("even", len(in))
	}
	return in
}

func (b *builder) stopAll(members []cluster.Member, needs ...StepID) []StepID {
	var out []StepID
	for _, m := range members {
		out = append(out, b.add(m.Host, m.Name, action.StopMember{Member: m.Name}, needs...))
	}
	return out
}

// imageName is the image's file in the case folder of every host.
const imageName = "image.db"

// runsOnNewLog reports whether a member runs although its log ends before what its db has
// applied, as it does after its WAL was deleted. That log adds nothing to the db. It must not be
// replayed either: it keeps growing until the member is stopped, and then contradicts the db.
func runsOnNewLog(m cluster.MemberFacts) bool {
	behind := slices.ContainsFunc(m.Disk.Value.Damage, func(d cluster.Damage) bool { return d.Kind == cluster.DamageBehind })
	return behind && m.Process.Value.Running
}

// salvage brings log and db together on the host of the log and makes the
// image there.
func (b *builder) salvage(stops []StepID) StepID {
	src := b.plan.Source
	if c, ok := b.facts.Copy(src.Host, src.Path); ok && src.Kind == diagnose.FromCopy {
		return b.add(src.Host, src.Host, action.Salvage{DB: c.DB(), WALDir: c.WAL(), Out: b.caseFile(src.Host, imageName)}, stops...)
	}
	db, _ := b.facts.Config.Member(src.DB)
	log, has := b.facts.Config.Member(src.Log)
	if !has {
		log = db
	}
	s := action.Salvage{DB: db.DB(), Out: b.caseFile(log.Host, imageName), Scattered: src.Scattered}
	if has && (src.DB != src.Log || !runsOnNewLog(b.memberFacts(log.Name))) {
		s.WALDir = log.WAL()
		s.Served = src.DB == src.Log && b.memberFacts(log.Name).Live.Value.Linearizable.Value
	}
	if src.Base != nil {
		db.Name, db.Host, s.DB = "vault", src.Base.Host, src.Base.Path
	}
	if src.LogAlone() {
		db.Host, s.DB = log.Host, ""
	}
	needs := stops
	if from := s.DB; db.Host != log.Host {
		s.DB = b.caseFile(log.Host, "source.db")
		needs = []StepID{b.add(log.Host, db.Name+"-db", action.CopyFiles{FromHost: db.Host, From: from, To: s.DB}, stops...)}
	}
	return b.add(log.Host, log.Name, s, needs...)
}

// buildAll brings the image to every host and builds each member from it.
func (b *builder) buildAll(members []cluster.Member, image StepID, stops []StepID) []StepID {
	made, _ := b.plan.Step(image)
	path := imagePath(made.Action)
	at := map[string]string{made.Host: path}
	ready := map[string]StepID{made.Host: image}
	var builds []StepID
	for _, m := range members {
		if _, ok := at[m.Host]; !ok {
			at[m.Host] = b.caseFile(m.Host, imageName)
			ready[m.Host] = b.add(m.Host, m.Host+"-image", action.CopyFiles{FromHost: made.Host, From: path, To: at[m.Host]}, image)
		}
		data, wal := b.moves(m)
		bm := action.BuildMember{Member: m.Name, Image: at[m.Host], Dir: data.build, Name: m.Name, PeerURLs: m.PeerURLs,
			InitialCluster: cluster.InitialCluster(members), Token: b.choices.Token, Bump: b.bump(), Like: m.DataDir, Target: b.target(), Edits: b.choices.Quarantine.Edits}
		if wal != nil {
			bm.WALDir = wal.build
		}
		builds = append(builds, b.add(m.Host, m.Name, bm, append([]StepID{ready[m.Host]}, stops...)...))
	}
	return builds
}

// bump is how far a rebuilt cluster is moved ahead of its source. A source far
// behind what clients have seen (a rebuilt cluster that was rolled back) has
// that gap added, or watches from there would stay open in silence.
func (b *builder) bump() int64 {
	gap := b.diag.HighestRevision.Value - b.plan.Source.Revision.Value
	if gap > b.choices.Bump/2 {
		return b.choices.Bump + gap
	}
	return b.choices.Bump
}

func imagePath(a action.Action) string {
	switch a := a.(type) {
	case action.Salvage:
		return a.Out
	case action.CheckImage:
		return a.Path
	default:
		return "" // makes no image
	}
}

// swap sets a member's folders aside and puts the built ones in their place.
func (b *builder) swap(m cluster.Member, builds []StepID) []StepID {
	data, wal := b.moves(m)
	steps := []StepID{b.swapOne(m, m.Name, data, builds)}
	if wal != nil {
		steps = append(steps, b.swapOne(m, m.Name+"-wal", *wal, builds))
	}
	return steps
}

func (b *builder) swapOne(m cluster.Member, subject string, mv move, builds []StepID) StepID {
	aside := b.add(m.Host, subject, action.SetAside{From: mv.live, To: mv.aside, LogFiles: mv.logFiles}, builds...)
	return b.add(m.Host, subject, action.PutInPlace{From: mv.built, To: mv.live, LogFiles: mv.logFiles}, aside)
}

// KeepsOwnCount tells a plan that goes on with one of two histories as it is: its revision is
// not raised above the other's.
func (p Plan) KeepsOwnCount() bool {
	return p.Scenario == diagnose.Rewound && (p.Source.Kind == diagnose.FromQuorum || p.Source.Kind == diagnose.FromDisks)
}

// prove ends a plan: quorum, then a canary through every member.
func (b *builder) prove(members []cluster.Member, needs []StepID) StepID {
	first := members[0]
	var all []string
	for _, m := range members {
		all = append(all, m.Name)
	}
	await := b.add(first.Host, first.Name, action.AwaitQuorum{Member: first.Name, Voters: len(members)}, needs...)
	b.plan.Expect.Members = all
	b.plan.Expect.MinRevision = b.diag.HighestRevision.Value
	if b.plan.KeepsOwnCount() {
		b.plan.Expect.MinRevision = 0
		b.warn("other-history-seen")
	}
	if b.plan.Source.Kind != diagnose.FromDisks { // whose logs end with what may never have been acknowledged
		b.plan.Expect.MinRevision = max(b.plan.Expect.MinRevision, b.plan.Source.Revision.Value)
	}
	return b.add(first.Host, first.Name, action.Canary{Through: first.Name, Members: all, Case: b.choices.Case}, await)
}
