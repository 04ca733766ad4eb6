package cli

import (
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/workflow"
)

// showPutBack prints how the hosts differ from the backup.
func (a *app) showPutBack(lines []*workflow.PutBackLine, replace []string) error {
	for _, l := range lines {
		if l.Why != "" {
			continue // said in the end
		}
		count := map[hostfiles.Standing]int{}
		for _, s := range l.Files {
			count[s.Standing]++
		}
		if err := a.tell("%s (%s): %d missing, %d as in the backup, %d differ\n", l.Host, l.Hostname, count[hostfiles.Missing], count[hostfiles.Same], count[hostfiles.Differs]); err != nil {
			return err
		}
		if count[hostfiles.Missing] > 0 {
			if err := a.tell("  write    %s\n", folders(l.Files)); err != nil {
				return err
			}
		}
		for _, s := range l.Files {
			if s.Standing != hostfiles.Differs {
				continue
			}
			word := "stays  "
			if hostfiles.Covered(s.Path, replace) {
				word = "REPLACE"
			}
			if err := a.tell("  %s  %s: %s\n", a.word(word), s.Path, s.Why); err != nil {
				return err
			}
		}
		if l.Changes(replace) && l.Kubelet != "" && l.Kubelet != "inactive" && l.Kubelet != "failed" {
			if err := a.tell("  STOP     the kubelet, which is %s\n", l.Kubelet); err != nil {
				return err
			}
		}
	}
	return nil
}

// folders counts missing files by the first two parts of their paths.
func folders(files []hostfiles.State) string {
	var names []string
	n := map[string]int{}
	for _, s := range files {
		if s.Standing != hostfiles.Missing {
			continue
		}
		parts := strings.SplitN(s.Path, "/", 4)
		name := s.Path
		if len(parts) == 4 {
			name = strings.Join(parts[:3], "/") + "/"
		}
		if n[name]++; n[name] == 1 {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	for i, name := range names {
		if n[name] > 1 || strings.HasSuffix(name, "/") {
			names[i] = fmt.Sprintf("%s (%d)", name, n[name])
		}
	}
	return strings.Join(names, ", ")
}

// sayPutBack says how it went and what comes next.
func (a *app) sayPutBack(lines []*workflow.PutBackLine, written, caseName string, dry bool) error {
	stays, done := false, 0
	for _, l := range lines {
		if l.Why != "" {
			if err := a.say("NOT DONE  %s: %s\n", l.Host, l.Why); err != nil {
				return err
			}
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
				stays = true
			}
		}
		if dry {
			continue
		}
		done++
		if err := a.say("%s: %d written, %d replaced\n", l.Host, wrote, replaced); err != nil {
			return err
		}
		if aside != "" {
			if err := a.say("  what was there lies in %s\n", aside); err != nil {
				return err
			}
		}
	}
	if stays {
		if err := a.say("What differs stays; --replace PATH takes the backup's and sets the machine's own aside.\n"); err != nil {
			return err
		}
	}
	if dry {
		return a.say("nothing was changed\n")
	}
	if written != "" {
		if err := a.say("%s was written, as it was in the backup: look through it.\n", written); err != nil {
			return err
		}
	}
	if done == 0 {
		return nil
	}
	if caseName != "" {
		if err := a.say("`salvor rollback %s` takes it back.\n", caseName); err != nil {
			return err
		}
	}
	return a.say("Next: `salvor recover` with the same --target and --identity. Then, on machines that were installed anew, `systemctl enable` the kubelet, and etcd where it is a unit.\n")
}
