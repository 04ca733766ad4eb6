package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// source is where a backup's snapshot comes from.
type source struct {
	host   *rpc.Host
	member cluster.Member
	live   cluster.LiveMember // zero if salvaged
	disk   cluster.DataDir    // zero if live
	// walFrom is the member whose WAL is replayed on this member's db. If it is nil, a salvage uses the
	// member's own WAL.
	walFrom  *source
	salvage  bool        // the member is stopped, so the snapshot is built from its data dir
	quorum   bool        // the member serves linearizable reads
	highest  int64       // the highest revision reported by any member of the cluster
	problems []i18n.Text // problems with the other members
}

// ErrNoSource reports that there is nothing to back up.
var ErrNoSource = i18n.Errorf("no member responded, and no data dir can be salvaged")

// Identity returns the identity of the cluster that a backup taken now would belong to. It works on
// stopped members too, but reads the kube-system UID only from a running one.
func Identity(ctx context.Context, fleet *rpc.Fleet) (catalog.Cluster, error) {
	if fleet.Config.Managed != nil {
		return managedIdentity(ctx, fleet.Config)
	}
	of := catalog.Cluster{Name: fleet.Config.Cluster}
	sources, err := chooseSources(ctx, fleet)
	if err != nil {
		return of, err
	}
	s := sources[0]
	if id := s.clusterID(); id != 0 {
		of.ID = id.String()
	}
	if s.salvage {
		return of, nil
	}
	data, err := s.host.Data(ctx, fleet.Config, s.member.Name, false)
	if err != nil {
		return of, i18n.Errorf("read the identity of the cluster: %w", err)
	}
	of.KubeSystemUID = data.KubeSystemUID
	return of, nil
}

// BestLiveMember returns the most advanced healthy member and its host. It returns ErrNoLiveMember if no
// healthy member responds.
func BestLiveMember(ctx context.Context, fleet *rpc.Fleet) (host *rpc.Host, member string, live cluster.LiveMember, err error) {
	best, problems, err := liveSources(ctx, fleet)
	if err == nil && len(best) == 0 {
		err = i18n.Errorf("%w: %s", ErrNoLiveMember, i18n.Join(problems, "; "))
	}
	if err != nil {
		return nil, "", cluster.LiveMember{}, err
	}
	return best[0].host, best[0].member.Name, best[0].live, nil
}

// ErrNoLiveMember reports that no healthy member responded.
var ErrNoLiveMember = i18n.Errorf("no healthy etcd member responded")

// clusterID returns the etcd cluster ID, or zero if the data does not record it.
func (s source) clusterID() cluster.ID {
	if s.salvage {
		return s.disk.ClusterID.Value
	}
	return s.live.ClusterID
}

// chooseSources lists the possible sources of a backup, best first. These are the healthy running
// members, most advanced first. If there are none, they are the stopped members, starting with the
// one whose WAL reaches furthest.
func chooseSources(ctx context.Context, fleet *rpc.Fleet) ([]source, error) {
	best, problems, err := liveSources(ctx, fleet)
	if err != nil || len(best) > 0 {
		return best, err
	}
	return stoppedSources(ctx, fleet, problems)
}

// liveSources lists the healthy members that respond, most advanced first, and the problems of the
// others.
func liveSources(ctx context.Context, fleet *rpc.Fleet) (best []source, problems []i18n.Text, err error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var alive []source
	for _, h := range etcdHosts(fleet) {
		wg.Go(func() {
			all, err := h.Members(ctx, fleet.Config)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				problems = append(problems, i18n.Textf("host %s: %v", h.Name, err))
			}
			for _, s := range all {
				if !s.Live.OK {
					problems = append(problems, i18n.Textf("member %s: %s", s.Member, s.Live.Explain()))
					continue
				}
				m, _ := fleet.Config.Member(s.Member)
				alive = append(alive, source{host: h, member: m, live: s.Live.Value,
					quorum: s.Live.Value.Linearizable.OK && s.Live.Value.Linearizable.Value})
			}
		})
	}
	wg.Wait()
	if err := ctx.Err(); err != nil {
		return nil, nil, err
	}
	sortTexts(problems)
	if best := mostAdvanced(alive, fleet.Config); len(best) > 0 {
		best[0].problems = problems
		return best, problems, nil
	}
	for _, s := range alive {
		problems = append(problems, i18n.Textf("member %s: %s", s.member.Name, unfitReason(s.live)))
	}
	return nil, problems, nil
}

func sortTexts(all []i18n.Text) {
	slices.SortFunc(all, func(a, b i18n.Text) int { return strings.Compare(a.String(), b.String()) })
}

// etcdHosts returns the hosts that run etcd members, so that workers are not waited for.
func etcdHosts(fleet *rpc.Fleet) []*rpc.Host {
	return slices.DeleteFunc(slices.Clone(fleet.Hosts()), func(h *rpc.Host) bool {
		return !slices.ContainsFunc(fleet.Config.Members, func(m cluster.Member) bool { return m.Host == h.Name })
	})
}

