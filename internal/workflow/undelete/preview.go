package undelete

import (
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Preview is the result of a server-side dry run.
type Preview struct {
	// Host is the host whose API server ran it.
	Host string
	// Changes are the objects to write, in order. Skipped are the objects that are skipped.
	Changes []recreate.Tried
	Skipped []recreate.Tried

	// omitted are the objects in Skipped that make the result incomplete.
	omitted []string
}

// NoChangesError returns the error for a preview without changes. It is nil if every object already
// exists unchanged.
func (p Preview) NoChangesError() error {
	for _, t := range p.Skipped {
		if t.Why != recreate.WhySame {
			return i18n.Errorf("%w: none of the objects can be restored", plan.ErrRefused)
		}
	}
	return nil
}

// ErrNoAPI reports that no API server responded.
var ErrNoAPI = i18n.Errorf("no API server responded: objects can only be restored while the API is available")

// findAPIServer returns the first host whose API server responds, and its cluster's kube-system UID.
func findAPIServer(ctx context.Context, fleet *rpc.Fleet) (*rpc.Host, string, error) {
	errs := []error{ErrNoAPI}
	for _, n := range fleet.Config.Kubernetes.Nodes {
		if n.API == "" || n.Kubeconfig == "" {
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
		errs = append(errs, i18n.Errorf("%s: %w", n.Host, err))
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
}

// DryRun asks an API server what would happen to the objects that were picked from a pool.
func DryRun(ctx context.Context, fleet *rpc.Fleet, from Pool, p Picked, c Choices) (Preview, error) {
	h, system, err := findAPIServer(ctx, fleet)
	if err != nil {
		return Preview{}, err
	}
	if from.System != "" && from.System != system && !c.Elsewhere {
		return Preview{}, &SelectionError{i18n.Textf("%s is from another cluster: its kube-system UID is %s, but this cluster's is %s", from.What, from.System, system),
			i18n.Textf("to restore the objects to a different cluster, specify it with --kubeconfig FILE")}
	}
	q := recreate.Question{Objects: p.Objects, Conflict: c.Conflict, Manager: plan.FieldManager(c.Case)}
	for _, o := range p.Objects {
		q.Coming = append(q.Coming, o.Ref)
	}
	a, err := h.Try(ctx, fleet.Config, q)
	if err != nil {
		return Preview{}, i18n.Errorf("query the API server on %s: %w", h.Name, err)
	}
	return preview(h.Name, p, a.Tried), nil
}

// preview sorts the results of a dry run into changes and objects that are left alone.
func preview(host string, p Picked, tried []recreate.Tried) Preview {
	out := Preview{Host: host, Skipped: slices.Clone(p.Skipped)}
	for _, t := range tried {
		switch {
		case t.Change != "":
			out.Changes = append(out.Changes, t)
		case !t.Dependency || t.Why != recreate.WhySame && t.Why != recreate.WhyExists: // a dependency that exists is not reported
			out.Skipped = append(out.Skipped, t)
		}
	}
	for _, t := range out.Skipped {
		if makesIncomplete(t.Why, p.named[t.ID()]) {
			out.omitted = append(out.omitted, t.String())
		}
	}
	return out
}

// makesIncomplete reports whether an object that is left alone makes the result incomplete. That is
// so if it cannot be restored. An object that undelete skips on purpose, such as a Pod that
// its controller recreates, counts only if it was requested by name.
func makesIncomplete(why recreate.Why, named bool) bool {
	switch why {
	case recreate.WhySame, recreate.WhyExists:
		return false
	case recreate.WhyRefused, recreate.WhyNotServed, recreate.WhyTerminating, recreate.WhyClaim, recreate.WhyUnreadable:
		return true
	default:
		return named
	}
}

// Plan builds the plan for a preview. It also returns the object contents, which must be copied to
// the host before the plan runs. The plan has only their hashes, because they may be secrets.
func Plan(cfg cluster.Config, p Preview, caseName string) (plan.Plan, []bundle.File, error) {
	var items []recreate.Item
	var contents [][]byte
	for _, t := range p.Changes {
		i := recreate.Item{Ref: t.Ref, Change: t.Change}
		if t.Body != nil {
			b, err := recreate.Encode(t.Body)
			if err != nil {
				return plan.Plan{}, nil, err
			}
			i.SHA256 = recreate.Digest(b)
			contents = append(contents, b)
		}
		items = append(items, i)
	}
	var files []bundle.File
	for _, b := range recreate.Pack(contents) {
		files = append(files, bundle.File{Data: b, Mode: 0o600})
	}
	result, err := plan.Undelete(cfg, p.Host, items, caseName, p.omitted...)
	return result, files, err
}
