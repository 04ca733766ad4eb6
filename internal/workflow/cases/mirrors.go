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
	for _, l := range slices.Concat(byHost...) {
		at := slices.IndexFunc(out, func(o Line) bool { return o.Name == l.Name && l.Err == nil })
		if at < 0 {
			out = append(out, l)
			continue
		}
		all := append(out[at].Mirrors, l.Mirrors...)
		if l.record.Entries > out[at].record.Entries || out[at].State == stateSeen {
			out[at] = l
		}
		out[at].Mirrors, out[at].Where = all, "mirror on "+strings.Join(all, ", ")
	}
	return out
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
		l := lineOf(c)
		l.Where, l.Mirrors, l.fullestMirror = "mirror on "+h.Name, []string{h.Name}, h.Name
		out = append(out, l)
	}
	return out
}

// interruptedCase finds the single interrupted case. from is the host whose mirror must be
// fetched, or "" for a local case.
func interruptedCase(ctx context.Context, w *workflow.Workflow) (name, from string, err error) {
	local, err := localCases(w.Cases)
	if err != nil {
		return "", "", err
	}
	if cfg, err := w.Config(); err == nil { // ignore the cases of other clusters
		local = slices.DeleteFunc(local, func(l Line) bool { return l.config != nil && l.config.Cluster != cfg.Cluster })
	}
	mirrored, mirrorsErr := mirroredCases(ctx, w) // a local case can do without salvor.yaml
	lines := combine(local, mirrored)
	if name, err = onlyInterrupted(slices.DeleteFunc(slices.Clone(lines), func(l Line) bool { return !l.IsLocal })); name != "" || err != nil {
		return name, "", err
	}
	if name, err = onlyInterrupted(lines); name != "" {
		return name, lines[slices.IndexFunc(lines, func(l Line) bool { return l.Name == name })].fullestMirror, nil
	}
	return "", "", cmp.Or(err, mirrorsErr, i18n.WithHint(i18n.Errorf("no interrupted case found, locally or on any host"), "`salvor case list` lists all cases; `salvor recover` starts a new one"))
}

// mirroredCases lists the cases on the hosts in salvor.yaml.
func mirroredCases(ctx context.Context, w *workflow.Workflow) ([]Line, error) {
	fleet, err := configuredFleet(w)
	if err != nil {
		return nil, err
	}
	defer fleet.Close()
	return mirrors(ctx, fleet.Hosts()), nil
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
