package execute

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/etcd"
)

type compact struct{ action.Compact }

// done checks that the previous revision can no longer be read.
func (a compact) done(ctx context.Context, env Env) (action.State, any, error) {
	if a.Revision <= 1 {
		return action.Yes, note{"there is nothing below revision 1"}, nil
	}
	c, _, err := env.dialQuorum(ctx, a.Through)
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	err = c.CheckRevision(ctx, a.Revision-1)
	switch {
	case errors.Is(err, etcd.ErrCompacted):
		return action.Yes, compacted{a.Revision}, nil
	case err != nil:
		return action.Unsure, nil, err
	}
	return action.No, nil, nil
}

type compacted struct {
	Revision int64 `json:"revision"`
}

func (a compact) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

type defragment struct{ action.Defragment }

// done checks that few free pages are left. A db close to its quota is never done, because a
// compaction may not have freed its pages yet, and defragmenting again is harmless.
func (a defragment) done(ctx context.Context, env Env) (action.State, any, error) {
	c, err := env.dial(ctx, a.Member)
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	s, err := c.Status(ctx)
	if err != nil {
		return action.Unsure, nil, err
	}
	if worthDefragmenting(s) {
		return action.No, nil, nil
	}
	return action.Yes, Defragmented{BytesAfter: s.DBSize}, nil
}

// worthDefragmenting reports whether a db is above 80% of its quota, or over 15% and 1 MiB of it are free.
func worthDefragmenting(s cluster.LiveMember) bool {
	nearQuota := s.DBQuota > 0 && s.DBSize*10 > s.DBQuota*8
	dense := s.DBInUse*100 >= s.DBSize*85
	return nearQuota || !dense && s.DBSize-s.DBInUse >= 1<<20
}

// do defragments one member. A leader transfers its leadership first, so that the cluster is
// leaderless only during the transfer.
func (a defragment) do(ctx context.Context, env Env, _ Progress) (any, error) {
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

type disarmAlarm struct{ action.DisarmAlarm }

func (a disarmAlarm) done(ctx context.Context, env Env) (action.State, any, error) {
	c, alarms, err := env.alarms(ctx, a.Through, a.Type)
	if err != nil {
		return action.Unsure, nil, err
	}
	defer c.Close()
	if len(alarms) > 0 {
		return action.No, nil, nil
	}
	return action.Yes, Disarmed{Alarms: []cluster.Alarm{}}, nil
}

func (a disarmAlarm) do(ctx context.Context, env Env, _ Progress) (any, error) {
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
