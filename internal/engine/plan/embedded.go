package plan

import (
	"cmp"
	"net/url"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// embeds reports whether a host's components and kubelet start and stop with its member.
func embeds(cfg cluster.Config, host string) bool {
	_, ok := cfg.EmbeddedMember(host)
	return ok
}

// separateNodes returns the reachable nodes whose components and kubelet need steps of their own.
func (b *builder) separateNodes() []cluster.Node {
	return slices.DeleteFunc(b.reachableNodes(), func(n cluster.Node) bool { return embeds(b.facts.Config, n.Host) })
}

// prepareServer readies the server of a stopped embedded member for its start. a says which data it
// starts on. It returns the dependencies for the start, which are just needs for any other member.
func (b *builder) prepareServer(m cluster.Member, a action.PrepareServer, needs []StepID) []StepID {
	if !m.Embedded() {
		return needs
	}
	h, _ := b.facts.Config.Host(m.Host)
	a.Member, a.Token, a.Aside = m.Name, b.tokenOn(m.Host), replacedDir(h, b.choices.Case)+"-server"
	for _, o := range b.serverStart(m).Obstacles {
		a.Obstacles = append(a.Obstacles, o.Path)
	}
	for _, t := range b.serverStart(m).Tokens {
		if t.Configured && t.ID != b.token.id {
			b.warn("warning.token-overridden", "%[2]s on %[1]s sets another token. Salvor overrides it; correct it afterwards.", m.Host, t.Path)
		}
	}
	return []StepID{b.add(m.Host, m.Name, a, needs...)}
}

// fatalObstacle returns a file with which a member's server exits at every start, or "".
func (in *inputs) fatalObstacle(m cluster.Member) string {
	return cmp.Or(in.serverStart(m).PathsOf(cluster.ObstacleNewerFile)...)
}

// setSQLiteAside renames the SQLite files of a server. If it lost its etcd data again, it would
// otherwise serve them.
func (b *builder) setSQLiteAside(m cluster.Member, needs []StepID) (out []StepID) {
	db := b.serverStart(m).DatastorePath
	if db == "" {
		return nil
	}
	for _, suffix := range []string{"", "-wal", "-shm"} {
		a := action.SetAside{From: db + suffix, To: db + ".salvor-" + b.choices.Case + suffix}
		out = append(out, b.add(m.Host, m.Name+"-sqlite"+suffix, a, needs...))
	}
	return out
}

// joinTarget returns the member whose server m's settings name as the one to join.
func (in *inputs) joinTarget(m cluster.Member) (cluster.Member, bool) {
	target := in.facts.Config.Moves.Host(hostnameOf(in.serverStart(m).Joins))
	for _, other := range in.facts.Config.Members {
		atAddress := slices.ContainsFunc(other.PeerURLs, func(u string) bool { return hostnameOf(u) == target })
		if atAddress || strings.HasPrefix(target+".", other.Name+".") {
			return other, true
		}
	}
	return cluster.Member{}, false
}

// joinersFirst sorts the servers that others are set to join last. A starting server asks that one for
// the bootstrap data. The request fails at once if it is down, but hangs while it runs without a quorum.
func (in *inputs) joinersFirst(members []cluster.Member) []cluster.Member {
	joiners := map[string]int{}
	for _, m := range members {
		target, _ := in.joinTarget(m)
		joiners[target.Name]++
	}
	return slices.SortedStableFunc(slices.Values(members), func(x, y cluster.Member) int { return joiners[x.Name] - joiners[y.Name] })
}

func hostnameOf(rawURL string) string {
	u, err := url.Parse(rawURL)
	if err != nil {
		return ""
	}
	return u.Hostname()
}

// checkEmbedded applies to the recovery of embedded members. Their API servers and controllers run as
// soon as etcd does, so all files must be right before a start, and no part can be controlled separately.
func (p Plan) checkEmbedded(before ancestors) error {
	for _, s := range p.Steps {
		if !embeds(p.Config, s.Host) || p.Task != "" || p.Undoes != "" {
			continue
		}
		follows := func(kind action.Kind) bool {
			return slices.ContainsFunc(p.Steps, func(x Step) bool { return x.Host == s.Host && x.Action.Kind() == kind && before[s.ID][x.ID] })
		}
		unplaced := func(x Step) bool { return x.Action.Kind() == action.KindPutInPlace && !before[s.ID][x.ID] }
		var missing action.Kind
		switch s.Action.(type) {
		case action.DisableComponent, action.EnableComponent, action.RestartComponent, action.RestartKubelet, action.AddLearner:
			return i18n.Errorf("check plan: %s would control one part of a server that runs etcd", s.ID)
		case action.PrepareServer, action.SetAside:
			if !follows(action.KindStopMember) {
				missing = action.KindStopMember
			} else if !p.containsKind(before[s.ID], action.KindCheckToken) {
				missing = action.KindCheckToken
			}
		case action.StartMember:
			if !follows(action.KindPrepareServer) {
				missing = action.KindPrepareServer
			} else if slices.ContainsFunc(p.Steps, unplaced) {
				missing = action.KindPutInPlace
			}
		default:
		}
		if missing != "" {
			return i18n.Errorf("check plan: %s does not wait for any %s step", s.ID, missing)
		}
	}
	return nil
}
