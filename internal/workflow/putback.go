package workflow

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/engine/run/action"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// PutBackLine is a host, and what becomes of its files.
type PutBackLine struct {
	Host string `json:"host"`
	// Hostname is what the machine calls itself.
	Hostname string `json:"hostname,omitempty"`
	// Kubelet is the state of its unit, as systemd says it, or "stopped".
	Kubelet string `json:"kubelet,omitempty"`
	// Why says why nothing was put there, or not all.
	Why   string            `json:"why,omitempty"`
	Files []hostfiles.State `json:"files"`

	machine *rpc.Host
	bundle  bundle.Host
}

// PutBackRequest describes a run of PutBack.
type PutBackRequest struct {
	// Case has the approver and the other settings of the run. PutBack sets Plan, Prepare and Narrow.
	Case
	// Lines are the hosts. PutBack records in them what it finds and does.
	Lines []*PutBackLine
	// Replace lists the files and directories that are overwritten where they differ.
	Replace []string
	// OtherMachine accepts a machine that has neither the name nor an address of its host.
	OtherMachine bool
	// Compared is called when Lines hold the differences, before the approval.
	Compared func() error
}

// PutBack compares the files of a backup with the hosts, and restores them in a case. A host
// that is refused, cannot receive its files or fails a step is not an error: its line has the
// reason.
func (w *Workflow) PutBack(ctx context.Context, fleet *rpc.Fleet, r PutBackRequest) (Result, error) {
	r.Narrow = func() (plan.Plan, error) { return plan.PutBack(fleet.Config, refills(r.Lines, r.Replace), r.Name) }
	r.Plan = func(ctx context.Context, name string) (plan.Plan, error) {
		r.Name = name
		lookBare(ctx, fleet.Config, r.Lines, r.Replace, r.OtherMachine)
		if err := r.Compared(); err != nil {
			return plan.Plan{}, err
		}
		return r.Narrow()
	}
	r.Prepare = func(ctx context.Context) error {
		bringFiles(ctx, r.Lines, r.Replace, r.Name)
		return ctx.Err()
	}
	result, err := w.RunCase(ctx, fleet, r.Case)
	if errors.Is(err, plan.ErrNothingToDo) {
		return result, nil
	}
	if result.Verdict == nil {
		return result, err
	}
	journal, readErr := casefile.ReadJournal(result.Folder.Path(casefile.JournalFile))
	for _, l := range r.Lines {
		if l.read(journal) {
			err = nil // the line says why the verification failed
		}
	}
	return result, errors.Join(err, readErr)
}

// PutBackLines pairs the hosts of the backup with the machines.
func PutBackLines(fleet *rpc.Fleet, b bundle.Bundle, only []string) ([]*PutBackLine, error) {
	var lines []*PutBackLine
	for _, h := range b.Hosts {
		if len(h.Files) == 0 || len(only) > 0 && !slices.Contains(only, h.Name) {
			continue
		}
		machine, err := fleet.Host(h.Name)
		if err != nil {
			return nil, i18n.WithHint(i18n.Errorf("the backup has files of %s: %w", h.Name, err), "name it there as the backup does, or leave it out with --host")
		}
		lines = append(lines, &PutBackLine{Host: h.Name, Files: []hostfiles.State{}, machine: machine, bundle: h})
	}
	for _, name := range only {
		if !slices.ContainsFunc(lines, func(l *PutBackLine) bool { return l.Host == name }) {
			return nil, UsageError{i18n.Errorf("--host %s: the backup has no files of it", name)}
		}
	}
	if len(lines) == 0 {
		return nil, i18n.Errorf("the backup holds no files of any machine: only etcd is in it")
	}
	return lines, nil
}

// lookBare asks all machines at the same time how the files stand there, and
// whether files may be put there. replace are the files and folders that the operator
// wants as in the backup; other accepts a machine that does not look like the backup's.
func lookBare(ctx context.Context, cfg cluster.Config, lines []*PutBackLine, replace []string, other bool) {
	var wg sync.WaitGroup
	for _, l := range lines {
		wg.Go(func() {
			ctx, cancel := context.WithTimeout(ctx, SurveyBudget)
			defer cancel()
			look, err := l.machine.LookBare(ctx, cfg, l.bundle.Files)
			if err != nil {
				l.Why = err.Error()
				return
			}
			l.judge(look, replace, other)
		})
	}
	wg.Wait()
}

