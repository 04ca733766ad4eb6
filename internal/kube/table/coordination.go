package table

import (
	coordinationv1 "k8s.io/api/coordination/v1"
	coordinationv1beta1 "k8s.io/api/coordination/v1beta1"
)

func coordination() map[string]Kind {
	return map[string]Kind{
		"Lease": kind(func(o *coordinationv1.Lease, now clock) []any {
			return []any{o.Name, deref(o.Spec.HolderIdentity, ""), now.age(o.ObjectMeta)}
		}, name(), text("Holder", doc(coordinationv1.LeaseSpec{}, "holderIdentity")), age()),
		"LeaseCandidate": kind(func(o *coordinationv1beta1.LeaseCandidate, now clock) []any {
			return []any{o.Name, o.Spec.LeaseName, o.Spec.BinaryVersion, o.Spec.EmulationVersion, now.age(o.ObjectMeta)}
		}, name(), text("LeaseName", "LeaseName is the name of the lease for which this candidate is contending. This field is immutable."),
			text("BinaryVersion", ""), text("EmulationVersion", ""), age()),
	}
}
