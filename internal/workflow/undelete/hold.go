package undelete

import (
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// snapshot is a VolumeSnapshot with the time of its data.
type snapshot struct {
	id    worklist.Need
	taken string
}

// noteHazard records whether a selected object is held back. o has the name that it gets in the target.
func (c *choice) noteHazard(o recreate.Object) {
	if !c.wanted.Mode.ProtectsSource() {
		return
	}
	if hazard := c.hazardOf(o); hazard != "" && !c.isReleased(o) {
		c.held[o.ID()] = hazard
	}
	if claim, taken, ok := recreate.SnapshotOf(o); ok && taken >= c.snapshots[claim].taken {
		c.snapshots[claim] = snapshot{o.ID(), taken}
	}
}

// hazardOf adds the hazard of a copy that may run on the same nodes as its original.
func (c *choice) hazardOf(o recreate.Object) recreate.Hazard {
	isMoved := c.wanted.Rules.Source(o.ID()).Namespace != o.Namespace
	if isMoved && c.wanted.Relation != OtherCluster && recreate.WritesHostPath(o) {
		return recreate.HazardVolume
	}
	return recreate.HazardOf(o)
}

// isReleased reports whether the user accepts an object's hazard. A PVC and its volume are released together.
func (c *choice) isReleased(o recreate.Object) bool {
	partner, isBound := worklist.VolumeOf(o.Ref, o.Body)
	if o.IsVolume() {
		partner, isBound = recreate.ClaimOf(o.Body)
	}
	isPartnerReleased := isBound && c.wanted.Release.Match(partner)
	return isPartnerReleased || c.wanted.Release.Match(o.Ref)
}

// holdCallers holds back the webhooks whose servers are held back, because they would reject every request.
func (c *choice) holdCallers() {
	recreate.EachServer(c.selected, func(caller, server *recreate.Selected) {
		if c.held[server.ID()] != "" && !c.wanted.Release.Match(caller.Ref) {
			c.held[caller.ID()] = recreate.HazardBackend
		}
	})
}

// keepsExisting reports whether the target's own version of an object stays, whatever --conflict says.
func (c *choice) keepsExisting(o recreate.Object) bool {
	if !c.wanted.Mode.Relocates() || o.Named {
		return false
	}
	isMoved := c.wanted.Rules.Source(o.ID()).Namespace != o.Namespace
	servesOriginal := c.wanted.Relation == SameCluster && !isMoved
	return servesOriginal || recreate.IsInfrastructure(o)
}
