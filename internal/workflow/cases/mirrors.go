package cases

import (
	"cmp"
	"context"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow"
)

// mirrors lists the cases mirrored on the hosts, one line per case. A host that cannot be queried
// gets a line of its own, with the error.
func mirrors(ctx context.Context, hosts []*rpc.Host) []Line {
	var out []Line
	byHost := wait.Parallel(hosts, func(h *rpc.Host) []Line { return mirrorsOn(ctx, h) })
	for i, lines := range byHost {
		for _, l := range lines {
			if l.Err != nil {
				out = append(out, l)
				continue
			}
			at := slices.IndexFunc(out, func(o Line) bool { return o.Name == l.Name })
			if at < 0 {
				at, out = len(out), append(out, l)
			}
			known := &out[at]
			if stateRank(l.State) > stateRank(known.State) {
				known.State = l.State // this mirror has more of the journal
			}
			known.Mirrors = append(known.Mirrors, hosts[i].Name)
			known.Where = "mirror on " + strings.Join(known.Mirrors, ", ")
		}
	}
	return markRolledBack(out)
}

// stateRank orders case states by progress, to compare the mirrors of one case.
func stateRank(state string) int {
	return slices.Index([]string{stateSeen, statePlanned, stateInterrupted, stateDone}, state)
}

func listMirrors(ctx context.Context, h *rpc.Host) (*transport.Client, []transport.CaseInfo, error) {
	client, err := h.Client(ctx)
	if err != nil {
		return nil, nil, err
	}
	all, err := client.ListCases(ctx)
	return client, all, err
}

func mirrorsOn(ctx context.Context, h *rpc.Host) (out []Line) {
	client, all, err := listMirrors(ctx, h)
	if err != nil {
		return []Line{{Name: "?", Where: h.Name, State: err.Error(), Err: err}}
	}
	for _, info := range all {
		c, _ := readMirror(ctx, client, info.Case) // an unreadable journal counts as not started
		l := Line{Name: info.Case, State: stateOf(c)}
		if c.Plan != nil {
			l.Scenario = cmp.Or(string(c.Plan.Task), string(c.Plan.Scenario))
		}
		out = append(out, l)
	}
	return out
}

// interruptedCase finds the single interrupted case, locally or else on the hosts. from is the host
// whose mirror must be fetched, or "" for a local case.
func interruptedCase(ctx context.Context, w *workflow.Workflow) (name, from string, err error) {
	lines, err := localCases(w.Cases)
	if err != nil {
		return "", "", err
	}
	if cfg, err := w.Config(); err == nil { // ignore the cases of other clusters
		lines = slices.DeleteFunc(lines, func(l Line) bool { return l.clusterName != "" && l.clusterName != cfg.Cluster })
	}
	if name, err = onlyInterrupted(lines); name != "" || err != nil {
		return name, "", err
	}
	return mirroredCase(ctx, w, "")
}

// mirroredCase finds the named case on the hosts, or the interrupted one if name is empty.
func mirroredCase(ctx context.Context, w *workflow.Workflow, name string) (found, from string, err error) {
	fleet, err := configuredFleet(w)
	if err != nil {
		return "", "", err
	}
	defer fleet.Close()
	lines := mirrors(ctx, fleet.Hosts())
	found = name
	if name == "" { // a named case is accepted in any state
		if found, err = onlyInterrupted(lines); err != nil {
			return "", "", err
		}
	}
	i := slices.IndexFunc(lines, func(l Line) bool { return l.Name == found && l.Err == nil })
	if i < 0 {
		return "", "", i18n.WithHint(i18n.Errorf("no interrupted case found, locally or on any host"), "`salvor case list` lists all cases; `salvor recover` starts a new one")
	}
	return found, lines[i].Mirrors[0], nil
}

// onlyInterrupted returns the interrupted case in a list, or "" if there is none. It fails if there
// are several.
func onlyInterrupted(lines []Line) (string, error) {
	var names []string
	for _, l := range lines {
		unverified := l.State == stateDone && l.unverified
		// A setup is usually completed by running it again, and must not get in the way of a later recovery.
		// A result cannot be verified after another case has changed it.
		superseded := (l.Scenario == string(plan.TaskProtect) || unverified) && slices.ContainsFunc(lines, func(o Line) bool {
			return o.Name > l.Name && o.Err == nil && o.State != stateSeen && o.State != statePlanned
		})
		if (l.State == stateInterrupted || unverified) && !superseded {
			names = append(names, l.Name)
		}
	}
	if len(names) <= 1 {
		return cmp.Or(names...), nil
	}
	return "", i18n.WithHint(workflow.Usage(i18n.Errorf("%d {case was|cases were} interrupted: %s", len(names), strings.Join(names, ", "))), "specify one, for example `salvor case resume %s`", names[len(names)-1])
}

func configuredFleet(w *workflow.Workflow) (*rpc.Fleet, error) {
	cfg, err := w.Config()
	if err != nil {
		return nil, err
	}
	return w.Fleet(cfg)
}
