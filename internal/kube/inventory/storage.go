package inventory

import "strings"

// Claim is a PersistentVolumeClaim.
type Claim struct {
	Meta
	Volume, Phase string
}

// Volume is a PersistentVolume.
type Volume struct {
	Meta
	// Claim and ClaimUID identify the PVC that the volume is bound to or reserved for.
	Claim, ClaimUID string
	Reclaim, Phase  string
	// Handle is the Driver's identifier for the disk. HandlePath is the path of that field in the
	// object.
	Driver, Handle string
	HandlePath     []string
	// Node and Zone restrict where the volume can be used. Empty means anywhere.
	Node, Zone string
}

// IsZone reports whether a label key names a zone. CSI drivers define their own such labels.
func IsZone(label string) bool { return strings.HasSuffix(label, "/zone") }

// IsHost reports whether a label key names a single node.
func IsHost(label string) bool {
	return label == "kubernetes.io/hostname" || strings.HasSuffix(label, "/node") || strings.HasSuffix(label, "/nodename")
}

// Abandoned returns the names of the volumes that have lost their PVC or are about to. With the
// reclaim policy Delete, their disks would be deleted. An unreadable PVC or owner may be on its way
// out, so it counts as lost: protecting a volume needlessly costs no data.
func (in *Inventory) Abandoned() map[string]bool {
	doomed, out := in.pendingDeletion(func(string) bool { return false }), map[string]bool{}
	for _, v := range in.Volumes {
		// The PVC is lost if it is missing, was recreated with another UID, or is about to be deleted.
		lost := v.ClaimUID != "" && (in.Claims[v.Claim].UID != v.ClaimUID || doomed[v.ClaimUID])
		if lost || doomed[v.UID] || v.Phase == "Released" || v.Phase == "Failed" {
			out[v.Name] = true
		}
	}
	return out
}
