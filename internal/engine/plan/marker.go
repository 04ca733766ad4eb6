package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/volumes"
)

// marker is a property of a plan that is stored only as the ID of a message, usually a warning. A
// field for it would change the plan's ID, and the plans of earlier releases would lack it. This
// file decodes the markers; other code uses its methods. The values must not change.
type marker string

const (
	rewinds           marker = "warning.rewind"
	replacesRejected  marker = "warning.rewind-rejected"
	otherIdentity     marker = "warning.other-identity"
	memberLeftOut     marker = "warning.left-out" // the arguments are the member and its host
	hostReset         marker = "warning.reset"    // the same arguments
	quarantined       marker = "warning.quarantine"
	partlyQuarantined marker = "warning.quarantine-incomplete"
	liftsQuarantine   marker = "warning.lift"
	releasesNode      marker = "warning.release"
	replacesNode      marker = "warning.replace"
	restoresDisk      marker = "warning.from-snapshot"
	overwritesFiles   marker = volumes.OverwritesKey
	precedesTakeover  marker = "warning.takeover"
	omitsObjects      marker = "undelete.warning.omitted"
	omitsBindings     marker = "warning.bindings-omitted"
	upsetsOperators   marker = "undelete.warning.operators"
	copiesCluster     marker = "undelete.warning.copy"
	replacesCluster   marker = "undelete.warning.replacement"
	emptiesVolumes    marker = "undelete.warning.empty"
	rebindsClaims     marker = "undelete.warning.rebind"
	overwritesObjects marker = "undelete.warning.overwrites"
	restoresUnproven  marker = "undelete.warning.unproven"
	usesUntrusted     marker = "warning.untrusted"
	savesData         marker = "warning.data-kept"
	keepsLastKey      marker = "warning.last-key-kept"
	standbyCopy       marker = "standby.copy" // the reason for the source, not a warning
)

func markerOf(t i18n.Text) marker { return marker(t.Key) }

// mark adds the warning that stands for a marker.
func (b *builder) mark(id marker, format string, args ...any) {
	b.plan.Warnings = append(b.plan.Warnings, i18n.New(id, format, args...))
}

// TakeoverWarning returns the warning of a fence that a takeover will follow.
func TakeoverWarning() i18n.Text {
	return i18n.New(precedesTakeover,
		"The standby will not have writes made after its copy. The control plane is down from the start of this plan until the next plan finishes.")
}

func (p Plan) has(oneOf ...marker) bool {
	return slices.ContainsFunc(p.Warnings, func(t i18n.Text) bool { return slices.Contains(oneOf, markerOf(t)) })
}

// Rewinds reports whether the operator asked to replace the cluster's data with the plan's source.
func (p Plan) Rewinds() bool { return p.has(rewinds) || p.has(replacesRejected) }

// RestoresOtherCluster reports whether the plan's source has a different kube-system UID.
func (p Plan) RestoresOtherCluster() bool { return p.has(otherIdentity) }

// Quarantines reports whether the plan leaves the cluster in quarantine.
func (p Plan) Quarantines() bool { return p.has(quarantined, partlyQuarantined) }

// MayLoseIndirectly reports whether the plan must not promise that nothing is lost, although it loses
// nothing itself. Kubernetes operators, or the plan that follows it, may lose data as a result of it.
func (p Plan) MayLoseIndirectly() bool {
	return p.has(upsetsOperators, liftsQuarantine, releasesNode, replacesNode, restoresDisk, overwritesFiles, precedesTakeover,
		omitsObjects, copiesCluster, replacesCluster, emptiesVolumes, rebindsClaims, overwritesObjects, restoresUnproven)
}

// OverwritesFiles reports whether the plan overwrites files in a volume.
func (p Plan) OverwritesFiles() bool { return p.has(overwritesFiles) }

// TakesOver reports whether the plan is a takeover by a standby.
func (p Plan) TakesOver() bool {
	return markerOf(p.Source.Why) == standbyCopy && p.Expect.BuiltBy != "" && p.Undoes == ""
}

// Omitted returns the warning that lists what was requested but is not in the plan. A plan
// that has one is never reported as a full success.
func (p Plan) Omitted() (warning i18n.Text, found bool) {
	i := slices.IndexFunc(p.Warnings, func(t i18n.Text) bool { return markerOf(t) == omitsObjects || markerOf(t) == omitsBindings })
	if i < 0 {
		return i18n.Text{}, false
	}
	return p.Warnings[i], true
}

// EmptyVolumes returns the warning that PVCs are restored without their data, or the zero Text.
func (p Plan) EmptyVolumes() i18n.Text { return p.warning(emptiesVolumes) }

// Unproven returns the warning that objects come from a source that has failed its checksum, or the zero Text.
func (p Plan) Unproven() i18n.Text { return p.warning(restoresUnproven) }

func (p Plan) warning(m marker) i18n.Text {
	for _, t := range p.Warnings {
		if markerOf(t) == m {
			return t
		}
	}
	return i18n.Text{}
}

// LeftOut is a member that a plan does not recover.
type LeftOut struct {
	Member, Host string
	// Reset is true if the host has lost the member's keys and manifests.
	Reset bool
}

// LeftOut returns the members that the plan does not recover.
func (p Plan) LeftOut() (all []LeftOut) {
	for _, t := range p.Warnings {
		m := markerOf(t)
		if (m == memberLeftOut || m == hostReset) && len(t.Args) > 1 {
			all = append(all, LeftOut{Member: t.Args[0], Host: t.Args[1], Reset: m == hostReset})
		}
	}
	return all
}