// unfitReason returns why a running member must not be the source of a backup, or the zero Text if
// it may be.
func unfitReason(m cluster.LiveMember) i18n.Text {
	switch {
	case m.Learner:
		return i18n.Textf("it is a learner")
	case m.Revision == 0:
		return i18n.Textf("it reports no revision")
	}
	for _, a := range m.Alarms.Value {
		if m.Alarms.OK && a.Type == "CORRUPT" && a.MemberID == m.MemberID {
			return i18n.Textf("it has a CORRUPT alarm")
		}
	}
	return i18n.Text{}
}

// clusterScore ranks the etcd clusters that the members belong to, if they disagree. A member that
// was bootstrapped again on its own is healthy and forms a quorum of one. As in package diagnose,
// knowing the configured members therefore counts for more than being healthy.
type clusterScore struct {
	serves      bool   // it has a quorum, and more than one configured member
	listed      int    // configured members in its member list
	votes       int    // members found to belong to it
	revision    int64  // the highest revision of a running member
	term, index uint64 // the end of the most advanced WAL of a stopped member
}

func (a clusterScore) compare(b clusterScore) int {
	return cmp.Or(cmp.Compare(boolToInt(a.serves), boolToInt(b.serves)), cmp.Compare(a.listed, b.listed), cmp.Compare(a.votes, b.votes),
		cmp.Compare(a.term, b.term), cmp.Compare(a.index, b.index), cmp.Compare(a.revision, b.revision))
}

func scoreClusters(all []source, cfg cluster.Config) map[cluster.ID]clusterScore {
	out := map[cluster.ID]clusterScore{}
	for _, s := range all {
		score, listed := out[s.clusterID()], s.countConfiguredMembers(cfg)
		if s.walFrom == nil { // count each member once
			score.votes++
		}
		score.listed = max(score.listed, listed)
		score.serves = score.serves || s.quorum && listed > 1
		score.revision = max(score.revision, s.live.Revision)
		if s.salvage {
			if t, i := s.replay().End(); t > score.term || t == score.term && i > score.index {
				score.term, score.index = t, i
			}
		}
		out[s.clusterID()] = score
	}
	return out
}

func (s source) countConfiguredMembers(cfg cluster.Config) int {
	list := s.live.Members.Value
	if s.salvage {
		list = s.disk.DB.Value.Members
	}
	n := 0
	for _, e := range list {
		if slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.HasJoinedAs(e) }) {
			n++
		}
	}
	return n
}

// ofBestCluster returns only the sources of the cluster with the best score, the greatest by order first.
func ofBestCluster(all []source, cfg cluster.Config, order func(a, b source) int) []source {
	scores := scoreClusters(all, cfg)
	slices.SortFunc(all, func(b, a source) int { // swapped, to sort in descending order
		x, y := a.clusterID(), b.clusterID()
		if x != y {
			return cmp.Or(scores[x].compare(scores[y]), cmp.Compare(y, x))
		}
		return order(a, b)
	})
	for i := range all {
		all[i].highest = scores[all[i].clusterID()].revision
		if all[i].clusterID() != all[0].clusterID() {
			return all[:i]
		}
	}
	return all
}

// mostAdvanced lists the healthy members of the best cluster. Members with a quorum come first, and
// then those with the highest revision.
func mostAdvanced(all []source, cfg cluster.Config) []source {
	all = slices.DeleteFunc(slices.Clone(all), func(s source) bool { return !unfitReason(s.live).IsZero() })
	return ofBestCluster(all, cfg, func(a, b source) int {
		return cmp.Or(cmp.Compare(boolToInt(a.quorum), boolToInt(b.quorum)),
			cmp.Compare(a.live.Revision, b.live.Revision), cmp.Compare(a.live.AppliedIndex, b.live.AppliedIndex),
			cmp.Compare(boolToInt(!a.isLeader()), boolToInt(!b.isLeader())), strings.Compare(b.member.Name, a.member.Name))
	})
}

func (s source) isLeader() bool { return s.live.Leader == s.live.MemberID }

// followersFirst moves the followers that are current ahead of the leader, through which every write
// passes. Under load the leader is nearly always the most advanced, but a follower that has just served a
// linearizable read has every write that was acknowledged before the backup began.
func followersFirst(sorted []source) []source {
	var first, rest []source
	for _, s := range sorted {
		// An entry adds at most one revision, so a member that lacks more revisions than entries has lost data.
		lacksRevisions, lacksEntries := sorted[0].live.Revision-s.live.Revision, int64(sorted[0].live.AppliedIndex-s.live.AppliedIndex)
		if s.quorum && !s.isLeader() && lacksRevisions <= lacksEntries {
			first = append(first, s)
		} else {
			rest = append(rest, s)
		}
	}
	return append(first, rest...)
}

func boolToInt(b bool) int {
	if b {
		return 1
	}
	return 0
}
