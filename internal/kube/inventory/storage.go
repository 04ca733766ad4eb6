package inventory

import (
	"cmp"
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Claim is a persistent volume claim.
type Claim struct {
	Meta
	Volume, Phase string
}

// Volume is a persistent volume.
type Volume struct {
	Meta
	// Claim is the ID of the one that it is bound to or kept for.
	Claim, ClaimUID string
	Reclaim, Phase  string
	// Handle names the disk to its Driver, and stands at HandlePath in the object.
	Driver, Handle string
	HandlePath     []string
	// Node and Zone are where it can be used; empty is anywhere.
	Node, Zone string
}

func volumeOf(m Meta, o *corev1.PersistentVolume) Volume {
	v := Volume{Meta: m, Reclaim: string(o.Spec.PersistentVolumeReclaimPolicy), Phase: string(o.Status.Phase), Zone: o.Labels[corev1.LabelTopologyZone]}
	if c := o.Spec.ClaimRef; c != nil {
		v.Claim, v.ClaimUID = c.Namespace+"/"+c.Name, string(c.UID)
	}
	var sources map[string]edit.Object // there is one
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
	for _, t := range value(value(o.Spec.NodeAffinity).Required).NodeSelectorTerms {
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

// IsZone tells a label that names a zone; drivers have their own.
func IsZone(label string) bool { return strings.HasSuffix(label, "/zone") }

// IsHost tells a label that names one machine.
func IsHost(label string) bool {
	return label == corev1.LabelHostname || strings.HasSuffix(label, "/node") || strings.HasSuffix(label, "/nodename")
}

// Abandoned gives the names of the volumes that have lost their claim or are about to:
// under the reclaim policy Delete their disks are deleted.
func (in *Inventory) Abandoned() map[string]bool {
	doomed, out := in.Doomed(), map[string]bool{}
	for _, v := range in.Volumes {
		lost := v.ClaimUID != "" && (in.Claims[v.Claim].UID != v.ClaimUID || doomed[v.ClaimUID])
		if lost || doomed[v.UID] || v.Phase == "Released" || v.Phase == "Failed" {
			out[v.Name] = true
		}
	}
	return out
}
