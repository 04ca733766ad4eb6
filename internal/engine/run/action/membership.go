package action

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
)

// KindRemoveMember is the Kind of RemoveMember.
const KindRemoveMember Kind = "remove-member"

// RemoveMember removes a member from a live cluster, by its ID.
type RemoveMember struct {
	// Through is the member that the request is sent to.
	Through string     `json:"through"`
	ID      cluster.ID `json:"id"`
	Name    string     `json:"name"`
	// OnlyUnstarted makes the step fail if the member has started since the plan was made.
	OnlyUnstarted bool `json:"onlyUnstarted,omitempty"`
}

// Kind implements Action.
func (RemoveMember) Kind() Kind { return KindRemoveMember }

// Risk implements Action.
func (RemoveMember) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (RemoveMember) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a RemoveMember) Text() i18n.Text {
	return i18n.New("action.remove-member",
		"Remove %s (member ID %s) from the member list of the running cluster", a.Name, a.ID)
}

func (a RemoveMember) done(ctx context.Context, env Env) (State, any, error) {
	c, list, err := env.dialQuorum(ctx, a.Through)
	if err != nil {
		return Unsure, nil, err
	}
	defer c.Close()
	if hasID(list, a.ID) {
		return No, nil, nil
	}
	return Yes, note{"no member " + a.ID.String()}, nil
}

func hasID(list []cluster.MemberEntry, id cluster.ID) bool {
	return slices.ContainsFunc(list, func(e cluster.MemberEntry) bool { return e.ID == id })
}

func (a RemoveMember) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, list, err := env.dialQuorum(ctx, a.Through)
	if err != nil {
		return nil, i18n.Errorf("remove member %s: %w", a.Name, err)
	}
	defer c.Close()
	if a.OnlyUnstarted && slices.ContainsFunc(list, func(e cluster.MemberEntry) bool { return e.ID == a.ID && e.Name != "" }) {
		return nil, i18n.Errorf("member %s has started since the plan was made, so it is not removed", a.Name)
	}
	if err := c.RemoveMember(ctx, a.ID); err != nil && !errors.Is(err, etcd.ErrNotFound) {
		return nil, err
	}
	return note{"no member " + a.ID.String()}, nil
}

// KindAddLearner is the Kind of AddLearner.
const KindAddLearner Kind = "add-learner"

// AddLearner adds a non-voting member to a live cluster.
type AddLearner struct {
	// Through is the member that the request is sent to.
	Through  string   `json:"through"`
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	// NotID is the ID of the removed member. An entry with this ID is not the new learner.
	NotID cluster.ID `json:"notID"`
	// Rebuilt is true if this plan has created the cluster.
	Rebuilt bool `json:"rebuilt,omitempty"`
}

// Kind implements Action.
func (AddLearner) Kind() Kind { return KindAddLearner }

// Risk implements Action.
func (a AddLearner) Risk() Risk { return joinRisk(a.Rebuilt) }

// Traits implements Action.
func (a AddLearner) Traits() Traits { return joinTraits(a.Rebuilt) }

// Text implements Action.
func (a AddLearner) Text() i18n.Text {
	return i18n.New("action.add-learner",
		"Add %s to the running cluster as a learner (non-voting)", a.Name)
}

// done checks for a member with these peer URLs, other than the removed one. It may have started or
// been promoted since.
func (a AddLearner) done(ctx context.Context, env Env) (State, any, error) {
	c, list, err := env.dialToJoin(ctx, a.Through, a.Rebuilt)
	if err != nil {
		return Unsure, nil, err
	}
	defer c.Close()
	if e, ok := etcd.ByPeerURLs(list, a.PeerURLs); ok && e.ID != a.NotID {
		return Yes, e, nil
	}
	return No, nil, nil
}

func (a AddLearner) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, list, err := env.dialToJoin(ctx, a.Through, a.Rebuilt)
	if err != nil {
		return nil, i18n.Errorf("add learner %s: %w", a.Name, err)
	}
	defer c.Close()
	if e, ok := etcd.ByPeerURLs(list, a.PeerURLs); ok {
		if e.ID == a.NotID {
			return nil, i18n.Errorf("add learner %s: the old member %s with the peer URLs %s is still in the member list; remove it first",
				a.Name, e.ID, strings.Join(a.PeerURLs, ","))
		}
		return e, nil
	}
	// Members join a rebuilt cluster in turn, so another learner's host has died. etcd allows only one.
	if i := slices.IndexFunc(list, func(e cluster.MemberEntry) bool { return e.Learner }); i >= 0 && a.Rebuilt {
		if err := c.RemoveMember(ctx, list[i].ID); err != nil {
			return nil, err
		}
	}
	return c.AddLearner(ctx, a.PeerURLs)
}

