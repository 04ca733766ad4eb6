package typed

import (
	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"

	"github.com/salvor-project/salvor/internal/kube"
)

// Volume holds the fields that decide whether a PersistentVolume would be deleted.
type Volume struct {
	// DeleteOnRelease is true if the reclaim policy is Delete, and Released if the phase is Released or Failed.
	DeleteOnRelease, Released bool
	// ClaimNamespace and Claim identify the PVC that it is bound to.
	ClaimNamespace, Claim string
}

// ReadVolume reads a stored PersistentVolume.
func ReadVolume(value []byte) (Volume, error) {
	var p corev1.PersistentVolume
	if err := kube.Unmarshal(value, &p); err != nil {
		return Volume{}, err
	}
	v := Volume{DeleteOnRelease: p.Spec.PersistentVolumeReclaimPolicy == corev1.PersistentVolumeReclaimDelete,
		Released: p.Status.Phase == corev1.VolumeReleased || p.Status.Phase == corev1.VolumeFailed}
	if c := p.Spec.ClaimRef; c != nil {
		v.ClaimNamespace, v.Claim = c.Namespace, c.Name
	}
	return v, nil
}

// Attachment is a volume that is attached to a node.
type Attachment struct{ Node, Volume string }

// ReadAttachment reads a stored VolumeAttachment.
func ReadAttachment(value []byte) (Attachment, error) {
	var v storagev1.VolumeAttachment
	if err := kube.Unmarshal(value, &v); err != nil {
		return Attachment{}, err
	}
	a := Attachment{Node: v.Spec.NodeName}
	if p := v.Spec.Source.PersistentVolumeName; p != nil {
		a.Volume = *p
	}
	return a, nil
}
