package action

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/etcd"
)

// KindCompact is the Kind of Compact.
const KindCompact Kind = "compact"

// Compact discards the history below a revision.
type Compact struct {
	// Through is the member that the request is sent to.
	Through  string `json:"through"`
	Revision int64  `json:"revision"`
}

// Kind implements Action.
func (Compact) Kind() Kind { return KindCompact }

// Risk implements Action.
func (Compact) Risk() Risk { return RiskHigh }

// Traits implements Action.
func (Compact) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a Compact) Text() i18n.Text {
	return i18n.New("action.compact",
		"Compact the history below revision %d; current values are kept", a.Revision)
}

// done checks that the previous revision can no longer be read.
func (a Compact) done(ctx context.Context, env Env) (State, any, error) {
	if a.Revision <= 1 {
		return Yes, note{"there is nothing below revision 1"}, nil
	}
	c, _, err := env.dialQuorum(ctx, a.Through)
	if err != nil {
		return Unsure, nil, err
	}
	defer c.Close()
	err = c.CheckRevision(ctx, a.Revision-1)
	switch {
	case errors.Is(err, etcd.ErrCompacted):
		return Yes, compacted{a.Revision}, nil
	case err != nil:
		return Unsure, nil, err
	}
	return No, nil, nil
}

type compacted struct {
	Revision int64 `json:"revision"`
}

func (a Compact) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, _, err := env.dialQuorum(ctx, a.Through)
	if err != nil {
		return nil, i18n.Errorf("compact: %w", err)
	}
	defer c.Close()
	if err := c.Compact(ctx, a.Revision); err != nil && !errors.Is(err, etcd.ErrCompacted) {
		return nil, err
	}
	return compacted{a.Revision}, nil
}

// Defragmented is the result of Defragment.
type Defragmented struct {
	BytesBefore int64 `json:"bytesBefore"`
	BytesAfter  int64 `json:"bytesAfter"`
}

// KindDefragment is the Kind of Defragment.
const KindDefragment Kind = "defragment"

// Defragment rewrites a member's db without its free pages. The member does not respond in the
// meantime, so a leader transfers its leadership first.
type Defragment struct {
	Member string `json:"member"`
}

// Kind implements Action.
func (Defragment) Kind() Kind { return KindDefragment }

// Risk implements Action.
func (Defragment) Risk() Risk { return RiskLow }

// Traits implements Action.
func (Defragment) Traits() Traits { return Traits{ChangesCluster: true} }

// Text implements Action.
func (a Defragment) Text() i18n.Text {
	return i18n.New("action.defragment",
		"Defragment %s; it does not respond while this runs", a.Member)
}

// done checks that few free pages are left. A db close to its quota is never done, because a
// compaction may not have freed its pages yet, and defragmenting again is harmless.
func (a Defragment) done(ctx context.Context, env Env) (State, any, error) {
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return Unsure, nil, err
	}
	defer c.Close()
	s, err := c.Status(ctx)
	if err != nil {
		return Unsure, nil, err
	}
	if worthDefragmenting(s) {
		return No, nil, nil
	}
	return Yes, Defragmented{BytesAfter: s.DBSize}, nil
}

// worthDefragmenting reports whether a db is above 80% of its quota, or over 15% and 1 MiB of it are free.
func worthDefragmenting(s cluster.LiveMember) bool {
	nearQuota := s.DBQuota > 0 && s.DBSize*10 > s.DBQuota*8
	dense := s.DBInUse*100 >= s.DBSize*85
	return nearQuota || !dense && s.DBSize-s.DBInUse >= 1<<20
}

// do defragments one member. A leader transfers its leadership first, so that the cluster is
// leaderless only during the transfer.
func (a Defragment) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return nil, i18n.Errorf("defragment %s: %w", a.Member, err)
	}
	defer c.Close()
	before, err := awaitCompaction(ctx, c)
	if err != nil {
		return nil, i18n.Errorf("defragment %s: %w", a.Member, err)
	}
	if before.Leader == before.MemberID {
		if err := env.transferLeadership(ctx, c, before); err != nil {
			return nil, i18n.Errorf("defragment %s: %w", a.Member, err)
		}
	}
	if err := c.Defragment(ctx); err != nil {
		return nil, i18n.Errorf("%s: %w", a.Member, err)
	}
	after, err := c.Status(ctx)
	if err != nil {
		return nil, i18n.Errorf("defragment %s: %w", a.Member, err)
	}
	return Defragmented{BytesBefore: before.DBSize, BytesAfter: after.DBSize}, nil
}

