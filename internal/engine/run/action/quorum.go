package action

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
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

// KindAwaitQuorum is the Kind of AwaitQuorum.
const KindAwaitQuorum Kind = "await-quorum"

// AwaitQuorum waits until a linearizable read through the member succeeds, and the member list has at
// least Voters started voters.
type AwaitQuorum struct {
	Member string `json:"member"`
	Voters int    `json:"voters"`
}

// Kind implements Action.
func (AwaitQuorum) Kind() Kind { return KindAwaitQuorum }

// Risk implements Action.
func (AwaitQuorum) Risk() Risk { return RiskNone }

// Traits implements Action.
func (AwaitQuorum) Traits() Traits { return Traits{Awaits: RoleEtcd} }

// Text implements Action.
func (a AwaitQuorum) Text() i18n.Text {
	return i18n.New("action.await-quorum",
		"Wait until %s serves reads with a quorum of %d voting {member|members}", a.Member, a.Voters)
}

func (a AwaitQuorum) adapt(host string, l Remaining) (Action, string) {
	if len(l.Members) > 0 {
		a.Voters = min(a.Voters, l.Quorum)
		host, a.Member = l.memberOrFirst(host, a.Member)
	}
	return a, host
}

func (a AwaitQuorum) done(ctx context.Context, env Env) (State, any, error) {
	q, err := env.quorum(ctx, a)
	if err != nil {
		return No, nil, nil //nolint:nilerr // do waits and reports the error
	}
	return Yes, q, nil
}

func (a AwaitQuorum) do(ctx context.Context, env Env, _ Progress) (any, error) {
	// Fail early on unusable client certificates, which waiting would not fix.
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return nil, i18n.Errorf("wait for quorum through %s: %w", a.Member, err)
	}
	_ = c.Close()
	for range wait.UpTo(ctx, quorumTimeout+env.localLoadTime(), 100*time.Millisecond) {
		var q Quorum
		if q, err = env.quorum(ctx, a); err == nil {
			return q, nil
		}
	}
	return nil, i18n.Errorf("wait for quorum through %s: %w", a.Member, err)
}

// quorum queries the named member and counts the started voters. A member has a name in the member
// list only once it has started.
func (env Env) quorum(ctx context.Context, a AwaitQuorum) (Quorum, error) {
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

// KindCanary is the Kind of Canary.
const KindCanary Kind = "canary"

// Canary verifies that the cluster is serving. It writes a key under /salvor/canary/, observes the
// write in a watch, and reads the key back linearizably through every member.
type Canary struct {
	// Through is the member that receives the write.
	Through string   `json:"through"`
	Members []string `json:"members"`
	Case    string   `json:"case"`
}

// Kind implements Action.
func (Canary) Kind() Kind { return KindCanary }

// Risk implements Action.
func (Canary) Risk() Risk { return RiskNone }

// Traits implements Action.
func (Canary) Traits() Traits { return Traits{} }

// Text implements Action.
func (a Canary) Text() i18n.Text {
	return i18n.New("action.canary",
		"Test the cluster: write a key through %s, read it from every member and receive it in a watch", a.Through)
}

func (a Canary) adapt(host string, l Remaining) (Action, string) {
	if len(l.Members) > 0 {
		a.Members = slices.DeleteFunc(slices.Clone(a.Members), func(name string) bool {
			return !slices.ContainsFunc(l.Members, func(m cluster.Member) bool { return m.Name == name })
		})
		host, a.Through = l.memberOrFirst(host, a.Through)
	}
	return a, host
}

func (Canary) done(context.Context, Env) (State, any, error) { return No, nil, nil }

// do can be repeated, because each call writes a different value.
func (a Canary) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
