package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Rebuild is a way to give all members the source's data. The zero value selects the faster one.
type Rebuild string

const (
	// RebuildAll builds every member's data dir before any member starts.
	RebuildAll Rebuild = "all"
	// RebuildOne builds one member and serves from it, while the others join as learners.
	RebuildOne Rebuild = "one"
)

// AvoidsCopies reports whether a db of this size is to be written only once before it is served.
func (r Rebuild) AvoidsCopies(size int64) bool {
	return r == RebuildOne || r == "" && size > cluster.LargeDB
}

// ServesFirst reports whether the plan rebuilds one member, which the others join.
func (p Plan) ServesFirst() bool { return p.HasStep(action.KindCheckHash) }

// seedMember returns the member to serve from. It reports false if all members are to be built.
func (b rebuilder) seedMember(members []cluster.Member) (cluster.Member, bool) {
	if !b.choices.Rebuild.AvoidsCopies(b.sourceBytes()) {
		return cluster.Member{}, false
	}
	seed, obstacle := b.findSeed(members)
	if !obstacle.IsZero() {
		b.warnOfBuildingAll(obstacle)
	}
	return seed, obstacle.IsZero()
}

// warnOfBuildingAll explains why the plan does not follow --rebuild one.
func (b rebuilder) warnOfBuildingAll(reason i18n.Text) {
	if b.choices.Rebuild == RebuildOne {
		b.plan.Warnings = append(b.plan.Warnings, i18n.Textf("--rebuild one has no effect, because %s.", reason))
	}
}

// findSeed returns the member that can be built straight from the source, or why there is none.
func (b rebuilder) findSeed(members []cluster.Member) (seed cluster.Member, obstacle i18n.Text) {
	host, db := b.plan.Source.Host, sourceDB(b.facts, b.diag, b.plan.Source)
	if b.plan.Source.Kind != selection.FromSnapshot {
		files, dbOwner, walOwner := b.sourceFiles()
		_, inProcess := b.sourceInProcess()
		if inProcess || files.Scattered || files.DB == "" || dbOwner.Host != walOwner.Host || !b.sourceDBIsIntact(dbOwner) {
			return seed, i18n.Textf("the data has to be assembled first")
		}
		host = walOwner.Host
	}
	nearQuota := func(m cluster.Member) bool { return b.quota(m) > 0 && db.Size > b.quota(m)/10*9 }
	fixedWAL := func(m cluster.Member) bool { return b.memberFacts(m.Name).Disk.Value.WALFixed }
	i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.Host == host })
	cannotJoin := func(m cluster.Member) bool {
		start := b.memberFacts(m.Name).Start.Value
		return m.Name != members[i].Name && (start.Refuses != "" || len(start.MissingFiles) > 0)
	}
	switch {
	case len(db.Alarms) > 0 || slices.ContainsFunc(members, nearQuota): // the seed keeps the source's free pages
		return seed, i18n.Textf("the db has an alarm or is near its quota")
	case slices.ContainsFunc(members, fixedWAL): // a learner could not create its WAL
		return seed, i18n.Textf("a WAL dir is a mount point or a link")
	case b.choices.Takeover != nil:
		return seed, i18n.Textf("the cluster is a standby")
	case i < 0:
		return seed, i18n.Textf("the source's host has no member")
	case slices.ContainsFunc(members, cannotJoin): // checkStartup would refuse the plan
		return seed, i18n.Textf("a member cannot be configured to join")
	}
	return members[i], i18n.Text{}
}

// sourceDBIsIntact is false if a salvage may have to fall back on the WAL alone.
func (b rebuilder) sourceDBIsIntact(owner cluster.Member) bool {
	src, disk := b.plan.Source, b.memberFacts(owner.Name).Disk.Value
	if c, ok := b.facts.Copy(src.Host, src.Path); ok {
		disk = c.Disk.Value
	}
	damaged := slices.ContainsFunc(disk.Damage, func(d cluster.Damage) bool { return d.Kind == cluster.DamageDB || d.Kind == cluster.DamageDBTruncated })
	return src.Base != nil || disk.DB.OK && !damaged
}

// serveFirst builds and checks one member, starts an API server on it, and joins the others in turn.
// imageChecked is the step that checks a snapshot, or "" for another source.
func (b rebuilder) serveFirst(first cluster.Member, members []cluster.Member, imageChecked StepID, stops, corrected []StepID) {
	others := slices.DeleteFunc(slices.Clone(members), func(m cluster.Member) bool { return m.Name == first.Name })
	build := b.seedAction(first)
	buildNeeds := stops
	if imageChecked != "" && b.plan.Scenario == diagnose.AllLost { // no member has usable data, and the build writes only a new directory
		buildNeeds = []StepID{imageChecked}
	}
	built := b.add(first.Host, first.Name, build, buildNeeds...)
	movable := append(slices.Clone(stops), built)
	b.plan.Expect.BuiltBy, b.seedHost = built, first.Host
	placed := slices.Concat(corrected, b.swap(first, movable))
	for _, m := range others { // now, so that a reboot cannot bring the old cluster back beside the new one
		placed = append(placed, b.setAside(m, movable...)...)
	}
	placed = append(placed, b.restartMemberKubelets(members, stops)...)
	started := b.add(first.Host, first.Name, b.startAction(first, cluster.InitialCluster(members)), placed...)
	checked := b.add(first.Host, first.Name, action.CheckHash{Member: first.Name, Built: build.Dir}, started)
	last := b.add(first.Host, first.Name+"-alone", action.Canary{Through: first.Name, Members: []string{first.Name}, Case: b.choices.Case}, checked)
	apis := b.apiServerNodes()
	if len(apis) > 0 {
		_, last = b.enableFirstAPIServer(apis[0], last)
	}
	for _, m := range others {
		last = b.join(m, first, last)
	}
	if len(others) > 0 {
		b.warn("warning.single-copy",
			"New writes are only on %s until %s has joined; --rebuild all avoids that.", first.Name, others[0].Name)
	}
	// The controllers come last. They would evict the pods of a node whose kubelet waits for its own API server.
	if last = b.verifyEtcd(members, []StepID{last}); len(apis) > 0 {
		b.enableRest(apis, last, last, true)
	}
	b.conclude(members, checked)
}

func (b rebuilder) seedAction(m cluster.Member) action.BuildMember {
	image, seed := b.plan.Source.Path, &action.Seed{MoveImage: wasFetched(b.plan.Source.Path, b.choices.Case)}
	if b.plan.Source.Kind != selection.FromSnapshot {
		files, _, _ := b.sourceFiles()
		image, seed = files.DB, &action.Seed{Files: files.Source()}
	}
	build := b.buildAction(m, []cluster.Member{m}, image)
	build.Seed = seed
	return build
}

// join adds a member to the rebuilt cluster. All steps run on its own host, so a dead host adds no learner.
func (b rebuilder) join(m, first cluster.Member, after StepID) StepID {
	learner := b.add(m.Host, m.Name, action.AddLearner{Through: first.Name, Name: m.Name, PeerURLs: m.PeerURLs, Rebuilt: true}, after)
	start := b.add(m.Host, m.Name, action.StartMember{Member: m.Name, Clients: first.ClientURLs}, learner)
	return b.add(m.Host, m.Name, action.PromoteLearner{Through: first.Name, Name: m.Name, PeerURLs: m.PeerURLs, Rebuilt: true}, start)
}