// judge says whether files may be put onto a machine.
func (l *PutBackLine) judge(look hostfiles.Bare, replace []string, other bool) {
	l.Hostname, l.Kubelet, l.Files = look.Hostname, look.Kubelet, look.Files
	switch {
	case look.Hostname != l.bundle.Hostname && len(look.Has) == 0 && !other:
		l.Why = fmt.Sprintf("that machine is %s and has none of the addresses %v, the backup's was %s: if it is in its place all the same, say --other-machine; if %s is elsewhere, --at %s=root@ADDRESS",
			look.Hostname, look.Expected, l.bundle.Hostname, l.Host, l.Host)
	case len(look.Running) > 0 && l.Changes(replace):
		l.Why = fmt.Sprintf("etcd (%s) runs there: it is not bare. Take single files from `salvor vault get --bundle DIR`, or stop etcd and the kubelet first", strings.Join(look.Running, ", "))
	}
}

// Changes tells whether anything would be written.
func (l *PutBackLine) Changes(replace []string) bool {
	return slices.ContainsFunc(l.Files, func(s hostfiles.State) bool { return toBeWritten(s, replace) })
}

func toBeWritten(s hostfiles.State, replace []string) bool {
	return s.Standing == hostfiles.Missing || s.Standing == hostfiles.Differs && hostfiles.Covered(s.Path, replace)
}

// refills returns what is to be written to each host that may get its files.
func refills(lines []*PutBackLine, replace []string) []plan.Refill {
	var all []plan.Refill
	for _, l := range lines {
		if l.Why != "" || !l.Changes(replace) {
			continue
		}
		r := plan.Refill{Host: l.Host, Kubelet: l.Kubelet == "active" || l.Kubelet == "activating" || l.Kubelet == "reloading"}
		for _, f := range l.chosen(replace) {
			e := hostfiles.EntryOf(f)
			e.Replace = hostfiles.Covered(f.Path, replace)
			r.Files = append(r.Files, e)
		}
		all = append(all, r)
	}
	return all
}

// bringFiles copies the contents of the refills to the hosts' state directories. If that fails
// for a host, its line gets the reason.
func bringFiles(ctx context.Context, lines []*PutBackLine, replace []string, caseName string) {
	for _, l := range lines {
		if l.Why != "" {
			continue
		}
		if files := l.chosen(replace); len(files) > 0 {
			if err := run.Bring(ctx, l.machine, caseName, files); err != nil {
				l.Why = err.Error() + "; nothing was written there"
			}
		}
	}
}

// chosen are the files of the backup that would be written.
func (l *PutBackLine) chosen(replace []string) []bundle.File {
	var out []bundle.File
	for _, f := range l.bundle.Files {
		i := slices.IndexFunc(l.Files, func(s hostfiles.State) bool { return s.Path == f.Path })
		if i >= 0 && toBeWritten(l.Files[i], replace) {
			out = append(out, f)
		}
	}
	return out
}

// read records the host's results from the journal, and reports whether a step was not done.
func (l *PutBackLine) read(journal []casefile.Entry) (failed bool) {
	for _, e := range journal {
		if e.Host != l.Host {
			continue
		}
		switch e.Event {
		case casefile.EventFailed:
			l.Why, failed = e.Error+"; run this again: what was written is passed over", true
		case casefile.EventSkipped:
			l.Why, failed = e.Note+"; nothing was written there", true
		case casefile.EventDone:
			var r action.PutFilesResult
			if json.Unmarshal(e.Result, &r) != nil {
				continue
			}
			for _, s := range r.Files {
				if i := slices.IndexFunc(l.Files, func(f hostfiles.State) bool { return f.Path == s.Path }); i >= 0 {
					l.Files[i] = s
				}
			}
		default:
		}
	}
	return failed
}

// PlaceAt puts where machines are now in the place of where they were. One that was local
// gets sudo if its user has that on another.
func PlaceAt(cfg *cluster.Config, at []string) error {
	cfg.Hosts = slices.Clone(cfg.Hosts)
	for _, text := range at {
		name, address, ok := strings.Cut(text, "=")
		i := slices.IndexFunc(cfg.Hosts, func(h cluster.Host) bool { return h.Name == name })
		if !ok || i < 0 {
			return UsageError{i18n.Errorf("--at %q: write NAME=root@10.0.0.11, with the name of a host of salvor.yaml", text)}
		}
		to, err := cluster.ParseSSHAddress(address)
		if err != nil {
			return UsageError{i18n.Errorf("--at %s: %w", name, err)}
		}
		h := &cfg.Hosts[i]
		if h.Via != cluster.ViaSSH {
			sudo := slices.ContainsFunc(cfg.Hosts, func(o cluster.Host) bool { return o.Sudo && strings.HasPrefix(o.Address, to.User+"@") })
			*h = cluster.Host{Name: h.Name, StateDir: h.StateDir, Sudo: sudo}
		}
		h.Via, h.Address = cluster.ViaSSH, address
	}
	return nil
}
