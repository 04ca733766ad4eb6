package inventory

import "slices"

// ObjectName identifies an object without its UID. The kind of an unreadable custom resource is empty,
// because its key does not show it.
type ObjectName struct{ Group, Kind, Namespace, Name string }

// AddUnreadable records an object that is encrypted or cannot be decoded.
func (in *Inventory) AddUnreadable(name ObjectName) { in.unreadable[name] = true }

// AddOwner records the name by which a dependent refers to its owner.
func (in *Inventory) AddOwner(uid string, name ObjectName) { in.owners[uid] = name }

// mayBeUnreadable reports whether an unreadable object, such as an encrypted Secret, has the name of
// an owner. An owner is either in its dependent's namespace or cluster-scoped.
func (in *Inventory) mayBeUnreadable(uid string) bool {
	o := in.owners[uid]
	return slices.ContainsFunc([]string{o.Namespace, ""}, func(namespace string) bool {
		return in.unreadable[ObjectName{o.Group, o.Kind, namespace, o.Name}] || in.unreadable[ObjectName{o.Group, "", namespace, o.Name}]
	})
}

// PendingDeletion returns the UIDs of the objects that Kubernetes would delete on its own: those
// that are being deleted, are in a namespace that is being deleted, or have no remaining owner. An
// owner that is stored but unreadable counts as remaining.
func (in *Inventory) PendingDeletion() map[string]bool { return in.pendingDeletion(in.mayBeUnreadable) }

// pendingDeletion is PendingDeletion, where presumed reports whether an owner that is not in All remains.
func (in *Inventory) pendingDeletion(presumed func(uid string) bool) map[string]bool {
	exists, terminating, doomed := map[string]bool{}, map[string]bool{}, map[string]bool{}
	for _, m := range in.All {
		exists[m.UID] = true
		if m.Resource == "namespaces" && m.Deleting {
			terminating[m.Name] = true
		}
	}
	stays := func(uid string) bool { return (exists[uid] || presumed(uid)) && !doomed[uid] }
	for changed := true; changed; {
		changed = false
		for _, m := range in.All {
			// The garbage collector deletes an object once all its owners are gone, which can cascade.
			orphaned := func() bool { return len(m.Owners) > 0 && !slices.ContainsFunc(m.Owners, stays) }
			if !doomed[m.UID] && (m.Deleting || terminating[m.Namespace] || orphaned()) {
				doomed[m.UID], changed = true, true
			}
		}
	}
	return doomed
}
