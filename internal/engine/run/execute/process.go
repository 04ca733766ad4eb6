package execute

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/operate"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Started is the result of StartMember.
type Started struct {
	PID  int    `json:"pid"`
	Unit string `json:"unit,omitempty"`
	// InitialCluster is the --initial-cluster that the member was given for this start.
	InitialCluster string `json:"initialCluster,omitempty"`
	// Files are the unit's environment files that now have this initial cluster. The originals are
	// kept next to them. Note explains a failure to update them.
	Files []string `json:"files,omitempty"`
	Note  string   `json:"note,omitempty"`
}

type stopMember struct{ action.StopMember }

// done checks that the member is not running and that its unit is disabled, or enabled if that was
// requested. Unlike do, it does not watch for the member coming back.
func (a stopMember) done(ctx context.Context, env Env) (action.State, any, error) {
	m, err := env.localMember(a.Member)
	if err != nil {
		return action.Unsure, nil, err
	}
	pod, isPod, err := env.memberPod(m)
	if err != nil {
		return action.Unsure, nil, err
	}
	if isPod {
		if state, _, err := disabledState(ctx, pod); state != action.Yes {
			return state, nil, err
		}
		return action.Yes, action.Stopped{Note: "disabled", At: time.Now()}, nil
	}
	f, err := node.Find(ctx, m)
	if err != nil {
		return action.Unsure, nil, err
	}
	wrongUnitState := m.Run.IsService() && node.MemberDisabled(m) == a.Enabled
	if isRunning(f) || wrongUnitState {
		return action.No, nil, nil
	}
	return action.Yes, action.Stopped{Note: "not running", At: time.Now()}, nil
}

func isRunning(f cluster.ProcessFacts) bool {
	return f.Running || f.Unit == "active" || f.Unit == "activating"
}

func (a stopMember) do(ctx context.Context, env Env, _ Progress) (any, error) {
	m, err := env.localMember(a.Member)
	if err != nil {
		return nil, err
	}
	out := action.Stopped{Note: "not running"}
	pod, isPod, err := env.memberPod(m)
	if err != nil {
		return nil, err
	}
	if isPod {
		err := operate.Disable(ctx, pod)
		out.At = time.Now()
		return out, err
	}
	f, err := node.Find(ctx, m)
	if err != nil {
		return nil, err
	}
	out.Idle = m.Run.IsService() && !isRunning(f)
	err = operate.Stop(ctx, m)
	if out.At = time.Now(); err != nil || !a.Enabled {
		return out, err
	}
	return out, operate.EnableMember(ctx, m)
}

type startMember struct{ action.StartMember }

// member returns the member with all URLs at which it may respond once it is running.
func (a startMember) member(env Env) (cluster.Member, error) {
	m, err := env.localMember(a.Member)
	m.ClientURLs, m.PeerURLs = a.Back.Extend(m.ClientURLs), a.Back.Extend(m.PeerURLs)
	return m, err
}

// done checks that the member is running and accepts connections on its client port.
func (a startMember) done(ctx context.Context, env Env) (action.State, any, error) {
	m, err := a.member(env)
	if err != nil {
		return action.Unsure, nil, err
	}
	f, err := node.Find(ctx, m)
	if err != nil {
		return action.Unsure, nil, err
	}
	overridden := node.Overridden(m) || distro.FirstStartFile(m) != ""
	if !f.Running || node.MemberDisabled(m) || overridden || !node.Accepts(ctx, m) {
		return action.No, nil, nil
	}
	return action.Yes, Started{PID: f.PID, Unit: f.Unit}, nil
}

// do is idempotent: it only waits for a member that is already running, and etcd ignores the override
// once it has data.
func (a startMember) do(ctx context.Context, env Env, _ Progress) (any, error) {
	m, err := a.member(env)
	if err != nil {
		return nil, err
	}
	initialCluster := a.InitialCluster
	if len(a.Clients) > 0 {
		// A member that has already joined needs no list, and the cluster may have no quorum without it.
		_, hasJoined := datadir.PeekClusterID(m.DataDir, m.WALDir)
		if initialCluster, err = env.initialClusterToJoin(ctx, m, a.Clients); err != nil && !hasJoined {
			return nil, i18n.Errorf("start %s: %w", m.Name, err)
		}
	}
	var f cluster.ProcessFacts
	override := operate.Override{InitialCluster: initialCluster, Case: filepath.Base(env.CaseDir), RestoreCase: a.Original}
	pod, isPod, err := env.memberPod(m)
	switch {
	case err != nil:
	case isPod:
		f, err = operate.Enable(ctx, pod, override)
	default:
		f, err = operate.Start(ctx, m, override)
	}
	if err != nil {
		return nil, err
	}
	operate.AwaitPeers(ctx, m, env.Config.Client, peerTimeout)
	out := Started{PID: f.PID, Unit: f.Unit, InitialCluster: initialCluster}
	if out.Files, err = operate.PersistInitialCluster(ctx, m, override); err != nil {
		// The member is running. Its environment file matters only if it loses its data later.
		out.Note = err.Error()
	}
	return out, nil
}

// peerTimeout is how long to wait for this member to respond to its peers before the next one starts.
// After a timeout, both still start, only more slowly.
const peerTimeout = 20 * time.Second

// initialClusterToJoin returns the --initial-cluster for a member that joins a live cluster. It
// uses the member list from the first client URL whose cluster has the member's peer URLs, and
// skips any other cluster that responds.
func (env Env) initialClusterToJoin(ctx context.Context, m cluster.Member, urls []string) (string, error) {
	var errs []error
	for _, url := range urls {
		list, err := env.memberListAt(ctx, url)
		if err != nil {
			errs = append(errs, i18n.Errorf("%s: %w", url, err))
			continue
		}
		entry, ok := etcd.ByPeerURLs(list, m.PeerURLs)
		if !ok {
			errs = append(errs, i18n.Errorf("%s: its cluster has no member with the peer URLs %s", url, strings.Join(m.PeerURLs, ",")))
			continue
		}
		return env.formatInitialCluster(list, entry.ID, m.Name), nil
	}
	return "", i18n.Errorf("get the member list of the live cluster: %w", errors.Join(errs...))
}

func (env Env) memberListAt(ctx context.Context, url string) ([]cluster.MemberEntry, error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	c, err := etcd.Dial(ctx, []string{url}, env.Config.Client)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	return c.MemberList(ctx)
}

// formatInitialCluster formats a member list as --initial-cluster. etcd matches the entries by peer
// URL. A member that has not started has no name yet, so it gets its configured name or one based
// on its ID.
func (env Env) formatInitialCluster(list []cluster.MemberEntry, joiningID cluster.ID, joiningName string) string {
	var parts []string
	for _, e := range list {
		n := e.Name
		switch {
		case e.ID == joiningID:
			n = joiningName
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
