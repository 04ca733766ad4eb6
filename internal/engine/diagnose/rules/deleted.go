package rules

import (
	"cmp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for objects that are in the newest backup but not in the cluster.
const (
	CRDDeleted       Code = "crd-deleted"
	NamespaceDeleted Code = "namespace-deleted"
)

// deletedRules detects objects that are in the newest backup but not in the cluster.
func deletedRules() []rule {
	return []rule{
		{
			code: CRDDeleted, severity: Info, needs: []Need{NeedObjects, NeedSnapshots, NeedHazards},
			causes: []Code{RestoredAlone, SingleMemberBoot, HistoryRewound, DataLeftBehind, Diverged},
			find:   findDeleted(definitionList()), params: []string{"count", "names", "backup", "written"},
			rate: rateDeleted, transient: true,
			title:      "CustomResourceDefinition in the newest backup is missing in the cluster",
			finding:    "{count} {CustomResourceDefinition|CustomResourceDefinitions} in the backup {backup} (written {written}) {count:is|are} no longer in the API: {names}. All {count:its|their} custom resources are gone, too. That may be intended.",
			repair:     "First stop the operators for these kinds, and whatever deploys them (GitOps). Copy the backup to the host with salvor.yaml, because later backups will lack the deleted objects. On that host, with the cluster running, `salvor undelete PLURAL.GROUP --source FILE` recreates the CRD and all its resources. It shows its plan first, and `salvor case rollback` undoes it. Status fields are not restored, but `salvor backup browse FILE` shows them. Compare the resources with what really exists, then start the operator. Salvor cannot detect a CRD that was created and deleted after that backup, or one that was recreated with the same name.",
			wrong:      "Restoring the whole cluster: everything that was written since the backup is lost. Installing the operator again, or leaving it running, before the resources are back: it may delete real databases, hosts and volumes whose resource is missing or being deleted. Putting the stored bytes back with etcdctl: if they contain a deletionTimestamp, the deletion continues.",
			messages:   []string{"the server could not find the requested resource", "no matches for kind", "error: the server doesn't have a resource type"},
			references: []string{"crossplane-contrib/provider-azure#215"},
		},
		{
			code: NamespaceDeleted, severity: Info, needs: []Need{NeedObjects, NeedSnapshots, NeedHazards},
			causes: []Code{RestoredAlone, SingleMemberBoot, HistoryRewound, DataLeftBehind, Diverged},
			find:   findDeleted(namespaceList()), params: []string{"count", "names", "backup", "written"},
			rate: rateDeleted, transient: true,
			title:    "Namespace in the newest backup is missing in the cluster",
			finding:  "{count} {namespace|namespaces} in the backup {backup} (written {written}) {count:is|are} no longer in the API: {names}. That may be intended.",
			repair:   "If it was deleted minutes ago, run `salvor undelete --all-in NAMESPACE`. Otherwise copy the backup to the host with salvor.yaml, because later backups will lack the deleted objects. On that host, with the cluster running, run `salvor undelete --all-in NAMESPACE --source FILE`. Both commands show their plan first, and `salvor case rollback` undoes them. Salvor cannot detect a namespace that was created and deleted after that backup, or one that was recreated with the same name.",
			wrong:    "Restoring the whole cluster for one namespace: everything that was written since the backup is lost, volumes and addresses go back in time, and every API server and kubelet has to be restarted. Putting the stored bytes back with etcdctl: the owners now have different UIDs, so the garbage collector deletes the objects again.",
			messages: []string{"namespaces \"…\" not found"},
		},
	}
}

// nameList selects the same list of names from a backup and from an API server's objects.
type nameList struct {
	inBackup  func(cluster.Hazards) cluster.Known[[]string]
	inCluster func(cluster.APIObjects) cluster.Known[[]string]
	kind      string
}

func namespaceList() nameList {
	return nameList{func(h cluster.Hazards) cluster.Known[[]string] { return h.Namespaces },
		func(o cluster.APIObjects) cluster.Known[[]string] { return o.Namespaces }, "namespace"}
}

func definitionList() nameList {
	return nameList{func(h cluster.Hazards) cluster.Known[[]string] { return h.Definitions },
		func(o cluster.APIObjects) cluster.Known[[]string] { return o.Definitions }, "CRD"}
}

// deletedNames returns the names that are in the newest backup but in no API server, that backup, and the
// URL of an API server that was queried.
func deletedNames(v view.Cluster, l nameList) (names []string, from view.Snapshot, queriedURL string) {
	from, ok := lastBackup(v)
	if !ok || !l.inBackup(from.Hazards.Value).OK {
		return nil, view.Snapshot{}, ""
	}
	have := map[string]bool{}
	for _, o := range objectsByHost(v) {
		if current := l.inCluster(o.APIObjects); current.OK && o.System.OK {
			queriedURL = o.URL
			for _, name := range current.Value {
				have[name] = true
			}
		}
	}
	if queriedURL == "" {
		return nil, view.Snapshot{}, ""
	}
	for _, name := range l.inBackup(from.Hazards.Value).Value {
		if !have[name] {
			names = append(names, name)
		}
	}
	return names, from, queriedURL
}

// findDeleted returns a detector for names that are in this cluster's newest backup but not in the API.
func findDeleted(l nameList) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		names, from, asked := deletedNames(v, l)
		if len(names) == 0 {
			return nil
		}
		s := occurrence{subject: "kubernetes", args: []any{len(names), view.FirstFew(names), from.Place(), formatTime(from.Modified)}}
		for _, name := range names[:min(len(names), cluster.MaxHazardNames)] {
			s.evidence = append(s.evidence, i18n.Textf("%s (revision %d) has %s %s, but %s does not", from.Place(), from.DB.Value.Revision, l.kind, name, asked))
		}
		return []occurrence{s}
	}
}

