package execute

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd"
)

// Quorum is the result of AwaitQuorum.
type Quorum struct {
	Leader   cluster.ID `json:"leader"`
	Term     uint64     `json:"term"`
	Revision int64      `json:"revision"`
	Voters   []string   `json:"voters"`
}

const quorumTimeout = 60 * time.Second

type awaitQuorum struct{ action.AwaitQuorum }

func (a awaitQuorum) done(ctx context.Context, env Env) (action.State, any, error) {
	q, err := env.quorum(ctx, a.AwaitQuorum)
	if err != nil {
		return action.No, nil, nil //nolint:nilerr // do waits and reports the error
	}
	return action.Yes, q, nil
}

func (a awaitQuorum) do(ctx context.Context, env Env, _ Progress) (any, error) {
	// Fail early on unusable client certificates, which waiting would not fix.
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return nil, i18n.Errorf("wait for quorum through %s: %w", a.Member, err)
	}
	_ = c.Close()
	for range wait.UpTo(ctx, quorumTimeout+env.localLoadTime(), 100*time.Millisecond) {
		var q Quorum
		if q, err = env.quorum(ctx, a.AwaitQuorum); err == nil {
			return q, nil
		}
	}
	return nil, i18n.Errorf("wait for quorum through %s: %w", a.Member, err)
}

// quorum queries the named member and counts the started voters. A member has a name in the member
// list only once it has started.
func (env Env) quorum(ctx context.Context, a action.AwaitQuorum) (Quorum, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return Quorum{}, err
	}
	defer c.Close()
	if l := c.Linearizable(ctx); !l.OK || !l.Value {
		return Quorum{}, l.Explain().Err()
	}
	list, err := c.MemberList(ctx)
	if err != nil {
		return Quorum{}, err
	}
	s, err := c.Status(ctx)
	if err != nil {
		return Quorum{}, err
	}
	q := Quorum{Leader: s.Leader, Term: s.Term, Revision: s.Revision}
	for _, e := range list {
		if !e.Learner && e.Name != "" {
			q.Voters = append(q.Voters, e.Name)
		}
	}
	if len(q.Voters) < a.Voters {
		return q, i18n.Errorf("%d of %d {voter|voters} {1:2:has|have} started: %v", len(q.Voters), a.Voters, q.Voters)
	}
	return q, nil
}

// CanaryResult is the result of Canary.
type CanaryResult struct {
	Key      string   `json:"key"`
	Revision int64    `json:"revision"`
	Members  []string `json:"members"`
}

// canaryTTL is the time after which etcd deletes the key.
const canaryTTL = 60 * time.Second

type etcdCanary struct{ action.Canary }

func (etcdCanary) done(context.Context, Env) (action.State, any, error) { return action.No, nil, nil }

// do can be repeated, because each call writes a different value.
func (a etcdCanary) do(ctx context.Context, env Env, _ Progress) (any, error) {
	key := "/salvor/canary/" + a.Case
	value := time.Now().UTC().Format(time.RFC3339Nano)
	c, _, err := env.dialQuorum(ctx, a.Through)
	if err != nil {
		return nil, i18n.Errorf("canary: %w", err)
	}
	defer c.Close()
	loading := env.localLoadTime()
	writeCtx, cancel := context.WithTimeout(ctx, 20*time.Second+loading)
	defer cancel()
	rev, err := c.PutAndWatch(writeCtx, key, value, canaryTTL+loading)
	if err != nil {
		return nil, i18n.Errorf("canary: %w", err)
	}
	for _, name := range a.Members {
		if err := env.awaitCanary(ctx, name, key, value); err != nil {
			return nil, i18n.Errorf("canary: read through %s: %w", name, err)
		}
	}
	return CanaryResult{Key: key, Revision: rev, Members: a.Members}, nil
}

// awaitCanary reads the canary key linearizably through one member. It retries, in case the member is
// still loading its db.
func (env Env) awaitCanary(ctx context.Context, name, key, value string) error {
	c, err := env.dial(ctx, name)
	if err != nil {
		return err
	}
	defer c.Close()
	return wait.Retry(ctx, 15*time.Second+env.localLoadTime(), 250*time.Millisecond, func() error { return readCanary(ctx, c, key, value) })
}

func readCanary(ctx context.Context, c *etcd.Client, key, value string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	got, found, err := c.Read(ctx, key)
	switch {
	case err != nil:
		return err
	case !found:
		return i18n.Errorf("the key that was just written is missing, so the member is in another cluster or serves stale data")
	case got != value:
		return i18n.Errorf("the value differs from the one just written, so the member is in another cluster or serves stale data")
	}
	return nil
}
