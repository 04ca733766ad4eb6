package table

import (
	"slices"
	"strings"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func volumes() Kind {
	spec, status := corev1.PersistentVolumeSpec{}, corev1.PersistentVolumeStatus{}
	return kind(func(o *corev1.PersistentVolume, now clock) []any {
		claim := ""
		if c := o.Spec.ClaimRef; c != nil {
			claim = c.Namespace + "/" + c.Name
		}
		return []any{
			o.Name, storageSize(o.Spec.Capacity), accessModes(o.Spec.AccessModes), string(o.Spec.PersistentVolumeReclaimPolicy),
			volumePhase(o.ObjectMeta, string(o.Status.Phase)), claim, storageClass(o.ObjectMeta, o.Spec.StorageClassName),
			deref(o.Spec.VolumeAttributesClassName, "<unset>"), o.Status.Reason, now.age(o.ObjectMeta), volumeMode(o.Spec.VolumeMode),
		}
	}, name(), text("Capacity", doc(spec, "capacity")), text("Access Modes", doc(spec, "accessModes")),
		text("Reclaim Policy", doc(spec, "persistentVolumeReclaimPolicy")), text("Status", doc(status, "phase")), text("Claim", doc(spec, "claimRef")),
		text("StorageClass", "StorageClass of the pv"), text("VolumeAttributesClass", "VolumeAttributesClass of the pv"),
		text("Reason", doc(status, "reason")), age(), wide(text("VolumeMode", doc(spec, "volumeMode"))))
}

func claims() Kind {
	spec, status := corev1.PersistentVolumeClaimSpec{}, corev1.PersistentVolumeClaimStatus{}
	return kind(func(o *corev1.PersistentVolumeClaim, now clock) []any {
		size, modes := "", ""
		if o.Spec.VolumeName != "" {
			size, modes = storageSize(o.Status.Capacity), accessModes(o.Status.AccessModes)
		}
		return []any{
			o.Name, volumePhase(o.ObjectMeta, string(o.Status.Phase)), o.Spec.VolumeName, size, modes,
			storageClass(o.ObjectMeta, deref(o.Spec.StorageClassName, "")), deref(o.Spec.VolumeAttributesClassName, "<unset>"),
			now.age(o.ObjectMeta), volumeMode(o.Spec.VolumeMode),
		}
	}, name(), text("Status", doc(status, "phase")), text("Volume", doc(spec, "volumeName")), text("Capacity", doc(status, "capacity")),
		text("Access Modes", doc(status, "accessModes")), text("StorageClass", "StorageClass of the pvc"),
		text("VolumeAttributesClass", "VolumeAttributesClass of the pvc"), age(), wide(text("VolumeMode", doc(spec, "volumeMode"))))
}

func storageSize(l corev1.ResourceList) string {
	q := l[corev1.ResourceStorage]
	return q.String()
}

// volumePhase returns the phase of a PV or PVC, unless it is being deleted.
func volumePhase(m metav1.ObjectMeta, phase string) string {
	if m.DeletionTimestamp != nil {
		return "Terminating"
	}
	return phase
}

// storageClass prefers the legacy annotation to the field.
func storageClass(m metav1.ObjectMeta, field string) string {
	if class, ok := m.Annotations[corev1.BetaStorageClassAnnotation]; ok {
		return class
	}
	return field
}

// volumeMode applies the default, because objects that predate the field are read with it.
func volumeMode(m *corev1.PersistentVolumeMode) string {
	return string(deref(m, corev1.PersistentVolumeFilesystem))
}

// accessModes abbreviates the modes, each once and in a fixed order.
func accessModes(modes []corev1.PersistentVolumeAccessMode) string {
	var short []string
	for _, m := range []struct {
		mode corev1.PersistentVolumeAccessMode
		word string
	}{
		{corev1.ReadWriteOnce, "RWO"}, {corev1.ReadOnlyMany, "ROX"}, {corev1.ReadWriteMany, "RWX"}, {corev1.ReadWriteOncePod, "RWOP"},
	} {
		if slices.Contains(modes, m.mode) {
			short = append(short, m.word)
		}
	}
	return strings.Join(short, ",")
}
