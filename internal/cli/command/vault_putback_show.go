package command

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/workflow/putback"
)

// showPutBack prints how the hosts differ from the backup.
func showPutBack(ui *console.UI, lines []*putback.Line, replace []string) error {
	for _, l := range lines {
		if l.Why != "" {
			continue // showPutBackResult reports it
		}
		count := map[hostfiles.Status]int{}
		for _, s := range l.Files {
			count[s.Standing]++
		}
		ui.Printf("%s (%s): %d missing, %d identical, %d differ\n", l.Host, l.Hostname, count[hostfiles.Missing], count[hostfiles.Same], count[hostfiles.Differs])
		if count[hostfiles.Missing] > 0 {
			ui.Printf("  write    %s\n", summarizeMissing(l.Files))
		}
		if l.OtherCluster {
			ui.Printf("  REPLACE  the token, keys and manifests of another cluster, which this server has created or joined\n")
		}
		for _, s := range l.Files {
			if s.Standing != hostfiles.Differs || l.OtherCluster && l.InServerDir(s.Path) {
				continue
			}
			action := i18n.Textf("keep")
			if l.Replaces(s.Path, replace) {
				action = i18n.Textf("REPLACE")
			}
			ui.Printf("  %s  %s: %s\n", report.Pad(action.In(ui.OutputLanguage()), 7), s.Path, s.Explain())
		}
		kubeletRuns := l.Kubelet != "" && l.Kubelet != "inactive" && l.Kubelet != "failed"
		if l.Changes(replace) && kubeletRuns && l.IsServer() {
			ui.Printf("  STOP     k3s, which is %s, until `salvor recover` starts it\n", l.Kubelet)
		} else if l.Changes(replace) && kubeletRuns {
			ui.Printf("  STOP     the kubelet, which is %s\n", l.Kubelet)
		}
	}
	return ui.WriteError() // do not ask for approval of differences that were not shown
}

// summarizeMissing counts the missing files by the first two components of their paths.
func summarizeMissing(files []hostfiles.State) string {
	count := map[string]int{}
	for _, s := range files {
		if s.Standing != hostfiles.Missing {
			continue
		}
		parts := strings.SplitN(s.Path, "/", 4)
		name := s.Path
		if len(parts) == 4 {
			name = strings.Join(parts[:3], "/") + "/"
		}
		count[name]++
	}
	names := slices.Sorted(maps.Keys(count))
	for i, name := range names {
		if count[name] > 1 || strings.HasSuffix(name, "/") {
			names[i] = fmt.Sprintf("%s (%d)", name, count[name])
		}
	}
	return strings.Join(names, ", ")
}

// showPutBackResult prints the result for each host, and the next steps.
func showPutBackResult(ui *console.UI, lines []*putback.Line, configFile, caseName string, dry bool) {
	keptDiffering, hostsDone := false, 0
	for _, l := range lines {
		if l.Why != "" {
			ui.Printf("NOT DONE  %s: %s\n", l.Host, l.Explain())
			continue
		}
		wrote, replaced, aside := 0, 0, ""
		for _, s := range l.Files {
			switch s.Standing {
			case hostfiles.Written:
				wrote++
			case hostfiles.Replaced:
				replaced++
				aside = strings.TrimSuffix(s.Aside, s.Path)
			case hostfiles.Differs:
				keptDiffering = true
			}
		}
		if dry {
			continue
		}
		hostsDone++
		ui.Printf("%s: %d written, %d replaced\n", l.Host, wrote, replaced)
		if aside != "" {
			ui.Printf("  the previous files are in %s\n", aside)
		}
	}
	if keptDiffering {
		ui.Printf("Files that differ were kept. Use --replace PATH to move one aside and restore it from the backup.\n")
	}
	if dry {
		ui.Printf("nothing was changed\n")
		return
	}
	if configFile != "" {
		ui.Printf("Wrote %s from the backup. Review it before you continue.\n", configFile)
	}
	if hostsDone == 0 {
		return
	}
	if caseName != "" {
		ui.Printf("To undo this, run `salvor case rollback %s`.\n", caseName)
	}
	if slices.ContainsFunc(lines, (*putback.Line).IsServer) {
		ui.Printf("Do not start k3s or reboot: k3s could create an empty cluster. Run `salvor recover` with the same --target and --identity. Then, on reinstalled hosts, run `systemctl enable` for k3s.\n")
		return
	}
	ui.Printf("Next, run `salvor recover` with the same --target and --identity. Then, on reinstalled hosts, run `systemctl enable` for the kubelet, and for etcd if it is a systemd unit.\n")
}
