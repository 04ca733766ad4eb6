package undelete

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/contents"
)

// Plan builds the plan for a preview. It has only the hashes of the objects, because they may be secrets.
// contents.File.Stage must copy them to the host before the plan runs.
func Plan(cfg cluster.Config, p Preview, staged contents.File, caseName string) (plan.Plan, error) {
	r := plan.ObjectRestore{Mode: p.Mode, Omitted: p.omitted, Paused: p.paused, Unproven: p.Unproven, UntrustedSigner: p.untrustedSigner,
		Wait: cluster.Duration(p.wait), Objects: make([]worklist.Item, 0, len(p.Changes))}
	for i, t := range p.Changes {
		if t.Rebinding != nil {
			r.Rebindings = append(r.Rebindings, *t.Rebinding)
		} else {
			r.Objects = append(r.Objects, worklist.Item{Ref: t.Ref, Change: t.Change, SHA256: p.digests[i], Destroys: !t.Destroys.IsZero()})
		}
		if !t.Destroys.IsZero() {
			r.Destroyed = append(r.Destroyed, t.Destroys)
		}
		if t.Data == recreate.DataEmpty {
			r.EmptyVolumes++
		}
		if t.Change == worklist.Merged || t.Change == worklist.Replaced {
			r.Overwritten++
		}
	}
	if p.wait > 0 {
		r.Workloads = p.workloads()
	}
	var err error
	if r.Objects, r.List, err = staged.Items(r.Objects); err != nil {
		return plan.Plan{}, err
	}
	return plan.Undelete(cfg, p.Host, r, caseName)
}

// workloads returns the selected workloads that will exist, including those that already do.
func (p Preview) workloads() (all []worklist.Ref) {
	for _, t := range slices.Concat(p.Changes, p.Skipped) {
		willExist := t.Change != "" || t.Why == recreate.WhySame || t.Why == recreate.WhyExists
		if willExist && t.BecomesReady() {
			all = append(all, t.Ref)
		}
	}
	return all
}
