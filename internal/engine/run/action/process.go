package action

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Started is the result of StartMember.
type Started struct {
	PID  int    `json:"pid"`
	Unit string `json:"unit,omitempty"`
	// InitialCluster is what the member was told for this start.
	InitialCluster string `json:"initialCluster,omitempty"`
	// Files are environment files of its unit that have this initial cluster now,
	// the old ones kept beside them; Note says why they have not.
	Files []string `json:"files,omitempty"`
	Note  string   `json:"note,omitempty"`
}

// Stopped is the result of StopMember.
type Stopped struct {
	Note string `json:"note"`
	// Idle tells that the member, a systemd unit, did not run when the step
	// began: there is nothing to start again.
	Idle bool `json:"idle,omitempty"`
}

// KindStopMember names StopMember.
const KindStopMember Kind = "stop-member"

// StopMember stops a member's process and makes sure that it stays down: its manifest or
// its unit is disabled until the member is started. Stopping what does not run is a
// success.
type StopMember struct {
	Member string `json:"member"`
	// Enabled leaves its unit to be started by whoever wants to.
	Enabled bool `json:"loose,omitempty"`
}

// Kind implements Action.
func (StopMember) Kind() Kind { return KindStopMember }

// Risk implements Action.
func (StopMember) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a StopMember) Traits() Traits {
	if a.Enabled {
		return Traits{Frees: member(a.Member), Spare: NeededForQuorum}
	}
	return Traits{Stops: member(a.Member), Spare: NeededForQuorum}
}

// Text implements Action.
func (a StopMember) Text() i18n.Text {
	if a.Enabled {
		return i18n.New("action.stop-member-loose", a.Member)
	}
	return i18n.New("action.stop-member", a.Member)
}

// done: no process runs the member, and its unit cannot be started. It was
// not watched for coming back; Do does that.
func (a StopMember) done(ctx context.Context, env Env) (State, any, error) {
	m, err := env.here(a.Member)
	if err != nil {
		return Unsure, nil, err
	}
	if pod, ok, err := env.pod(m); ok {
		if err != nil {
			return Unsure, nil, err
		}
		return down(ctx, pod)
	}
	f, err := node.Find(ctx, m)
	switch {
	case err != nil:
		return Unsure, nil, err
	case runs(f), m.Run.Systemd != "" && node.MemberDisabled(m) == a.Enabled:
		return No, nil, nil
	}
	return Yes, Stopped{Note: "not running"}, nil
}

func runs(f cluster.ProcessFacts) bool {
	return f.Running || f.Unit == "active" || f.Unit == "activating"
}

func (a StopMember) do(ctx context.Context, env Env, _ Progress) (any, error) {
	m, err := env.here(a.Member)
	if err != nil {
		return nil, err
	}
	out := Stopped{Note: "not running"}
	pod, ok, err := env.pod(m)
	switch {
	case err != nil:
	case ok:
		err = operate.Disable(ctx, pod)
	default:
		var f cluster.ProcessFacts
		f, err = node.Find(ctx, m)
		out.Idle = err == nil && m.Run.Systemd != "" && !runs(f)
		if err == nil {
			err = operate.Stop(ctx, m)
		}
		if err == nil && a.Enabled {
			err = operate.EnableMember(ctx, m)
		}
	}
	if err != nil {
		return nil, err
	}
	return out, nil
}

// KindStartMember names StartMember.
const KindStartMember Kind = "start-member"

// StartMember starts a member and waits until its process runs and its client
// port accepts connections.
type StartMember struct {
	Member string `json:"member"`
	// InitialCluster, when set, replaces the member's own flags for this one
	// start, with initial-cluster-state "existing": a learner needs it. After
	// that etcd ignores these flags. A static pod's manifest keeps it.
	InitialCluster string `json:"initialCluster,omitempty"`
	// Clients, instead of InitialCluster, are client URLs of the living cluster
	// from which the member list is taken as it is at run time.
	Clients []string `json:"clients,omitempty"`
	// Original is a case that may have rewritten the static pod's manifest; the
	// one from before returns.
	Original string `json:"original,omitempty"`
	// Back are the address changes that a rollback has made in the member's files.
	Back cluster.Moves `json:"back,omitempty"`
}

// member returns the member with all URLs at which it may answer once it runs.
func (a StartMember) member(env Env) (cluster.Member, error) {
	m, err := env.here(a.Member)
	m.ClientURLs, m.PeerURLs = a.Back.Extend(m.ClientURLs), a.Back.Extend(m.PeerURLs)
	return m, err
}