// rateDeleted is never more than possible, because nothing shows whether a deletion was intended.
func rateDeleted(v view.Cluster, _ occurrence) (Confidence, []i18n.Text) {
	against := []i18n.Text{i18n.Textf("it may have been deleted on purpose")}
	if b, ok := lastBackup(v); ok {
		if age := v.Facts.At.Sub(b.Modified).Round(time.Minute); age > rpo(v) {
			against = append(against, i18n.Textf("the backup is %s old, and many objects may have been deleted on purpose since", age))
		}
	}
	if v.Facts.Config.Vault != nil && !v.Facts.Backups.OK {
		against = append(against, i18n.Textf("the vault was not read; it may hold a newer backup, taken after an intended deletion"))
	}
	return Possible, against
}

// Extractable returns the deleted names that no other finding explains, and the backup that has them.
func Extractable(v view.Cluster, findings []Finding) (names []string, from view.Snapshot, ok bool) {
	for _, f := range findings {
		l := namespaceList()
		switch {
		case len(f.CausedBy) > 0:
			continue
		case f.Code == CRDDeleted:
			l = definitionList()
		case f.Code != NamespaceDeleted:
			continue
		}
		more, b, _ := deletedNames(v, l)
		names, from, ok = append(names, more...), b, true
	}
	return names, from, ok
}

// kubeSystemUID returns the UID of the kube-system namespace, if all API servers that report one
// agree.
func kubeSystemUID(v view.Cluster) (uid string, ok bool) {
	for _, o := range objectsByHost(v) {
		switch {
		case !o.System.OK:
		case ok && o.System.Value != uid:
			return "", false
		default:
			uid, ok = o.System.Value, true
		}
	}
	return uid, ok
}

// lastBackup returns the newest inspected snapshot of the cluster that the API servers serve. It
// reports false if there is none or if a newer one may exist: an unread snapshot, an unreadable
// location, or an encrypted backup in the vault.
func lastBackup(v view.Cluster) (view.Snapshot, bool) {
	uid, ok := kubeSystemUID(v)
	if !ok || v.MayHaveUnreadSnapshots() {
		return view.Snapshot{}, false
	}
	all := slices.DeleteFunc(v.Snapshots(), func(b view.Snapshot) bool { return !v.IsIntactSnapshot(b) })
	slices.SortStableFunc(all, func(a, b view.Snapshot) int { return cmp.Compare(b.DB.Value.Revision, a.DB.Value.Revision) })
	for _, b := range all {
		switch {
		case !b.Hazards.OK, b.Hazards.Value.System == "":
			return view.Snapshot{}, false
		case b.Hazards.Value.System != uid:
			continue // it belongs to another cluster
		}
		for _, inVault := range v.Facts.Backups.Value {
			if !inVault.Foreign && inVault.KubeSystemUID == uid && inVault.Revision > b.DB.Value.Revision {
				return view.Snapshot{}, false
			}
		}
		return b, true
	}
	return view.Snapshot{}, false
}

// onlyEncryptedBackups reports whether only the vault could show which objects were deleted. Its
// backups are encrypted, and a diagnosis does not decrypt them.
func onlyEncryptedBackups(v view.Cluster) bool {
	_, known := kubeSystemUID(v)
	return known && v.Facts.Config.Vault != nil && !slices.ContainsFunc(v.Snapshots(), v.IsIntactSnapshot)
}
