package recreate

import (
	"context"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// ignoreForbidden lets a user who may only write to one namespace do without a check.
func ignoreForbidden(err error) error {
	if client.HasStatus(err, http.StatusForbidden) {
		return nil
	}
	return err
}

// isAbsent reports whether an object is known not to be in the cluster.
func (t *dryRun) isAbsent(ctx context.Context, n worklist.Need) (bool, error) {
	return t.absent.get(n, func() (bool, error) {
		r, there, err := t.locate(ctx, n)
		if there {
			_, there, err = t.Live(ctx, r)
		}
		return err == nil && !there, ignoreForbidden(err)
	})
}

// checkReferences reports what an object refers to that neither exists nor will be created.
func (t *dryRun) checkReferences(ctx context.Context, o Object, out *Tried) error {
	for _, r := range Needs(o) {
		if r.importance == optional || t.coming[r.Need] {
			continue
		}
		absent, err := t.isAbsent(ctx, r.Need)
		switch {
		case err != nil:
			return err
		case absent && r.importance == required:
			out.related = append(out.related, Tried{Ref: r.Ref(), Why: WhyMissing, Detail: o.String()})
		case absent:
			out.Notes = append(out.Notes, i18n.Textf("refers to %s, which is neither in the cluster nor in the source", r.Ref().String()))
		}
	}
	return nil
}

// awaitsDependency reports whether a dry run was rejected for lack of an object that will be created
// first, such as a pod's ServiceAccount or PriorityClass.
func (t *dryRun) awaitsDependency(o Object, err error) bool {
	return err != nil && slices.ContainsFunc(Needs(o), func(r Reference) bool {
		isNamed := strings.Contains(err.Error(), strconv.Quote(r.Name)+" not found") || strings.Contains(err.Error(), "name "+r.Name+" was found")
		return isNamed && t.coming[r.Need]
	})
}
