package undelete

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/repair/rewrite"
	"github.com/salvor-project/salvor/internal/workflow/contents"
)

// Preview is the result of a server-side dry run.
type Preview struct {
	// Host is the host whose API server ran it.
	Host string
	Target
	// Effects are those of the mappings and patches.
	Effects []rewrite.Effect
	// Changes are the objects to write, in order. Skipped are the objects that are skipped.
	Changes []recreate.Tried
	Skipped []recreate.Tried
	// Unread lists the selected resources that the source lacks.
	Unread []string
	// Unproven is set if the source has failed its checksum.
	Unproven i18n.Text
	// untrustedSigner is set if the source is an untrusted backup.
	untrustedSigner string

	// digests has the digest of each change's content.
	digests []string
	// missing holds the dependencies that were reported, because several objects may need the same one.
	missing map[worklist.Need]bool
	// omitted are the objects in Skipped that make the result incomplete.
	omitted []string
	// paused counts the changes that are paused until all objects exist.
	paused int
	// wait is how long the plan waits for the workloads.
	wait time.Duration
}

// Advice returns the ways to get past the rejections.
func (p Preview) Advice() (all []i18n.Text) {
	seen := map[string]bool{}
	for _, t := range p.Skipped {
		if !t.Advice.IsZero() && !seen[t.Advice.String()] {
			seen[t.Advice.String()], all = true, append(all, t.Advice)
		}
	}
	return all
}

// NoChangesError returns the error for a preview without changes. It is nil if every object already
// exists unchanged, apart from those that are skipped by design.
func (p Preview) NoChangesError() error {
	has := func(why recreate.Why) bool {
		return slices.ContainsFunc(p.Skipped, func(t recreate.Tried) bool { return t.Why == why })
	}
	if len(p.omitted) > 0 || has(recreate.WhyExists) || !has(recreate.WhySame) {
		return i18n.Errorf("%w: none of the objects can be restored", plan.ErrRefused)
	}
	return nil
}

// ErrNoAPI reports that no API server responded.
var ErrNoAPI = i18n.Errorf("no API server responded: objects can only be restored while the API is available")

// findAPIServer returns the first host whose API server responds, and its cluster's kube-system UID.
func findAPIServer(ctx context.Context, fleet *rpc.Fleet) (*rpc.Host, string, error) {
	errs := []error{ErrNoAPI}
	for _, n := range fleet.Config.Kubernetes.Nodes {
		if !n.HasAPIAccess() {
			continue
		}
		h, err := fleet.Host(n.Host)
		if err != nil {
			return nil, "", err
		}
		a, err := h.Try(ctx, fleet.Config, recreate.Question{})
		if err == nil {
			return h, a.System, nil
		}
		errs = append(errs, rpc.WithHost(n.Host, err))
	}
	if len(errs) == 1 {
		errs = append(errs, i18n.Errorf("salvor.yaml lists no API server with a kubeconfig"))
	}
	return nil, "", errors.Join(errs...)
}

// Choices configure a dry run.
type Choices struct {
	Conflict recreate.Conflict
	// Case is the name of the case that would restore the objects.
	Case string
	// Elsewhere is true if the objects are restored to a different cluster than they came from.
	Elsewhere bool
	// Rebind moves existing PVCs back to their former volumes.
	Rebind bool
	// Wait is how long to wait for the workloads to become ready. Zero means not to wait.
	Wait time.Duration
	// Contents receives the objects to write.
	Contents contents.File
}

