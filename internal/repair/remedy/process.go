package remedy

import (
	"context"
	"os/exec"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// managerEnvironment returns the variables that systemd passes to every service.
func managerEnvironment(ctx context.Context) []string {
	out, _ := exec.CommandContext(ctx, "systemctl", "show-environment").Output() // without them, a restart is still tried
	return strings.Split(string(out), "\n")
}

// restoreProcess restarts a program whose process differs from the last good one although its files do not. It first
// takes back the variables that were added to systemd's own environment.
func (d *draft) restoreProcess(b baseline) {
	p := b.program
	for _, v := range b.process {
		d.Blamed = append(d.Blamed, v.Change())
		if v.Now.IsEnvironment() {
			good := strings.Split(string(v.Good.Data), "\n")
			d.unset(p, func(variable string) bool {
				return !slices.Contains(good, variable) && slices.Contains(strings.Split(string(v.Now.Data), "\n"), variable)
			})
		}
	}
	if len(b.process) > 0 && !slices.Contains(d.Restart, p.Name) {
		d.run(p, i18n.Textf("restart %s with its own settings", p.Name))
	}
}

// bypassProxy takes a proxy out of systemd's own environment if requests fail there, and no record says what was there before.
func (d *draft) bypassProxy(p cluster.Program) {
	isProxy := func(variable string) bool {
		name, _, _ := strings.Cut(strings.ToLower(variable), "=")
		return name == "http_proxy" || name == "https_proxy"
	}
	isRecorded := slices.ContainsFunc(d.record.Programs[p.Name], func(i setup.Item) bool { return i.IsEnvironment() && !i.Unknown })
	if p.Unit != "" && !isRecorded && logscan.FailsAtProxy(d.evidence(p)) && d.unset(p, isProxy) {
		d.Warnings = append(d.Warnings, i18n.Textf("If %s needs the proxy to pull images, set it in a drop-in, with the cluster's addresses in NO_PROXY.", p.Name))
	}
}

// unset removes the matching variables from systemd's own environment, and reports whether it has added that step.
func (d *draft) unset(p cluster.Program, matches func(variable string) bool) bool {
	var names, values []string
	for _, variable := range d.manager() {
		if name, _, found := strings.Cut(variable, "="); found && matches(variable) {
			names, values = append(names, name), append(values, variable)
		}
	}
	if len(names) == 0 {
		return false
	}
	c := cluster.HostCommand{Run: append([]string{"systemctl", "unset-environment"}, names...)}
	if slices.ContainsFunc(d.Commands, func(x cluster.HostCommand) bool { return slices.Equal(x.Run, c.Run) }) {
		d.restart(p.Name)
		return false
	}
	if !slices.ContainsFunc(values, func(v string) bool { return setup.PublicVariable(v) != v }) { // a plan holds no secret
		c.Undo = append([]string{"systemctl", "set-environment"}, values...)
	} else {
		d.Warnings = append(d.Warnings, i18n.Textf("A rollback cannot set %s again, because a value may be secret. `systemctl show-environment` shows the values until the repair.", strings.Join(names, ", ")))
	}
	d.run(p, i18n.Textf("remove %s from systemd's environment", strings.Join(names, ", ")), c)
	return true
}

// namesProcess reports whether an error points at what has changed in a program's process.
func (d *draft) namesProcess(b baseline) bool {
	return slices.ContainsFunc(b.process, func(v setup.Versions) bool {
		return namesDifference(d.evidence(b.program), string(v.Good.Data), string(v.Now.Data))
	})
}
