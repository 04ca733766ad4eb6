package action

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
)

// Quorum is the result of AwaitQuorum.
type Quorum struct {
	Leader   cluster.ID `json:"leader"`
	Term     uint64     `json:"term"`
	Revision int64      `json:"revision"`
	Voters   []string   `json:"voters"`
}

// quorumLimit is how long AwaitQuorum waits.
const quorumLimit = 60 * time.Second

// KindAwaitQuorum names AwaitQuorum.
const KindAwaitQuorum Kind = "await-quorum"

// AwaitQuorum waits until a linearizable read through the member succeeds and
// the member list has this many started voters.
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
func (a AwaitQuorum) Text() i18n.Text { return i18n.New("action.await-quorum", a.Member, a.Voters) }

func (a AwaitQuorum) with(host string, l Left) (Action, string) {
	if len(l.Members) > 0 {
		a.Voters = min(a.Voters, l.Quorum)
		host, a.Member = l.instead(host, a.Member)
	}
	return a, host
}

// done tries once.
func (a AwaitQuorum) done(ctx context.Context, env Env) (State, any, error) {
	q, err := env.quorum(ctx, a)
	if err != nil {
		return No, nil, nil //nolint:nilerr // waiting is what Do is for
	}
	return Yes, q, nil
}

func (a AwaitQuorum) do(ctx context.Context, env Env, _ Progress) (any, error) {
	// Files that cannot be used today will not become better by waiting.
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return nil, i18n.Errorf("await quorum through %s: %w", a.Member, err)
	}
	_ = c.Close()
	for end := time.Now().Add(quorumLimit); ; {
		q, err := env.quorum(ctx, a)
		if err == nil {
			return q, nil
		}
		if ctx.Err() != nil || time.Now().After(end) {
			return nil, i18n.Errorf("await quorum through %s: %w", a.Member, err)
		}
		if serr := sleep(ctx, 100*time.Millisecond); serr != nil {
			return nil, i18n.Errorf("await quorum through %s: %w", a.Member, err)
		}
	}
}

// quorum asks this very member, and counts the voters that have started: a
// member has a name from then on.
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
		return q, i18n.Errorf("%d of %d voters have started: %v", len(q.Voters), a.Voters, q.Voters)
	}
	return q, nil
}

// Sung is the result of Canary.
type Sung struct {
	Key      string   `json:"key"`
	Revision int64    `json:"revision"`
	Members  []string `json:"members"`
}

// canaryLife is when etcd itself removes the key again.
const canaryLife = 60 * time.Second

// KindCanary names Canary.
const KindCanary Kind = "canary"

// Canary proves that the cluster serves: it writes a key under
// /salvor/canary/, reads it back linearizably through every member and sees it
// in a watch.
type Canary struct {
	// Through is the member that takes the write.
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
func (a Canary) Text() i18n.Text { return i18n.New("action.canary", a.Through) }

func (a Canary) with(host string, l Left) (Action, string) {
	if len(l.Members) > 0 {
		a.Members = slices.DeleteFunc(slices.Clone(a.Members), func(name string) bool {
			return !slices.ContainsFunc(l.Members, func(m cluster.Member) bool { return m.Name == name })
		})
		host, a.Through = l.instead(host, a.Through)
	}
	return a, host
}

// done: what it proves is true only at the time.
func (Canary) done(context.Context, Env) (State, any, error) { return No, nil, nil }

// do may be repeated: each run writes a value of its own.
func (a Canary) do(ctx context.Context, env Env, _ Progress) (any, error) {
	key := "/salvor/canary/" + a.Case
	value := time.Now().UTC().Format(time.RFC3339Nano)
	c, _, err := env.reach(ctx, a.Through)
	if err != nil {
		return nil, i18n.Errorf("canary: %w", err)
	}
	defer c.Close()
	one, cancel := context.WithTimeout(ctx, 20*time.Second)
	defer cancel()
	rev, err := c.PutSeen(one, key, value, canaryLife)
	if err != nil {
		return nil, i18n.Errorf("canary: %w", err)
	}
	for _, name := range a.Members {
		if err := env.hears(ctx, name, key, value); err != nil {
			return nil, i18n.Errorf("canary: through %s: %w", name, err)
		}
	}
	return Sung{Key: key, Revision: rev, Members: a.Members}, nil
}

// hears reads the canary linearizably through one member; one that has just
// started gets some seconds.
func (env Env) hears(ctx context.Context, name, key, value string) error {
	c, err := env.dial(ctx, name)
	if err != nil {
		return err
	}
	defer c.Close()
	for end := time.Now().Add(15 * time.Second); ; {
		err := heard(ctx, c, key, value)
		if err == nil || ctx.Err() != nil || time.Now().After(end) {
			return err
		}
		if serr := sleep(ctx, 250*time.Millisecond); serr != nil {
			return err
		}
	}
}

func heard(ctx context.Context, c *etcd.Client, key, value string) error {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	got, found, err := c.Read(ctx, key)
	switch {
	case err != nil:
		return err
	case !found:
		return i18n.Errorf("it does not find the key that was just written: it is in another cluster, or serves stale data")
	case got != value:
		return i18n.Errorf("it finds another value than was just written: it is in another cluster, or serves stale data")
	}
	return nil
}
