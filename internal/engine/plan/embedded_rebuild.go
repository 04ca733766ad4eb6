package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// rebuildEmbedded is rebuild for embedded members. Their API servers stop and start with etcd.
func (b rebuilder) rebuildEmbedded() (err error) {
	members, source := b.rebuiltMembers(), b.tokenSourceOf(b.plan.Source)
	for _, m := range members {
		if by := b.serverStart(m).ManagedBy; by != "" {
			return i18n.Errorf("%w: %s manages %s, and must do its restores; restore a snapshot through %[2]s", ErrRefused, by, m.Name)
		}
	}
	if b.token, err = b.findToken(source); err != nil {
		return err
	}
	stops, image := b.stopForImage(members, source)
	corrected := b.removeForceFlag(members, otherThanStaticPods, stops...)
	readdressed := b.readdressAll(slices.Concat(stops, corrected))
	builds := b.buildAll(members, image, stops)
	b.plan.Expect.BuiltBy = builds[0]
	b.reregisterNodes()
	placed := slices.Concat(corrected, readdressed)
	for _, m := range members {
		placed = slices.Concat(placed, b.swap(m, builds), b.setSQLiteAside(m, builds))
	}
	var prepared []StepID
	for i, m := range members {
		build, _ := b.plan.Step(builds[i])
		prepared = append(prepared, b.prepareServer(m, action.PrepareServer{Image: build.Action.(action.BuildMember).Image}, placed)...)
		if n, ok := b.facts.Config.Node(m.Host); ok {
			b.restartedEarly = append(b.restartedEarly, n.NodeName())
		}
	}
	// They start together, because a server asks the one that it is set to join for the bootstrap data.
	// That request fails at once while the other is down, but hangs while it runs without a quorum.
	var started []StepID
	for _, m := range members {
		started = append(started, b.addOptional(m.Host, m.Name, action.StartMember{Member: m.Name}, prepared...))
	}
	b.finish(members, image, started)
	return nil
}

// stopForImage checks the token, stops the servers and produces the image. The token is checked first,
// unless only a salvage can read the source. After stops, the members' files may be changed.
func (b rebuilder) stopForImage(members []cluster.Member, source tokenSource) (stops []StepID, image StepID) {
	var checks []StepID
	if src := b.plan.Source; src.Kind == selection.FromSnapshot {
		image = b.add(src.Host, src.Host, action.CheckImage{Path: src.Path, SHA256: src.SHA256})
		checks = []StepID{image}
	}
	readable := source.member != "" || source.db != ""
	if readable {
		checks = []StepID{b.checkToken(source, members, checks...)}
	}
	b.recordPods() // the container runtime may stop with the server
	stops = b.stopSourceLast(members, b.disableControlPlane(slices.Concat(checks, b.beforeAPIServers)...))
	if image == "" {
		image = b.salvage(stops)
	}
	if !readable {
		source.db = b.caseFile(source.host, imageName)
		stops = append(stops, b.checkToken(source, members, image))
	}
	return stops, image
}

// stopSourceLast stops the members. While they could have a quorum, the one with the source's WAL stops
// last, because the others would otherwise acknowledge writes that it lacks.
func (b rebuilder) stopSourceLast(members []cluster.Member, needs []StepID) []StepID {
	if source, ok := b.sourceInProcess(); ok {
		return b.stopAroundLastCopy(source, members, needs)
	}
	i := slices.IndexFunc(members, func(m cluster.Member) bool { return m.Name == b.plan.Source.Log })
	if i < 0 || b.plan.quorumIsLost() {
		return b.stopAll(members, needs...)
	}
	others := b.stopAll(slices.Concat(members[:i], members[i+1:]), needs...)
	return append(others, b.stopAll(members[i:i+1], slices.Concat(needs, others)...)...)
}

// reregisterNodes makes the builds delete the passwords of the nodes that may have been reinstalled since
// the source was written: the servers that lack the cluster's data or, for old data, all reachable nodes.
// The builds also keep the servers' Nodes.
func (b rebuilder) reregisterNodes() {
	var names []string
	for _, n := range b.reachableNodes() {
		m, isServer := b.facts.Config.EmbeddedMember(n.Host)
		lacksData := isServer && containsMember(b.membersIn(cluster.StateLost, cluster.StateOtherCluster), m.Name)
		if lacksData || b.plan.RestoresOldData() {
			names = append(names, n.NodeName())
		}
	}
	for i, s := range b.plan.Steps {
		if a, ok := s.Action.(action.BuildMember); ok {
			a.Reregister, a.KeepNodes = names, true
			b.plan.Steps[i].Action = a
		}
	}
	if len(names) > 0 {
		b.warnPasswordsDeleted(strings.Join(names, ", "))
	}
}

func (b *builder) warnPasswordsDeleted(nodes string) {
	b.warn("warning.node-passwords",
		"The stored node passwords of %s are deleted, in case a host was reinstalled. Each node stores its password again when it starts.", nodes)
}
