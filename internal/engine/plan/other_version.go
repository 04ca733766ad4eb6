package plan

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/diagnose/upgrade"
)

// warnOfOtherVersion warns if the API servers are to read data that another minor version has written.
func (b *builder) warnOfOtherVersion() {
	readers := upgrade.Minors(upgrade.Observed(b.facts).Of(string(cluster.RoleAPIServer)))
	if g := b.choices.Downgrade; g != nil {
		readers = []string{cluster.Minor(g.Version)}
	}
	if len(readers) == 0 {
		return
	}
	data, now := diagnose.HazardsOf(b.facts, b.plan.Source), strings.Join(readers, ", ")
	switch writers := data.APIServerVersions; {
	case len(writers) > 0 && !slices.Equal(writers, readers):
		b.warn("warning.other-version",
			"This data was written by Kubernetes %s, but the API servers that will read it have %s. Objects and fields that only one of them knows can be lost or rejected.",
			strings.Join(writers, ", "), now)
		isOlder := len(writers) == 1 && cluster.CompareVersions(writers[0], upgrade.Newest(readers)) < 0
		if isOlder && b.facts.Config.HasStaticControlPlane() && b.choices.Downgrade == nil {
			b.warn("warning.only-data", "This plan restores only the data. To return the control plane to %s too, run `salvor restore vault:ID --downgrade` instead.", writers[0])
		}
	case len(writers) == 0 && data.KubeletVersion != "" && !slices.Contains(readers, data.KubeletVersion) && b.plan.Source.Kind != selection.FromSurvivor:
		b.warn("warning.other-kubelet-version",
			"The newest Node in this data has Kubernetes %s, but the API servers that will read it have %s. If another version has written the data, objects and fields can be lost or rejected.",
			data.KubeletVersion, now)
	}
}
