package inventory

import (
	"cmp"
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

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

func volumeOf(m Meta, o *corev1.PersistentVolume) Volume {
	v := Volume{Meta: m, Reclaim: string(o.Spec.PersistentVolumeReclaimPolicy), Phase: string(o.Status.Phase), Zone: o.Labels[corev1.LabelTopologyZone]}
	if c := o.Spec.ClaimRef; c != nil {
		v.Claim, v.ClaimUID = c.Namespace+"/"+c.Name, string(c.UID)
	}
	var sources map[string]edit.Object // exactly one is set
	b, _ := json.Marshal(o.Spec.PersistentVolumeSource)
	_ = json.Unmarshal(b, &sources)
	for kind, s := range sources {
		v.Driver = cmp.Or(edit.Text(s, "driver"), kind)
		for _, field := range []string{"volumeHandle", "path", "volumeID", "volumePath", "image", "iqn", "pdName", "diskURI", "shareName"} {
			if v.Handle == "" && edit.Text(s, field) != "" {
				v.Handle, v.HandlePath = edit.Text(s, field), []string{"spec", kind, field}
			}
		}
		if server := edit.Text(s, "server"); server != "" {
			v.Driver += " " + server
		}
	}
	for _, t := range valueOrZero(valueOrZero(o.Spec.NodeAffinity).Required).NodeSelectorTerms {
		for _, e := range t.MatchExpressions {
			if IsZone(e.Key) {
				v.Zone = strings.Join(e.Values, ",")
			} else if IsHost(e.Key) {
				v.Node = strings.Join(e.Values, ",")
			}
		}
	}
	return v
}

// IsZone reports whether a label key names a zone. CSI drivers define their own such labels.
func IsZone(label string) bool { return strings.HasSuffix(label, "/zone") }

// IsHost reports whether a label key names a single node.
func IsHost(label string) bool {
	return label == corev1.LabelHostname || strings.HasSuffix(label, "/node") || strings.HasSuffix(label, "/nodename")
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
