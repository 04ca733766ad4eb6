package table

import (
	"cmp"

	internalv1alpha1 "k8s.io/api/apiserverinternal/v1alpha1"
)

func apiserverinternal() map[string]Kind {
	status := internalv1alpha1.StorageVersionStatus{}
	return map[string]Kind{
		"StorageVersion": kind(func(o *internalv1alpha1.StorageVersion, now clock) []any {
			var versions []string
			for _, v := range o.Status.StorageVersions {
				versions = append(versions, v.APIServerID+"="+v.EncodingVersion)
			}
			return []any{o.Name, deref(o.Status.CommonEncodingVersion, "<unset>"), cmp.Or(joinFirst(3, versions, ","), "<unset>"), now.age(o.ObjectMeta)}
		}, name(), text("CommonEncodingVersion", doc(status, "commonEncodingVersion")), text("StorageVersions", doc(status, "storageVersions")), age()),
	}
}