// Kind implements Action.
func (StartMember) Kind() Kind { return KindStartMember }

// Risk implements Action.
func (StartMember) Risk() Risk { return RiskLow }

// Traits implements Action.
func (a StartMember) Traits() Traits {
	return Traits{Frees: member(a.Member), Starts: true, Completes: KindRestartKubelet, Spare: NeededForQuorum}
}

// Text implements Action.
func (a StartMember) Text() i18n.Text { return i18n.New("action.start-member", a.Member) }

// done: a process runs the member and its client port accepts.
func (a StartMember) done(ctx context.Context, env Env) (State, any, error) {
	m, err := a.member(env)
	if err != nil {
		return Unsure, nil, err
	}
	f, err := node.Find(ctx, m)
	if err != nil {
		return Unsure, nil, err
	}
	if !f.Running || node.MemberDisabled(m) || node.Overridden(m) || !node.Accepts(ctx, m) {
		return No, nil, nil
	}
	return Yes, Started{PID: f.PID, Unit: f.Unit}, nil
}

// do is safe to repeat: a member that runs is only waited for, and etcd
// ignores the override once it has data.
func (a StartMember) do(ctx context.Context, env Env, _ Progress) (any, error) {
	m, err := a.member(env)
	if err != nil {
		return nil, err
	}
	list := a.InitialCluster
	if len(a.Clients) > 0 {
		if list, err = env.joinList(ctx, m, a.Clients); err != nil {
			return nil, i18n.Errorf("start %s: %w", m.Name, err)
		}
	}
	var f cluster.ProcessFacts
	o := operate.Override{InitialCluster: list, Case: filepath.Base(env.CaseDir), Original: a.Original}
	pod, ok, err := env.pod(m)
	switch {
	case err != nil:
	case ok:
		f, err = operate.Enable(ctx, pod, o)
	default:
		f, err = operate.Start(ctx, m, o)
	}
	if err != nil {
		return nil, err
	}
	operate.AwaitPeers(ctx, m, peerPatience)
	out := Started{PID: f.PID, Unit: f.Unit, InitialCluster: list}
	if out.Files, err = operate.KeepInitialCluster(ctx, m, o); err != nil {
		// The member runs: its environment file is for the day when it has no data.
		out.Note = err.Error()
	}
	return out, nil
}

// peerPatience is how long the next member to start waits for this one to answer
// its peers; past it both go on, only slower.
const peerPatience = 20 * time.Second

// joinList composes the initial cluster for a member that joins a living one,
// from the list of the first client URL whose quorum knows the member's peer
// URLs. Any other cluster that answers is passed over.
func (env Env) joinList(ctx context.Context, m cluster.Member, urls []string) (string, error) {
	var why []error
	for _, url := range urls {
		list, err := env.listAt(ctx, url)
		if err != nil {
			why = append(why, i18n.Errorf("%s: %w", url, err))
			continue
		}
		own, ok := etcd.ByPeerURLs(list, m.PeerURLs)
		if !ok {
			why = append(why, i18n.Errorf("%s: its cluster has no member with the peer URLs %s", url, strings.Join(m.PeerURLs, ",")))
			continue
		}
		return env.named(list, own.ID, m.Name), nil
	}
	return "", i18n.Errorf("ask the living cluster for its members: %w", errors.Join(why...))
}

func (env Env) listAt(ctx context.Context, url string) ([]cluster.MemberEntry, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c, err := etcd.Dial(ctx, []string{url}, env.Config.Client)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.MemberList(ctx)
}

// named writes a member list as etcd's --initial-cluster. etcd matches by peer
// URLs; a member that has not started has no name yet and gets the configured
// one, or its ID.
func (env Env) named(list []cluster.MemberEntry, own cluster.ID, name string) string {
	var parts []string
	for _, e := range list {
		n := e.Name
		switch {
		case e.ID == own:
			n = name
		case n == "":
			n = "member-" + e.ID.String()
			for _, m := range env.Config.Members {
				if _, ok := etcd.ByPeerURLs([]cluster.MemberEntry{e}, m.PeerURLs); ok {
					n = m.Name
				}
			}
		}
		for _, u := range e.PeerURLs {
			parts = append(parts, n+"="+u)
		}
	}
	return strings.Join(parts, ",")
}
