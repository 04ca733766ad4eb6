package rewrite

import (
	"cmp"
	"iter"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

type exclusions struct {
	objects Patterns
	homes   []string
	// labels is nil if there is no selector.
	labels func(map[string]string) bool
}

func newExclusions(o Options) (e exclusions, err error) {
	e.homes = o.ExcludeNamespaces
	if slices.Contains(e.homes, "") {
		return e, i18n.Errorf("the list of namespaces has an empty name")
	}
	if strings.TrimSpace(o.ExcludeSelector) != "" {
		if e.labels, err = kube.Selector(o.ExcludeSelector); err != nil {
			return e, err
		}
	}
	e.objects, err = ParsePatterns("--exclude", o.Exclude)
	return e, err
}

// Excludes reports whether an object is excluded. A PersistentVolume or a VolumeSnapshotContent is
// excluded along with the namespace that it serves.
func (e exclusions) Excludes(o recreate.Object) bool {
	home := cmp.Or(o.Home(), edit.Text(o.Body, "spec", "claimRef", "namespace"), edit.Text(o.Body, "spec", "volumeSnapshotRef", "namespace"))
	hasLabels := e.labels != nil && o.Body != nil && e.labels(o.Labels())
	return hasLabels || e.objects.Match(o.Ref) || slices.Contains(e.homes, home)
}

// CheckExclusions rejects a misspelled exclusion, which would let the objects through.
func (e exclusions) CheckExclusions(source iter.Seq[worklist.Ref]) error {
	unknown := slices.Clone(e.homes)
	for r := range source {
		unknown = slices.DeleteFunc(unknown, func(name string) bool { return name == r.Home() })
	}
	if len(unknown) > 0 {
		return unmatched("--exclude-namespace " + unknown[0])
	}
	return e.objects.Check(source)
}
