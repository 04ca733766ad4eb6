package ingest

import (
	"cmp"
	"encoding/json"
	"strings"

	corev1 "k8s.io/api/core/v1"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

func volumeOf(m inventory.Meta, o *corev1.PersistentVolume) inventory.Volume {
	v := inventory.Volume{Meta: m, Reclaim: string(o.Spec.PersistentVolumeReclaimPolicy), Phase: string(o.Status.Phase), Zone: o.Labels[corev1.LabelTopologyZone]}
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
			if inventory.IsZone(e.Key) {
				v.Zone = strings.Join(e.Values, ",")
			} else if inventory.IsHost(e.Key) {
				v.Node = strings.Join(e.Values, ",")
			}
		}
	}
	return v
}
