package remedy

import (
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// The files that make a repaired kernel setting last. The sysctls sort after those of the distribution and the installer.
const (
	sysctlsAtBoot = "/etc/sysctl.d/zz-salvor.conf"
	modulesAtBoot = "/etc/modules-load.d/salvor.conf"
)

// blameSettings names the changed host settings that bear on the failure, and reverts sysctls and modules.
func (d *draft) blameSettings(b baseline) {
	evidence := d.evidence(b.program)
	for _, v := range b.settings {
		sysctl, isSysctl := strings.CutPrefix(v.Now.Name, setup.SysctlPrefix)
		module, isModule := strings.CutPrefix(v.Now.Name, setup.ModulePrefix)
		named := strings.Contains(evidence, sysctl) || strings.Contains(sysctl, "inotify") && strings.Contains(evidence, "inotify")
		switch {
		case isSysctl && named && !v.Good.Lost() && !v.Now.Lost():
			d.setSysctl(b.program, sysctl, string(v.Good.Data), string(v.Now.Data))
		case isModule && strings.Contains(evidence, module) && string(v.Good.Data) == "loaded":
			d.run(b.program, i18n.Textf("load %s", module), cluster.HostCommand{Run: []string{"modprobe", module}})
			d.keepAfterReboot(b.program, modulesAtBoot, module+"\n", module)
		case isSysctl, isModule, b.program.Link != d.Trouble.Link:
			continue
		}
		d.Blamed = append(d.Blamed, v.Change())
	}
}

// setSysctl changes a kernel parameter from now to good, unless an earlier step does.
func (d *draft) setSysctl(p cluster.Program, name, good, now string) {
	key := strings.ReplaceAll(name, "/", ".") + "="
	if !slices.ContainsFunc(d.Commands, func(c cluster.HostCommand) bool { return slices.Contains(c.Run, key+good) }) {
		d.run(p, i18n.Textf("set %s", key+good), cluster.HostCommand{Run: []string{"sysctl", "-w", key + good}, Undo: []string{"sysctl", "-w", key + now}})
		d.keepAfterReboot(p, sysctlsAtBoot, key, key+good)
	}
}

// keepAfterReboot puts a line into a file that is read at boot, in place of those with a prefix.
func (d *draft) keepAfterReboot(p cluster.Program, name, prefix, line string) {
	file := d.file(name)
	others := slices.DeleteFunc(slices.Collect(strings.Lines(string(file.Data))), func(l string) bool { return strings.HasPrefix(l, prefix) })
	if next := file.With([]byte(strings.Join(others, "") + line + "\n")); next.Digest() != file.Digest() {
		d.write(p, i18n.Textf("keep that in %s", name), next)
	}
}

// swapLine matches the fields of a swap line in fstab, up to its options.
var swapLine = regexp.MustCompile(`(?m)^([ \t]*[^#\s]\S*[ \t]+\S+[ \t]+swap)\b(?:([ \t]+)(\S+))?`)

// turnSwapOff turns swap off, also after a reboot. Its lines stay in fstab, because systemd activates the
// swap partitions of the root disk if there are none (systemd-gpt-auto-generator(8)).
func (d *draft) turnSwapOff(p cluster.Program) {
	devices := d.host.SwapDevices()
	if len(devices) == 0 || !p.Fatal || !logscan.Proves(cluster.CauseSwap, p.Name, p.Errors[0]) {
		return
	}
	d.run(p, i18n.Textf("turn swap off"), cluster.HostCommand{Run: []string{"swapoff", "-a"}, Undo: append([]string{"swapon"}, devices...)})
	fstab, listed := d.file("/etc/fstab"), 0
	text := swapLine.ReplaceAllStringFunc(string(fstab.Data), func(line string) string {
		switch m := swapLine.FindStringSubmatch(line); {
		case slices.Contains(strings.Split(m[3], ","), "noauto"):
			return line
		case m[3] == "":
			line += " noauto"
		default:
			line += ",noauto"
		}
		listed++
		return line
	})
	if listed > 0 {
		d.write(p, i18n.Textf("keep it off in /etc/fstab"), fstab.With([]byte(text)))
	}
	if listed < len(devices) { // a generator or a unit activates the others, as for zram
		d.run(p, i18n.Textf("keep it off by masking swap.target"),
			cluster.HostCommand{Run: []string{"systemctl", "mask", "swap.target"}, Undo: []string{"systemctl", "unmask", "swap.target"}})
		d.Warnings = append(d.Warnings, i18n.Textf("/etc/fstab does not list all swap space. If a script runs `swapon` at boot, remove that too."))
	}
}
