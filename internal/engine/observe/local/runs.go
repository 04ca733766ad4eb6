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

// serviceUnit is a systemd unit to query, and the component that it runs.
type serviceUnit struct{ unit, component, member string }

// serviceUnits returns the control plane services that this host may have.
func (m localHost) serviceUnits() []serviceUnit {
	var out []serviceUnit
	add := func(unit, component, member string) {
		if unit != "" && !slices.ContainsFunc(out, func(a serviceUnit) bool { return a.unit == node.UnitName(unit) }) {
			out = append(out, serviceUnit{node.UnitName(unit), component, member})
		}
	}
	for _, c := range m.members() {
		add(c.Run.Systemd, "etcd", c.Name)
	}
	n, ok := m.cfg.Node(m.host)
	for _, r := range cluster.Roles() {
		add(n.Component(r).Systemd, string(r), "")
	}
	if is, err := m.hasKubernetes(); ok || is && err == nil {
		_, runtime := m.runtimeSocket()
		add(n.Unit(), "kubelet", "")
		add(runtime, runtime, "")
	}
	add("haproxy", "haproxy", "")
	add("keepalived", "keepalived", "")
	return out
}

// units asks systemd how the last run of each service ended. It returns nothing on a host without
// systemd (sd_booted(3)).
func (m localHost) units(ctx context.Context) cluster.Known[[]cluster.Run] {
	if !node.HasSystemd() || !m.isLive() {
		return cluster.Known[[]cluster.Run]{}
	}
	here := m.serviceUnits()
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
		v := map[string]string{}
		for line := range strings.Lines(block) {
			if key, value, ok := strings.Cut(strings.TrimSpace(line), "="); ok {
				v[key] = value
			}
		}
		i := slices.IndexFunc(units, func(a serviceUnit) bool { return a.unit == v["Id"] })
		if i < 0 || v["LoadState"] != "loaded" {
			continue
		}
		r := cluster.Run{Component: units[i].component, Member: units[i].member, Source: "systemd:" + units[i].unit, State: v["ActiveState"] + "/" + v["SubState"],
			Boot: v["UnitFileState"]}
		r.Restarts, _ = strconv.Atoi(v["NRestarts"])
		if end, ok := unitEnd(v); ok {
			r.Last = cluster.Is(end)
		}
		out = append(out, r)
	}
	return out
}

// unitEnd returns how a unit's main process ended. It returns false if the process is running, has
// never run, or systemd does not report it.
func unitEnd(v map[string]string) (cluster.RunEnd, bool) {
	code, err := strconv.Atoi(v["ExecMainCode"])
	status, serr := strconv.Atoi(v["ExecMainStatus"])
	ended, terr := unitTime(v["ExecMainExitTimestamp"])
	if err != nil || serr != nil || terr != nil || code < 1 || code > 3 {
		return cluster.RunEnd{}, false
	}
	e := cluster.RunEnd{Exit: status, Reason: v["Result"], Ended: ended}
	if code > 1 {
		e.Exit, e.Signal = 128+status, status
	}
	e.Started, _ = unitTime(v["ExecMainStartTimestamp"])
	from, ferr := strconv.ParseInt(v["ExecMainStartTimestampMonotonic"], 10, 64)
	to, uerr := strconv.ParseInt(v["ExecMainExitTimestampMonotonic"], 10, 64)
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
func (m localHost) containers(ctx context.Context) cluster.Known[[]cluster.Run] {
	if is, err := m.hasKubernetes(); err != nil || !is || !m.isLive() {
		return cluster.Known[[]cluster.Run]{}
	}
	socket, _ := m.runtimeSocket()
	return cluster.From(containerRuns(ctx, socket))
}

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
	for _, k := range all { // newest first
		if _, ok := componentOf(k.Name); !ok {
			continue
		}
		source := "cri:" + k.Pod
		i := slices.IndexFunc(out, func(r cluster.Run) bool { return r.Source == source && r.Component == k.Name })
		if i < 0 {
			i = len(out)
			out = append(out, cluster.Run{Component: k.Name, Source: source, State: k.State, Restarts: int(k.Attempt)})
		}
		if id := source + "/" + k.Name; k.State == cri.Exited && !ended[id] {
			ended[id] = true
			out[i].Last = cluster.From(containerEnd(ctx, c, k.ID))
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
