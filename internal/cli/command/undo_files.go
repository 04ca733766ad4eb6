package command

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/flags"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/recovery"
)

// fileIDPrefix begins the ID of a change to a file.
const fileIDPrefix = "file-"

// changesWithIDs returns a host's changes. Those to files that its agent has recorded get an ID, which
// another edit of the file changes.
func changesWithIDs(h cluster.HostFacts) []cluster.SetupChange {
	all := slices.Clone(h.Node.Setup.Value.AllChanges())
	for i, c := range h.Node.Setup.Value.Changes {
		if filepath.IsAbs(c.Name) {
			sum := sha256.Sum256(fmt.Appendln(nil, h.Name, c.Name, c.At.UnixNano()))
			all[i].ID = fmt.Sprintf("%s%.4x", fileIDPrefix, sum)
		}
	}
	return all
}

// filesOf returns for each host the files that the IDs name.
func filesOf(f cluster.Facts, ids []string) (map[string][]string, error) {
	files, missing := map[string][]string{}, slices.Clone(ids)
	for _, h := range f.Hosts {
		for _, c := range changesWithIDs(h) {
			if slices.Contains(ids, c.ID) {
				files[h.Name] = append(files[h.Name], c.Name)
				missing = slices.DeleteFunc(missing, func(id string) bool { return id == c.ID })
			}
		}
	}
	if len(missing) > 0 {
		return nil, i18n.WithHint(i18n.Errorf("no change %s was found", missing[0]),
			"the file may have changed again, or its host may be unreachable: check the ID in `salvor cluster changes`")
	}
	return files, nil
}

// undoFiles puts files back as a repair does, and restarts the programs that read them.
func undoFiles(ctx context.Context, sess *session.Session, o *undoOptions) error {
	fleet, err := o.connect(ctx, sess, flags.ForRepair)
	if err != nil {
		return err
	}
	defer fleet.Close()
	ui, w := sess.UI, sess.Workflow()
	if fleet.Config.Inquiry.Undo, err = filesOf(gather.ObserveWithIdentity(ctx, w, fleet).Facts, o.fileIDs); err != nil {
		return err
	}
	r, err := recovery.Once(ctx, w, fleet, recovery.Options{Diagnosed: refuseOtherPlans,
		Case: workflow.Case{DryRun: o.dryRun, Approve: caserun.Approver(ui, caserun.TextOut(ui), o.approval), Progress: ui.ShowProgress}})
	switch {
	case err != nil || !o.dryRun:
		return errors.Join(caserun.ShowResult(ui, r), err)
	case ui.IsJSON():
		return ui.JSON("Plan", r.Plan)
	}
	return report.Plan(ui.Out, r.Plan, ui.Style())
}

// refuseOtherPlans returns an error unless the plan for a diagnosis undoes all the requested changes, and nothing else.
func refuseOtherPlans(seen workflow.Observation) error {
	outages := seen.Diagnosis.Outages
	if len(outages) != len(seen.Facts.Config.Inquiry.Undo) || slices.ContainsFunc(outages, func(o diagnose.Outage) bool { return !o.Requested }) {
		return i18n.WithHint(i18n.Errorf("%w: another problem comes first", plan.ErrRefused), "`salvor diagnose` shows what the cluster needs now")
	}
	for _, o := range outages {
		if len(o.Manual) > 0 {
			return i18n.Errorf("%w: %s: %s", plan.ErrRefused, o.Host, o.Manual[0])
		}
	}
	return nil
}
