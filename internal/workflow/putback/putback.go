// Package putback restores the control plane's files from a backup to their hosts.
package putback

import (
	"context"
	"encoding/json"
	"errors"
	"path/filepath"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/internal/vault/bundle"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Line is the result of restoring one host's files.
type Line struct {
	Host string `json:"host"`
	// Hostname is the name that the host reports.
	Hostname string `json:"hostname,omitempty"`
	// Kubelet is the systemd state of the kubelet unit, or "stopped".
	Kubelet string `json:"kubelet,omitempty"`
	// OtherCluster is true if the host's server has created a new cluster. It is stopped, and its keys are replaced.
	OtherCluster bool `json:"otherCluster,omitempty"`
	// Why explains why some or all of the files were not written.
	Why string `json:"why,omitempty"`
	// WhyText is Why as a translatable message.
	WhyText i18n.Text         `json:"whyText,omitzero"`
	Files   []hostfiles.State `json:"files"`

	machine *rpc.Host
	bundle  bundle.Host
	// superseded lists the paths that are replaced without --replace; see evaluateServer.
	superseded []string
}

func (l *Line) setFailure(why i18n.Text) { l.Why, l.WhyText = why.String(), why }

// Explain returns why some or all of the files were not written, for printing.
func (l *Line) Explain() i18n.Text { return i18n.Recorded(l.Why, l.WhyText) }

// Failure returns the recorded reason as an error, or fallback if there is none.
func (l *Line) Failure(fallback error) error {
	if l.Why == "" {
		return fallback
	}
	return l.Explain().Err()
}

// Request describes a call of Run.
type Request struct {
	// Case has the approver and the other settings of the run. Run sets Plan, Prepare and Narrow.
	workflow.Case
	// Lines are the hosts. Run records in them what it finds and does.
	Lines []*Line
	// Replace lists the files and directories that are overwritten where they differ.
	Replace []string
	// OtherMachine accepts a host whose hostname and addresses both differ from those in the backup.
	OtherMachine bool
	// UntrustedSigner is set if the backup is untrusted.
	UntrustedSigner string
	// Compared is called when Lines hold the differences, before the approval.
	Compared func() error
}

// Run compares the files of a backup with the hosts, and restores them in a case. A host
// that is refused, cannot receive its files or fails a step is not an error: its line has the
// reason.
func Run(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, r Request) (workflow.Result, error) {
	r.Narrow = func() (plan.Plan, error) {
		p, err := plan.PutBack(fleet.Config, FilesByHost(r.Lines, r.Replace), r.Name)
		if err != nil {
			return p, err
		}
		return p.WithUntrusted(r.UntrustedSigner)
	}
	r.Plan = func(ctx context.Context, name string) (plan.Plan, error) {
		r.Name = name
		Inspect(ctx, fleet.Config, r.Lines, r.Replace, r.OtherMachine)
		if err := r.Compared(); err != nil {
			return plan.Plan{}, err
		}
		return r.Narrow()
	}
	r.Prepare = func(ctx context.Context) error {
		Upload(ctx, r.Lines, r.Replace, r.Name)
		return ctx.Err()
	}
	result, err := w.RunCase(ctx, fleet, r.Case)
	if errors.Is(err, plan.ErrNothingToDo) {
		return result, nil
	}
	if result.Verdict == nil {
		return result, err
	}
	journal, readErr := casefile.ReadJournal(result.CaseDir.Path(casefile.JournalFile))
	for _, l := range r.Lines {
		if l.readJournal(journal) {
			err = nil // the line says why the verification failed
		}
	}
	return result, errors.Join(err, readErr)
}

// Lines matches the hosts in a backup with the hosts of the fleet.
func Lines(fleet *rpc.Fleet, b bundle.Bundle, only []string) ([]*Line, error) {
	var lines []*Line
	for _, h := range b.Hosts {
		if len(h.Files) == 0 || len(only) > 0 && !slices.Contains(only, h.Name) {
			continue
		}
		machine, err := fleet.Host(h.Name)
		if err != nil {
			return nil, i18n.WithHint(i18n.Errorf("the backup has files of %s: %w", h.Name, err), "give the host the same name in salvor.yaml as in the backup, or select other hosts with --only-host")
		}
		lines = append(lines, &Line{Host: h.Name, Files: []hostfiles.State{}, machine: machine, bundle: h})
	}
	for _, name := range only {
		if !slices.ContainsFunc(lines, func(l *Line) bool { return l.Host == name }) {
			return nil, workflow.Usage(i18n.Errorf("--only-host %s: the backup has no files of this host", name))
		}
	}
	if len(lines) == 0 {
		return nil, i18n.Errorf("the backup contains only etcd data, and no host files")
	}
	return lines, nil
}

// Inspect compares the files on all hosts with the backup concurrently, and decides whether
// each host may be written to. replace lists the files and directories to overwrite. otherMachine
// accepts a host that does not look like the one in the backup.
func Inspect(ctx context.Context, cfg cluster.Config, lines []*Line, replace []string, otherMachine bool) {
	var wg sync.WaitGroup
	for _, l := range lines {
		wg.Go(func() {
			ctx, cancel := timelimit.WithTimeout(ctx, workflow.SurveyTimeout)
			defer cancel()
			look, err := l.machine.CompareFiles(ctx, cfg, l.bundle.Files)
			if err != nil {
				l.setFailure(i18n.ErrorText(err))
				return
			}
			l.evaluate(look, replace, otherMachine)
		})
	}
	wg.Wait()
}

// evaluate records a host's state, and the reason if its files must not be written.
func (l *Line) evaluate(found hostfiles.Facts, replace []string, otherMachine bool) {
	l.Hostname, l.Kubelet, l.Files = found.Hostname, found.Kubelet, found.Files
	for i, s := range l.Files {
		if filepath.Base(s.Path) == cluster.LastGoodFile && s.Standing == hostfiles.Differs { // the host's own record is newer
			l.Files[i] = hostfiles.State{Path: s.Path, Standing: hostfiles.Same}
		}
	}
	l.evaluateServer()
	switch {
	case found.Hostname != l.bundle.Hostname && len(found.Has) == 0 && !otherMachine:
		l.setFailure(i18n.Textf("the host is named %s and has none of the addresses %v, but the backup is from %s: if it is the replacement, pass --other-machine; if %s has moved, pass --address %s=root@ADDRESS",
			found.Hostname, found.Expected, l.bundle.Hostname, l.Host, l.Host))
	case len(found.Running) > 0 && !l.OtherCluster && l.Changes(replace):
		l.setFailure(i18n.Textf("etcd (%s) is running on the host: stop etcd and the kubelet first, or extract individual files with `salvor vault get --bundle DIR`", strings.Join(found.Running, ", ")))
	}
}

// Changes reports whether any file would be written.
func (l *Line) Changes(replace []string) bool {
	return slices.ContainsFunc(l.Files, func(s hostfiles.State) bool { return l.toBeWritten(s, replace) })
}

func (l *Line) toBeWritten(s hostfiles.State, replace []string) bool {
	return s.Standing == hostfiles.Missing || s.Standing == hostfiles.Differs && l.Replaces(s.Path, replace)
}

// Replaces reports whether a file is overwritten if it differs.
func (l *Line) Replaces(path string, replace []string) bool {
	return hostfiles.Covered(path, replace) || hostfiles.Covered(path, l.superseded)
}

// FilesByHost returns what is to be written to each host that may get its files.
func FilesByHost(lines []*Line, replace []string) []plan.HostFiles {
	var all []plan.HostFiles
	for _, l := range lines {
		if l.Why != "" || !l.Changes(replace) {
			continue
		}
		r := plan.HostFiles{Host: l.Host, HasKubelet: l.Kubelet == "active" || l.Kubelet == "activating" || l.Kubelet == "reloading"}
		for _, f := range l.filesToWrite(replace) {
			e := hostfiles.EntryOf(f)
			e.Replace = l.Replaces(f.Path, replace)
			if l.InServerDir(f.Path) {
				e.PrivateDir = l.bundle.Server.Dir
			}
			r.Files = append(r.Files, e)
		}
		all = append(all, r)
	}
	return all
}

// Upload copies the files that are to be written to the hosts' state directories. If that fails
// for a host, its line gets the reason.
func Upload(ctx context.Context, lines []*Line, replace []string, caseName string) {
	for _, l := range lines {
		if files := l.filesToWrite(replace); l.Why == "" && len(files) > 0 {
			if err := run.StageFiles(ctx, l.machine, caseName, files); err != nil {
				l.setFailure(i18n.Textf("%v; nothing was written to the host", err))
			}
		}
	}
}

func (l *Line) filesToWrite(replace []string) []bundle.File {
	var out []bundle.File
	for _, f := range l.bundle.Files {
		i := slices.IndexFunc(l.Files, func(s hostfiles.State) bool { return s.Path == f.Path })
		if i >= 0 && l.toBeWritten(l.Files[i], replace) {
			out = append(out, f)
		}
	}
	return out
}

// readJournal records the host's results from the journal, and reports whether a step was not done.
func (l *Line) readJournal(journal []casefile.Entry) (failed bool) {
	for _, e := range journal {
		if e.Host != l.Host {
			continue
		}
		switch e.Event {
		case casefile.EventFailed:
			l.setFailure(i18n.Textf("%s; run the command again: files that were already written are skipped", e.Explain()))
			failed = true
		case casefile.EventSkipped:
			l.setFailure(i18n.Textf("%v; nothing was written to the host", e.ExplainNote()))
			failed = true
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

// OverrideAddresses applies --address NAME=ADDRESS flags to the hosts of cfg. A host that used to be
// local gets sudo if the same user has it on another host.
func OverrideAddresses(cfg *cluster.Config, at []string) error {
	cfg.Hosts = slices.Clone(cfg.Hosts)
	for _, text := range at {
		name, address, ok := strings.Cut(text, "=")
		i := slices.IndexFunc(cfg.Hosts, func(h cluster.Host) bool { return h.Name == name })
		if !ok || i < 0 {
			return workflow.Usage(i18n.Errorf("--address %q: expected NAME=root@10.0.0.11, where NAME is a host in salvor.yaml", text))
		}
		to, err := cluster.ParseSSHAddress(address)
		if err != nil {
			return workflow.Usage(i18n.Errorf("--address %s: %w", name, err))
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