// KindPromoteLearner is the Kind of PromoteLearner.
const KindPromoteLearner Kind = "promote-learner"

// PromoteLearner promotes the learner with these peer URLs to a voter once it has caught up.
//
// It runs on the learner's host, the only one that sees the leader's snapshot arrive.
type PromoteLearner struct {
	// Through is the member that the request is sent to.
	Through  string   `json:"through"`
	Name     string   `json:"name"`
	PeerURLs []string `json:"peerURLs"`
	// Rebuilt is true if this plan has created the cluster.
	Rebuilt bool `json:"rebuilt,omitempty"`
}

// Kind implements Action.
func (PromoteLearner) Kind() Kind { return KindPromoteLearner }

// Risk implements Action.
func (a PromoteLearner) Risk() Risk { return joinRisk(a.Rebuilt) }

// Traits implements Action.
func (a PromoteLearner) Traits() Traits { return joinTraits(a.Rebuilt) }

// Text implements Action.
func (a PromoteLearner) Text() i18n.Text {
	return i18n.New("action.promote-learner",
		"Promote %s to a voting member as soon as it has caught up", a.Name)
}

func (a PromoteLearner) done(ctx context.Context, env Env) (State, any, error) {
	c, list, err := env.dialToJoin(ctx, a.Through, a.Rebuilt)
	if err != nil {
		return Unsure, nil, err
	}
	defer c.Close()
	e, ok := etcd.ByPeerURLs(list, a.PeerURLs)
	switch {
	case !ok:
		return Unsure, unsuref("the cluster has no member with the peer URLs %s", strings.Join(a.PeerURLs, ",")), nil
	case e.Learner:
		return No, nil, nil
	}
	return Yes, e, nil
}

// do waits as long as the learner makes progress, which it reports in bytes or raft entries.
func (a PromoteLearner) do(ctx context.Context, env Env, progress Progress) (any, error) {
	c, list, err := env.dialToJoin(ctx, a.Through, a.Rebuilt)
	if err != nil {
		return nil, i18n.Errorf("promote learner %s: %w", a.Name, err)
	}
	defer c.Close()
	e, ok := etcd.ByPeerURLs(list, a.PeerURLs)
	if !ok {
		return nil, i18n.Errorf("promote learner %s: the cluster has no member with the peer URLs %s", a.Name, strings.Join(a.PeerURLs, ","))
	}
	if !e.Learner {
		return e, nil
	}
	watch := learnerWatch{env: env, name: a.Name, through: c, report: progress}
	watch.refreshGoal(ctx)
	stall := promoteStall + loadTime(watch.goal.DBSize)
	if a.Rebuilt {
		if err := watch.awaitLoaded(ctx, stall); err != nil {
			return nil, err
		}
	}
	if err := c.Promote(ctx, e.ID, stall, watch.advanced); err != nil {
		return nil, err
	}
	e.Learner = false
	return e, nil
}

// dialToJoin is like dialQuorum. After a rebuild it asks no other member, which could still be in the old cluster.
func (env Env) dialToJoin(ctx context.Context, through string, rebuilt bool) (*etcd.Client, []cluster.MemberEntry, error) {
	if m, ok := env.Config.Member(through); ok && rebuilt {
		env.Config.Members = []cluster.Member{m}
	}
	return env.dialQuorum(ctx, through)
}

// joinRisk is low in a rebuilt cluster, because a rollback replaces that as a whole.
func joinRisk(rebuilt bool) Risk {
	if rebuilt {
		return RiskLow
	}
	return RiskHigh
}

// joinTraits lets a rebuild go on without a member whose host has died.
func joinTraits(rebuilt bool) Traits {
	if rebuilt {
		return Traits{ChangesCluster: true, Optional: OptionalWithQuorum}
	}
	return Traits{ChangesCluster: true}
}