// awaitCompaction waits until the member's size in use stops shrinking. Each member
// frees the pages of a compaction in the background.
func awaitCompaction(ctx context.Context, c *etcd.Client) (cluster.LiveMember, error) {
	last, err := c.Status(ctx)
	if err != nil {
		return last, err
	}
	for stableChecks := 0; stableChecks < 2; {
		if err := wait.Sleep(ctx, 300*time.Millisecond); err != nil {
			return last, err
		}
		now, err := c.Status(ctx)
		if err != nil {
			return last, err
		}
		stableChecks++
		if now.DBInUse < last.DBInUse {
			stableChecks = 0
		}
		last = now
	}
	return last, nil
}

// transferLeadership moves the leadership to the running voter with the highest applied index. If
// there is none, as in a single-member cluster, it does nothing.
func (env Env) transferLeadership(ctx context.Context, c *etcd.Client, leader cluster.LiveMember) error {
	var best cluster.LiveMember
	for _, m := range env.Config.Members {
		s, err := env.statusOf(ctx, m)
		isFollower := s.ClusterID == leader.ClusterID && s.MemberID != leader.MemberID && !s.Learner && s.Leader == leader.MemberID
		if err == nil && isFollower && s.AppliedIndex >= best.AppliedIndex {
			best = s
		}
	}
	if best.MemberID == 0 {
		return nil
	}
	return c.MoveLeader(ctx, best.MemberID)
}

func (env Env) statusOf(ctx context.Context, m cluster.Member) (cluster.LiveMember, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	c, err := etcd.DialMember(ctx, m, env.Config.Client)
	if err != nil {
		return cluster.LiveMember{}, err
	}
	defer c.Close()
	return c.Status(ctx)
}

// Disarmed is the result of DisarmAlarm: the alarms that were cleared.
type Disarmed struct {
	Alarms []cluster.Alarm `json:"alarms"`
}

// alarms returns the cluster's alarms of one type, and a client that the caller must close. A member
// that has just served a quorum read has applied every earlier alarm.
func (env Env) alarms(ctx context.Context, through, kind string) (*etcd.Client, []cluster.Alarm, error) {
	c, _, err := env.dialQuorum(ctx, through)
	if err != nil {
		return nil, nil, err
	}
	s, err := c.Status(ctx)
	if err == nil && !s.Alarms.OK {
		err = s.Alarms.Explain().Err()
	}
	if err != nil {
		return nil, nil, errors.Join(err, c.Close())
	}
	return c, slices.DeleteFunc(s.Alarms.Value, func(al cluster.Alarm) bool { return al.Type != kind }), nil
}

// KindDisarmAlarm is the Kind of DisarmAlarm.
const KindDisarmAlarm Kind = "disarm-alarm"

// DisarmAlarm clears one type of alarm on all members, once its cause is gone.
type DisarmAlarm struct {
	// Through is the member that the request is sent to.
	Through string `json:"through"`
	Type    string `json:"type"`
}

// Kind implements Action.
func (DisarmAlarm) Kind() Kind { return KindDisarmAlarm }

// Risk implements Action.
func (DisarmAlarm) Risk() Risk { return RiskLow }

// Traits implements Action.
func (DisarmAlarm) Traits() Traits { return Traits{} }

// Text implements Action.
func (a DisarmAlarm) Text() i18n.Text {
	return i18n.New("action.disarm-alarm", "Disarm the %s alarm", a.Type)
}

func (a DisarmAlarm) done(ctx context.Context, env Env) (State, any, error) {
	c, alarms, err := env.alarms(ctx, a.Through, a.Type)
	if err != nil {
		return Unsure, nil, err
	}
	defer c.Close()
	if len(alarms) > 0 {
		return No, nil, nil
	}
	return Yes, Disarmed{Alarms: []cluster.Alarm{}}, nil
}

func (a DisarmAlarm) do(ctx context.Context, env Env, _ Progress) (any, error) {
	c, alarms, err := env.alarms(ctx, a.Through, a.Type)
	if err != nil {
		return nil, i18n.Errorf("disarm alarm %s: %w", a.Type, err)
	}
	defer c.Close()
	done := Disarmed{Alarms: []cluster.Alarm{}}
	for _, al := range alarms {
		if err := c.Disarm(ctx, al); err != nil {
			return nil, err
		}
		done.Alarms = append(done.Alarms, al)
	}
	return done, nil
}
