package execute

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd"
)

type removeMember struct{ action.RemoveMember }

func (a removeMember) done(ctx context.Context, env Env) (action.State, any, error) {
	c, list, err := env.dialQuorum(ctx, a.Through)
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	if hasID(list, a.ID) {
		return action.No, nil, nil
	}
	return action.Yes, note{"no member " + a.ID.String()}, nil
}

func hasID(list []cluster.MemberEntry, id cluster.ID) bool {
	return slices.ContainsFunc(list, func(e cluster.MemberEntry) bool { return e.ID == id })
}

func (a removeMember) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

type addLearner struct{ action.AddLearner }

// done checks for a member with these peer URLs, other than the removed one. It may have started or
// been promoted since.
func (a addLearner) done(ctx context.Context, env Env) (action.State, any, error) {
	c, list, err := env.dialToJoin(ctx, a.Through, a.Rebuilt)
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	if e, ok := etcd.ByPeerURLs(list, a.PeerURLs); ok && e.ID != a.NotID {
		return action.Yes, e, nil
	}
	return action.No, nil, nil
}

func (a addLearner) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

type promoteLearner struct{ action.PromoteLearner }

func (a promoteLearner) done(ctx context.Context, env Env) (action.State, any, error) {
	c, list, err := env.dialToJoin(ctx, a.Through, a.Rebuilt)
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	e, ok := etcd.ByPeerURLs(list, a.PeerURLs)
	switch {
	case !ok:
		return action.Unsure, unsuref("the cluster has no member with the peer URLs %s", strings.Join(a.PeerURLs, ",")), nil
	case e.Learner:
		return action.No, nil, nil
	}
	return action.Yes, e, nil
}

// do waits as long as the learner makes progress, which it reports in bytes or raft entries.
func (a promoteLearner) do(ctx context.Context, env Env, progress Progress) (any, error) {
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
