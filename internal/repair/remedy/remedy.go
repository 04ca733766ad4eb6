// Package remedy works out how to repair a node whose setup keeps Kubernetes from working. It puts back
// the fewest files that explain the failure, or corrects a cause that is certain. It only reads.
package remedy

import (
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/cri"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// draft is a remedy in the making. It sees the host's files with its own edits applied.
type draft struct {
	cluster.Remedy
	host   setup.Host
	record setup.Record
	files  []setup.Item
	// restoresPKI is true while the files of an earlier PKI are put back.
	restoresPKI bool
	// issued lists the files that are different each time they are drafted.
	issued []string
	stored func(prefix string) (stored, error)
	// manager returns systemd's own environment, sandboxes the IDs of the runtime's sandboxes, and pauseImage an image for those.
	manager    func() []string
	sandboxes  func() ([]string, error)
	pauseImage func() (string, error)
}

// Propose returns the remedy for a trouble, and the new files, which may contain secrets. The result is
// the same for as long as the host does not change, apart from new certificates.
func Propose(ctx context.Context, h setup.Host, t cluster.Trouble) (cluster.Remedy, []setup.Item) {
	reads := map[string]func() (stored, error){} // each can take seconds, and a second one could give another answer
	return propose(ctx, h, t, func(prefix string) (stored, error) {
		if reads[prefix] == nil {
			reads[prefix] = sync.OnceValues(func() (stored, error) { return readStored(ctx, h, prefix) })
		}
		return reads[prefix]()
	})
}

// hypothesis is one explanation of a trouble. A remedy acts on only one, so that it cannot break what another has fixed.
type hypothesis int

// The hypotheses, from the most certain to the least.
const (
	// implicatedChange means that an error points at a change since the last known good state.
	implicatedChange hypothesis = iota
	// knownCause means that the cause can be corrected without that state.
	knownCause
	// anyChange means that some change since that state is at fault.
	anyChange
)

// propose returns the remedy for the first hypothesis that has steps, and that has not been tried.
func propose(ctx context.Context, h setup.Host, t cluster.Trouble, data func(prefix string) (stored, error)) (cluster.Remedy, []setup.Item) {
	empty := draft{Remedy: cluster.Remedy{Trouble: t}, host: h, stored: data,
		manager:   sync.OnceValue(func() []string { return managerEnvironment(ctx) }),
		sandboxes: fromRuntime(ctx, h, (*cri.Client).SandboxIDs), pauseImage: fromRuntime(ctx, h, (*cri.Client).StoredPauseImage)}
	empty.record, _ = h.Load() // the facts say why there is none
	var all []baseline
	for _, p := range t.Suspects {
		all = append(all, empty.baselineOf(ctx, p))
	}
	for from := implicatedChange; from <= anyChange; from++ {
		if d := empty.drafted(ctx, all, from); len(d.Steps) == 0 || !slices.Contains(t.Tried, d.Summary()) {
			return d.Remedy, d.files
		}
	}
	empty.adviseOperator()
	return empty.Remedy, nil
}

// drafted returns the remedy for the first hypothesis that has steps, starting at from.
func (d draft) drafted(ctx context.Context, all []baseline, from hypothesis) *draft {
	t := d.Trouble
	mayStart := t.UnsafeStart.IsZero() || d.correctStart(all)
	switch {
	case !mayStart:
	case len(t.Undo) > 0:
		d.undoRequested(all)
	case len(t.ReplacedCAs) > 0 && d.restorePKI():
		d.startStopped() // the errors are those of the other PKI, so they explain nothing else
	default:
		d.repair(ctx, all, from)
	}
	if err := d.checkPodStart(); err != nil && len(d.Steps) > 0 { // a duplicate of the manifest may have had to stay
		d.startNothing(i18n.ErrorText(err))
	}
	for _, after := range d.files {
		d.addEdit(after)
	}
	return &d
}

func (d *draft) repair(ctx context.Context, all []baseline, from hypothesis) {
	before := len(d.Steps)
	if from == implicatedChange {
		d.undoImplicated(all)
	}
	if from <= knownCause && len(d.Steps) == before {
		d.correctKnown(ctx, all)
	}
	for _, b := range all {
		d.moveStrays(b.program) // the kubelet could run one instead of the repaired manifest
	}
	d.startStopped()
	for _, b := range all {
		// Neither controller needs the other, so repairing one does not explain the other's failure.
		failsByItself := d.Trouble.Link == cluster.LinkControllers && b.program.Link == d.Trouble.Link && !slices.Contains(d.Restart, b.program.Name)
		if len(d.Manual) == 0 && (len(d.Steps) == 0 || failsByItself) && d.mayBeCause(b.program) {
			d.revert(b.program, d.unexplained(b))
			d.restoreProcess(b)
		}
		d.blameCorrected(b)
		d.blameSettings(b)
	}
	d.keepOneCgroupDriver()
	if len(d.Steps) == 0 {
		d.adviseOperator()
		d.adviseDifferences(all[0])
	}
}

func (d *draft) undoImplicated(all []baseline) {
	for _, b := range all {
		d.restoreCredentials(b.program, d.record.Programs[b.program.Name])
		d.revert(b.program, d.implicated(b))
		if d.namesProcess(b) {
			d.restoreProcess(b)
		}
	}
}

func (d *draft) correctKnown(ctx context.Context, all []baseline) {
	for _, b := range all {
		for _, s := range b.inexact {
			d.useInexact(b.program, s)
		}
	}
	for _, b := range all {
		d.correct(ctx, b.program)
	}
}

func (d *draft) addEdit(after setup.Item) {
	before := d.host.File(after.Name)
	e := cluster.FileEdit{Change: setup.Diff(before, after), Before: before.Digest(), After: after.Digest()}
	if slices.Contains(d.issued, after.Name) {
		e.After = ""
	}
	d.Edits, d.Warnings = append(d.Edits, e), append(d.Warnings, warnings(before, after, d.Trouble.At)...)
}

// file returns a file as it will be after the remedy. It follows symbolic links.
func (d *draft) file(name string) (item setup.Item) {
	const maxLinks = 8
	for range maxLinks {
		item = d.host.File(name)
		if i := slices.IndexFunc(d.files, func(x setup.Item) bool { return x.Name == name }); i >= 0 {
			item = d.files[i]
		}
		if item.Link == "" {
			break
		}
		name = item.Target()
	}
	return item
}

// edits reports whether the remedy writes a file.
func (d *draft) edits(name string) bool {
	return slices.ContainsFunc(d.files, func(x setup.Item) bool { return x.Name == name })
}

// with returns a copy of the draft that also writes the given files.
func (d *draft) with(files []setup.Item) *draft {
	next := *d
	for _, f := range files {
		next.files = append(slices.DeleteFunc(slices.Clone(next.files), func(x setup.Item) bool { return x.Name == f.Name }), f)
	}
	return &next
}

// firstUnsafe returns the index of a file that must not be written together with the others, and the reason.
func (d *draft) firstUnsafe(p cluster.Program, files []setup.Item) (int, error) {
	next := d.with(files)
	for i, f := range files {
		if err := next.checkSafe(p, d.host.File(f.Name), f); err != nil {
			return i, err
		}
	}
	return -1, nil
}

// write adds a step that writes files and restarts p. If any of the files is unsafe, it adds the reason
// to the manual advice instead, and returns false.
func (d *draft) write(p cluster.Program, step i18n.Text, files ...setup.Item) bool {
	if i, err := d.firstUnsafe(p, files); err != nil {
		refusal := i18n.Textf("Salvor does not change %s: %v.", files[i].Name, err)
		if !slices.Contains(i18n.Strings(d.Manual), refusal.String()) { // programs share files
			d.Manual = append(d.Manual, refusal)
		}
		return false
	}
	d.files = d.with(files).files
	d.run(p, step)
	return true
}

// run adds a step that runs commands and restarts p.
func (d *draft) run(p cluster.Program, step i18n.Text, commands ...cluster.HostCommand) {
	d.Steps, d.Commands = append(d.Steps, step), append(d.Commands, commands...)
	d.restart(p.Name)
}

func (d *draft) restart(program string) {
	if !slices.Contains(d.Restart, program) {
		d.Restart = append(d.Restart, program)
	}
}

// errorsAbout returns the errors that can point at p's setup: its own, the most telling first, and then
// those of the broken link and of the kubelet that runs it.
func (d *draft) errorsAbout(p cluster.Program) []string {
	var own, others []string
	for i, s := range d.Trouble.Suspects {
		errs := append(slices.Clone(s.Errors), s.Problem.String())
		if supervises := s.Link == cluster.LinkKubelet && p.Link != cluster.LinkEndpoint; s.Name == p.Name {
			own = errs
		} else if i == 0 || supervises {
			others = append(others, errs...)
		}
	}
	return slices.DeleteFunc(append(own, others...), func(e string) bool { return e == "" })
}

func (d *draft) evidence(p cluster.Program) string { return strings.Join(d.errorsAbout(p), "\n") }

// startStopped starts the services that are not running, unless they would fail as before.
func (d *draft) startStopped() {
	for _, p := range d.Trouble.Suspects {
		if p.Unit == "" || p.Running() {
			continue
		}
		systemctl := func(do, undo string) cluster.HostCommand {
			return cluster.HostCommand{Run: []string{"systemctl", do, p.Unit}, Undo: []string{"systemctl", undo, p.Unit}}
		}
		repaired := slices.Contains(d.Restart, p.Name)
		merelyStopped := !p.Fatal && p.Problem.IsZero() && p.State != "activating"
		switch {
		case p.Boot == "masked" && p.Link != cluster.LinkEtcd: // a member may have been fenced on purpose
			d.run(p, i18n.Textf("unmask and start %s", p.Unit), systemctl("unmask", "mask"))
		case p.Boot == "disabled" && p.Link != cluster.LinkEtcd && (merelyStopped || repaired):
			d.run(p, i18n.Textf("enable and start %s", p.Unit), systemctl("enable", "disable"))
		case merelyStopped && !repaired:
			d.run(p, i18n.Textf("start %s", p.Unit))
		}
		if p.Boot == "disabled" && p.Link == cluster.LinkEtcd && slices.Contains(d.Restart, p.Name) {
			d.Warnings = append(d.Warnings, i18n.Textf("%s is disabled, so it will not start after a reboot. If that is not intended, run `systemctl enable %[1]s`.", p.Unit))
		}
	}
}
