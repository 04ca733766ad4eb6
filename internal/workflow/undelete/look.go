package undelete

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Preview is what would become of objects, as the API server itself says.
type Preview struct {
	// Host is the one whose API server was asked.
	Host string
	// Changes are what is to be done, in its order; Left are those that are left alone.
	Changes []recreate.Tried
	Left    []recreate.Tried

	// omitted are the objects in Left that make the result incomplete.
	omitted []string
}

// Nothing is the answer of a preview without changes: no error where all is there as it
// was.
func (p Preview) Nothing() error {
	for _, t := range p.Left {
		if t.Why != recreate.WhySame {
			return i18n.Errorf("%w: nothing of it can be brought back", plan.ErrRefused)
		}
	}
	return nil
}

// ErrNoAPI is returned where no API server can be asked.
var ErrNoAPI = i18n.Errorf("no API server answers: it has to serve before objects can be brought back")

// find gives the host whose API server answers, with the uid of its cluster.
func find(ctx context.Context, fleet *rpc.Fleet) (*rpc.Host, string, error) {
	said := []error{ErrNoAPI}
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
		said = append(said, i18n.Errorf("%s: %w", n.Host, err))
	}
	if len(said) == 1 {
		said = append(said, i18n.Errorf("salvor.yaml names none with a kubeconfig"))
	}
	return nil, "", errors.Join(said...)
}

// Choices are what is decided before a look.
type Choices struct {
	Conflict recreate.Conflict
	// Case is the name of the case that would do it.
	Case string
	// Elsewhere tells that the objects are meant for another cluster than theirs.
	Elsewhere bool
}

// Look asks an API server what would become of what was picked from a pool.
func Look(ctx context.Context, fleet *rpc.Fleet, from Pool, p Picked, c Choices) (Preview, error) {
	h, system, err := find(ctx, fleet)
	if err != nil {
		return Preview{}, err
	}
	if from.System != "" && from.System != system && !c.Elsewhere {
		return Preview{}, &Missing{fmt.Sprintf("%s is of another cluster: its kube-system is %s, here it is %s", from.What, from.System, system),
			"if that is what you want, name the cluster that is to get the objects: --to KUBECONFIG"}
	}
	q := recreate.Question{Objects: p.Objects, Conflict: c.Conflict, Manager: plan.Manager(c.Case)}
	for _, o := range p.Objects {
		q.Coming = append(q.Coming, o.Ref)
	}
	a, err := h.Try(ctx, fleet.Config, q)
	if err != nil {
		return Preview{}, i18n.Errorf("ask the API server of %s: %w", h.Name, err)
	}
	return preview(h.Name, p, a.Tried), nil
}

// preview sorts the results of a dry run into changes and objects that are left alone.
func preview(host string, p Picked, tried []recreate.Tried) Preview {
	out := Preview{Host: host, Left: slices.Clone(p.Left)}
	for _, t := range tried {
		switch {
		case t.Change != "":
			out.Changes = append(out.Changes, t)
		case !t.Beneath || t.Why != recreate.WhySame && t.Why != recreate.WhyExists:
			out.Left = append(out.Left, t)
		}
	}
	for _, t := range out.Left {
		if omitted(t.Why, p.named[t.ID()]) {
			out.omitted = append(out.omitted, t.String())
		}
	}
	return out
}

// omitted reports whether an object that is left alone makes the result incomplete. That is
// so if it cannot be restored. An object that undelete skips on purpose, such as a Pod that
// its controller recreates, counts only if it was requested by name.
func omitted(why recreate.Why, named bool) bool {
	switch why {
	case recreate.WhySame, recreate.WhyExists:
		return false
	case recreate.WhyRefused, recreate.WhyNotServed, recreate.WhyEnding, recreate.WhyClaim, recreate.WhyUnreadable:
		return true
	default:
		return named
	}
}

// Plan makes the plan of a preview, and the contents that have to be brought to its host
// before it is carried out. The plan has their digests only: they may be secrets.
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
	made, err := plan.Undelete(cfg, p.Host, items, caseName, p.omitted...)
	return made, files, err
}