// DryRun asks an API server what would happen to the objects that were picked from a pool.
func DryRun(ctx context.Context, fleet *rpc.Fleet, from Pool, p Picked, c Choices) (Preview, error) {
	h, system, err := findAPIServer(ctx, fleet)
	if err != nil {
		return Preview{}, err
	}
	if from.System != "" && from.System != system && !c.Elsewhere {
		return Preview{}, &SelectionError{i18n.Textf("%s is from another cluster: its kube-system UID is %s, but this cluster's is %s", from.What, from.System, system),
			i18n.Textf("to restore into this cluster, add --mode copy or --mode replacement; to select another, add --kubeconfig FILE")}
	}
	if err := p.choice.checkStorageClasses(ctx, fleet, h); err != nil {
		return Preview{}, err
	}
	out := Preview{Host: h.Name, Target: p.choice.wanted.Target, Effects: p.choice.effects, Unread: p.Unread, Unproven: from.unproven, untrustedSigner: from.untrustedSigner,
		wait:    c.Wait,
		Changes: make([]recreate.Tried, 0, len(p.Objects)), omitted: slices.Clone(p.Unread), missing: map[worklist.Need]bool{}}
	err = out.add(p, p.Skipped, c.Contents)
	q := recreate.Question{Conflict: c.Conflict, Mode: out.Mode, Rebind: c.Rebind, Manager: plan.FieldManager(c.Case)}
	for b := (batcher{choice: p.choice, remaining: p.Objects, perKind: map[string]int{}}); err == nil && len(b.remaining) > 0; {
		if q.Objects, q.Coming, err = b.next(ctx); err != nil {
			return Preview{}, err
		}
		var a recreate.Answer
		if a, err = h.Try(ctx, fleet.Config, q); err != nil {
			return Preview{}, i18n.Errorf("query the API server on %s: %w", h.Name, err)
		}
		q.Gone, q.Blocked, q.Planned = a.Gone, a.Blocked, a.Planned
		err = cmp.Or(p.choice.checkPatched(a.Tried), out.add(p, a.Tried, c.Contents))
	}
	return out, err
}

// add sorts results of a dry run into changes and objects that are left alone.
func (p *Preview) add(picked Picked, tried []recreate.Tried, staged contents.File) error {
	for _, t := range tried {
		switch {
		case t.Change != "":
			digest, err := staged.Add(t.Body)
			if err != nil {
				return err
			}
			if recreate.NeedsPause(recreate.Object{Ref: t.Ref, Body: t.Body}) {
				p.paused++
			}
			t.Body = nil
			p.Changes, p.digests = append(p.Changes, t), append(p.digests, digest)
		case t.Dependency && exists(t.Why): // a dependency that exists is not reported
		case t.Why == recreate.WhyMissing && picked.excluded[t.ID()]: // it is reported as excluded
		case !p.missing[t.ID()]:
			p.Skipped = append(p.Skipped, t)
			isIntended := t.Why == recreate.WhyHeld && p.Mode == worklist.Copy && !t.IsClaim() && !picked.named[t.ID()]
			if !isIntended && makesIncomplete(t.Why, picked.named[t.ID()]) {
				p.omitted = append(p.omitted, t.String())
			}
			if t.Why == recreate.WhyMissing {
				p.missing[t.ID()] = true
			}
		}
	}
	return nil
}

func exists(why recreate.Why) bool {
	return why == recreate.WhySame || why == recreate.WhyExists || why == recreate.WhyTarget
}

// makesIncomplete reports whether an object that is left alone makes the result incomplete. That is
// so if it cannot be restored. An object that undelete skips on purpose, such as a Pod that
// its controller recreates, counts only if it was requested by name.
func makesIncomplete(why recreate.Why, named bool) bool {
	switch why {
	case recreate.WhySame, recreate.WhyExists, recreate.WhyTarget, recreate.WhyExcluded:
		return false
	case recreate.WhyRefused, recreate.WhyNotServed, recreate.WhyTerminating, recreate.WhyClaim, recreate.WhyUnreadable, recreate.WhyMissing,
		recreate.WhyHeld, recreate.WhyVolumeGone, recreate.WhyNoVolume, recreate.WhyRebind, recreate.WhyOtherVolume, recreate.WhyInUse, recreate.WhyNoContent,
		recreate.WhySameDirectory:
		return true
	default:
		return named
	}
}

// IsBlocked reports whether an object is skipped because it cannot be restored as it was.
func IsBlocked(why recreate.Why) bool {
	return makesIncomplete(why, false)
}
