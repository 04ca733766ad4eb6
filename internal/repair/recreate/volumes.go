package recreate

import (
	"slices"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// usedClaims returns those of the PVC names in candidates that a workload uses, including through its
// volumeClaimTemplates.
func (o Object) usedClaims(candidates []string) []string {
	var out []string
	for _, v := range edit.List(o.template(), "spec", "volumes") {
		if name := edit.Text(v, "persistentVolumeClaim", "claimName"); name != "" && slices.Contains(candidates, name) {
			out = append(out, name)
		}
	}
	if !o.Is("apps/StatefulSet") {
		return out
	}
	for _, t := range edit.List(o.Body, "spec", "volumeClaimTemplates") {
		prefix := edit.Text(t, "metadata", "name") + "-" + o.Name + "-"
		for _, name := range candidates {
			ordinal, ok := strings.CutPrefix(name, prefix)
			if _, err := strconv.Atoi(ordinal); ok && err == nil {
				out = append(out, name)
			}
		}
	}
	return out
}

// Suspend keeps a workload from starting if its volumes are gone, because a database that starts
// empty is worse than one that is down. gone lists the PVCs in its namespace that lost their
// volumes. It returns a note for the operator, or false if the workload may start.
func Suspend(o Object, gone []string) (i18n.Text, bool) {
	missing := o.usedClaims(gone)
	spec := edit.Map(o.Body, "spec")
	if len(missing) == 0 || spec == nil {
		return i18n.Text{}, false
	}
	names := strings.Join(missing, ", ")
	replicas, _ := number(spec["replicas"])
	pause(o)
	switch {
	case o.HasReplicas():
		return i18n.New("undelete.note.held",
			"starts with zero replicas, because the volume of %s is not restored and an empty one would look like data loss. To start it anyway: kubectl scale %s/%s -n %s --replicas=%d",
			names, o.Resource, o.Name, o.Namespace, max(replicas, 1)), true
	case o.IsJob():
		return i18n.New("undelete.note.suspended", "is suspended, because the volume of %s is not restored", names), true
	}
	return i18n.New("undelete.note.waits", "waits for the PVC %s, whose volume is not restored", names), true
}

func number(v any) (int, bool) {
	n, ok := float(v)
	return int(n), ok
}

// float returns a number from decoded JSON, whichever type the decoder used.
func float(v any) (float64, bool) {
	switch n := v.(type) {
	case float64:
		return n, true
	case int64:
		return float64(n), true
	case int:
		return float64(n), true
	}
	return 0, false
}
