package table

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
	storagev1 "k8s.io/api/storage/v1"
)

// storage omits CSIStorageCapacity, for which the API server defines columns but does not use them.
func storage() map[string]Kind {
	class := storagev1.StorageClass{}
	attacher := text("Attacher", doc(storagev1.VolumeAttachmentSpec{}, "attacher"))
	attacher.Format = "name"
	return map[string]Kind{
		"StorageClass": kind(func(o *storagev1.StorageClass, now clock) []any {
			isDefault := o.Annotations["storageclass.kubernetes.io/is-default-class"] == "true" ||
				o.Annotations["storageclass.beta.kubernetes.io/is-default-class"] == "true"
			return []any{
				className(o.Name, isDefault), o.Provisioner, string(deref(o.ReclaimPolicy, corev1.PersistentVolumeReclaimDelete)),
				string(deref(o.VolumeBindingMode, storagev1.VolumeBindingImmediate)), deref(o.AllowVolumeExpansion, false), now.age(o.ObjectMeta),
			}
		}, name(), text("Provisioner", doc(class, "provisioner")), text("ReclaimPolicy", doc(class, "reclaimPolicy")),
			text("VolumeBindingMode", doc(class, "volumeBindingMode")), text("AllowVolumeExpansion", doc(class, "allowVolumeExpansion")), age()),
		"VolumeAttributesClass": kind(func(o *storagev1.VolumeAttributesClass, now clock) []any {
			return []any{o.Name, o.DriverName, now.age(o.ObjectMeta)}
		}, name(), text("DriverName", "Name of the CSI driver This field is immutable."), age()),
		"VolumeAttachment": kind(func(o *storagev1.VolumeAttachment, now clock) []any {
			return []any{o.Name, o.Spec.Attacher, deref(o.Spec.Source.PersistentVolumeName, ""), o.Spec.NodeName, o.Status.Attached, now.age(o.ObjectMeta)}
		}, name(), attacher, text("PV", doc(storagev1.VolumeAttachmentSource{}, "persistentVolumeName")),
			text("Node", doc(storagev1.VolumeAttachmentSpec{}, "nodeName")), flag("Attached", doc(storagev1.VolumeAttachmentStatus{}, "attached")), age()),
		"CSINode": kind(func(o *storagev1.CSINode, now clock) []any {
			return []any{o.Name, int64(len(o.Spec.Drivers)), now.age(o.ObjectMeta)}
		}, name(), number("Drivers", "Drivers indicates the number of CSI drivers registered on the node"), age()),
		"CSIDriver": csiDrivers(),
	}
}

func csiDrivers() Kind {
	spec := storagev1.CSIDriverSpec{}
	return kind(func(o *storagev1.CSIDriver, now clock) []any {
		var modes, audiences []string
		for _, m := range o.Spec.VolumeLifecycleModes {
			modes = append(modes, string(m))
		}
		for _, r := range o.Spec.TokenRequests {
			audiences = append(audiences, r.Audience)
		}
		tokens := strings.Join(audiences, ",")
		if o.Spec.TokenRequests == nil {
			tokens = "<unset>"
		}
		return []any{
			o.Name, deref(o.Spec.AttachRequired, true), deref(o.Spec.PodInfoOnMount, false), deref(o.Spec.StorageCapacity, false),
			tokens, deref(o.Spec.RequiresRepublish, false), cmp.Or(strings.Join(modes, ","), "<none>"), now.age(o.ObjectMeta),
		}
	}, name(), flag("AttachRequired", doc(spec, "attachRequired")), flag("PodInfoOnMount", doc(spec, "podInfoOnMount")),
		flag("StorageCapacity", doc(spec, "storageCapacity")), text("TokenRequests", doc(spec, "tokenRequests")),
		flag("RequiresRepublish", doc(spec, "requiresRepublish")), text("Modes", doc(spec, "volumeLifecycleModes")), age())
}
