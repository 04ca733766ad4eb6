package local

import (
	"context"
	"os"
	"os/exec"
	"slices"
	"sort"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/host/node"
)

type serviceUnit struct{ unit, component, member string }

// serviceUnits returns the control plane services that this host may have.
func (h localHost) serviceUnits() []serviceUnit {
	var out []serviceUnit
	add := func(unit, component, member string) {
		if unit != "" && !slices.ContainsFunc(out, func(a serviceUnit) bool { return a.unit == node.UnitName(unit) }) {
			out = append(out, serviceUnit{node.UnitName(unit), component, member})
		}
	}
	for _, c := range h.members() {
		add(c.Run.Systemd, "etcd", c.Name)
	}
	n, isNode := h.cfg.Node(h.host)
	for _, r := range cluster.Roles() {
		add(n.Component(r).Systemd, string(r), "")
	}
	if hasKubernetes, err := h.hasKubernetes(); isNode || hasKubernetes && err == nil {
		_, runtime := h.runtimeSocket()
		add(n.Unit(), "kubelet", "")
		add(runtime, runtime, "")
	}
	add("haproxy", "haproxy", "")
	add("keepalived", "keepalived", "")
	return out
}

// units asks systemd how the last run of each service ended. It returns nothing on a host without
// systemd (sd_booted(3)).
func (h localHost) units(ctx context.Context) cluster.Known[[]cluster.Run] {
	if !node.HasSystemd() || !h.isLive() {
		return cluster.Known[[]cluster.Run]{}
	}
	here := h.serviceUnits()
	out, err := showUnits(ctx, here)
	if err != nil {
		return cluster.Unknown[[]cluster.Run]("%v", err)
	}
	return cluster.Is(parseUnits(here, out))
}

// showUnits returns the output of "systemctl show", independent of the locale and time zone.
func showUnits(ctx context.Context, units []serviceUnit) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	args := []string{"--no-pager", "--property=Id,LoadState,ActiveState,SubState,UnitFileState,Result,NRestarts,ExecMainCode,ExecMainStatus," +
		"ExecMainStartTimestamp,ExecMainExitTimestamp,ExecMainStartTimestampMonotonic,ExecMainExitTimestampMonotonic"}
	for _, u := range units {
		args = append(args, u.unit)
	}
	cmd := exec.CommandContext(ctx, "systemctl", append([]string{"show"}, args...)...)
	cmd.Env = append(os.Environ(), "TZ=UTC", "LC_ALL=C")
	out, err := cmd.Output()
	if err != nil {
		return "", i18n.Errorf("systemctl show: %w", err)
	}
	return string(out), nil
}

// parseUnits parses the blocks that "systemctl show" prints, and omits units that are not loaded.
// ExecMainCode is the code from waitid(2): 1 for an exit, 2 for a signal, and 3 for a core dump.
func parseUnits(units []serviceUnit, show string) []cluster.Run {
	out := []cluster.Run{}
	for block := range strings.SplitSeq(show, "\n\n") {
		properties := map[string]string{}
		for line := range strings.Lines(block) {
			if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
				properties[key] = value
			}
		}
		i := slices.IndexFunc(units, func(a serviceUnit) bool { return a.unit == properties["Id"] })
		if i < 0 || properties["LoadState"] != "loaded" {
			continue
		}
		r := cluster.Run{Component: units[i].component, Member: units[i].member, Source: "systemd:" + units[i].unit, State: properties["ActiveState"] + "/" + properties["SubState"],
			Boot: properties["UnitFileState"]}
		r.Restarts, _ = strconv.Atoi(properties["NRestarts"])
		if end, ok := unitEnd(properties); ok {
			r.Last = cluster.Is(end)
		}
		out = append(out, r)
	}
	return out
}

// unitEnd returns how a unit's main process ended. It returns false if the process is running, has
// never run, or systemd does not report it.
func unitEnd(properties map[string]string) (cluster.RunEnd, bool) {
	code, err := strconv.Atoi(properties["ExecMainCode"])
	status, serr := strconv.Atoi(properties["ExecMainStatus"])
	ended, terr := unitTime(properties["ExecMainExitTimestamp"])
	if err != nil || serr != nil || terr != nil || code < 1 || code > 3 {
		return cluster.RunEnd{}, false
	}
	e := cluster.RunEnd{Exit: status, Reason: properties["Result"], Ended: ended}
	if code > 1 { // killed by a signal
		e.Exit, e.Signal = 128+status, status
	}
	e.Started, _ = unitTime(properties["ExecMainStartTimestamp"])
	from, ferr := strconv.ParseInt(properties["ExecMainStartTimestampMonotonic"], 10, 64)
	to, uerr := strconv.ParseInt(properties["ExecMainExitTimestampMonotonic"], 10, 64)
	if ferr == nil && uerr == nil && from > 0 && to >= from {
		e.Seconds = seconds(time.Duration(to-from) * time.Microsecond)
	}
	return e, true
}

// unitTime parses a systemd timestamp with TZ=UTC: "Sun 2026-11-22 00:19:10 UTC".
func unitTime(s string) (time.Time, error) { return time.Parse("Mon 2006-01-02 15:04:05 MST", s) }

// seconds converts a duration to seconds, rounded to hundredths.
func seconds(d time.Duration) float64 {
	return float64(d.Round(10*time.Millisecond)) / float64(time.Second)
}

// containers asks the runtime how the last runs of the control plane's static
// pods ended.
func (h localHost) containers(ctx context.Context) cluster.Known[[]cluster.Run] {
	if !h.isLiveWithKubernetes() {
		return cluster.Known[[]cluster.Run]{}
	}
	socket, _ := h.runtimeSocket()
	return cluster.From(containerRuns(ctx, socket))
}

// containerRuns returns the state of each control plane container, and how its last exited run ended.
func containerRuns(ctx context.Context, socket string) ([]cluster.Run, error) {
	c, err := cri.Dial(ctx, socket)
	if err != nil {
		return nil, err
	}
	defer c.Close()
	all, err := c.InNamespace(ctx, "kube-system")
	if err != nil {
		return nil, err
	}
	sort.Slice(all, func(i, j int) bool { return all[i].Created.After(all[j].Created) })
	out := []cluster.Run{}
	ended := map[string]bool{}
	for _, container := range all { // newest first
		if _, ok := componentOf(container.Name); !ok {
			continue
		}
		source := "cri:" + container.Pod
		i := slices.IndexFunc(out, func(r cluster.Run) bool { return r.Source == source && r.Component == container.Name })
		if i < 0 {
			i = len(out)
			out = append(out, cluster.Run{Component: container.Name, Source: source, State: container.State, Restarts: int(container.Attempt)})
		}
		if id := source + "/" + container.Name; container.State == cri.Exited && !ended[id] {
			ended[id] = true
			out[i].Last = cluster.From(containerEnd(ctx, c, container.ID))
		}
	}
	sort.Slice(out, func(i, j int) bool { return out[i].Component+out[i].Source < out[j].Component+out[j].Source })
	return out, nil
}

func containerEnd(ctx context.Context, c *cri.Client, id string) (cluster.RunEnd, error) {
	e, err := c.ExitStatus(ctx, id)
	if err != nil {
		return cluster.RunEnd{}, err
	}
	out := cluster.RunEnd{Exit: e.Exit, Reason: e.Reason, Started: e.Started.UTC(), Ended: e.Finished.UTC()}
	if !e.Started.IsZero() && e.Finished.After(e.Started) {
		out.Seconds = seconds(e.Finished.Sub(e.Started))
	}
	return out, nil
}
