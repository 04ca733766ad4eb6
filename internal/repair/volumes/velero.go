package volumes

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// BackupsPath is the API path of Velero's backups.
const BackupsPath = "/apis/velero.io/v1/backups"

// VeleroBackup summarizes a Velero Backup (velero pkg/apis/velero/v1/backup_types.go).
type VeleroBackup struct {
	Name string `json:"name"`
	// Schedule is the Velero schedule that created the backup, if any.
	Schedule string    `json:"schedule,omitempty"`
	Phase    string    `json:"phase"`
	At       time.Time `json:"at"`
}

// BackupOf summarizes a Backup object.
func BackupOf(o edit.Object) VeleroBackup {
	at, _ := time.Parse(time.RFC3339, cmp.Or(edit.Text(o, "status", "startTimestamp"), edit.Text(o, "metadata", "creationTimestamp"))) // the API server has validated these timestamps
	return VeleroBackup{edit.Text(o, "metadata", "name"), edit.Text(o, "metadata", "labels", "velero.io/schedule-name"), cmp.Or(edit.Text(o, "status", "phase"), "New"), at}
}

// Usable reports whether Velero can restore from the backup.
func (b VeleroBackup) Usable() bool { return b.Phase == "Completed" || b.Phase == "PartiallyFailed" }

// Text returns the backup's name, phase and age.
func (b VeleroBackup) Text(now time.Time) i18n.Text {
	return i18n.New("verify.velero", "Velero backup %s: %s, %s old.", b.Name, b.Phase, i18n.Ago(now.Sub(b.At)))
}

// Newest returns the newest backup of each schedule and, if that one is not completed, also the
// newest completed one.
func Newest(all []edit.Object) (out []VeleroBackup) {
	for _, o := range all {
		out = append(out, BackupOf(o))
	}
	slices.SortStableFunc(out, func(a, b VeleroBackup) int { return b.At.Compare(a.At) })
	seen, complete := map[string]bool{}, map[string]bool{}
	return slices.DeleteFunc(out, func(b VeleroBackup) bool {
		older := complete[b.Schedule] || seen[b.Schedule] && b.Phase != "Completed"
		seen[b.Schedule], complete[b.Schedule] = true, complete[b.Schedule] || b.Phase == "Completed"
		return older
	})
}

// Restores returns the edits that create Velero Restores for namespaces. It uses the backup named
// from, or else the newest one with their volume data. The first Restore excludes webhooks, which
// could reject the other objects; if webhooks is true, a second one restores them. The notes say
// what happens to each PVC.
func Restores(in *inventory.Inventory, namespaces []string, from, caseName string, webhooks bool) (edits []edit.Edit, notes []i18n.Text, err error) {
	copies := copiesOf(in)
	maps.DeleteFunc(copies, func(claim string, _ []Copy) bool { return !slices.Contains(namespaces, strings.Split(claim, "/")[0]) })
	var source Copy
	for _, c := range slices.Concat(slices.Collect(maps.Values(copies))...) {
		if c.By == "velero" && from == "" && c.At.After(source.At) {
			source = c
		}
	}
	for _, b := range in.Backups {
		if b.Resource == "backups" && b.Name == from && BackupOf(b.Object).Usable() {
			source = Copy{Namespace: b.Namespace, Name: from}
		}
	}
	if source.Name == "" {
		if from != "" {
			return nil, nil, i18n.Errorf("no finished Velero backup named %s: list them with `velero backup get` and choose one with --backup", from)
		}
		return nil, nil, i18n.Errorf("no finished Velero backup has volume data for %s: list them with `velero backup get` and choose one with --backup",
			strings.Join(namespaces, ", "))
	}
	for _, claim := range slices.Sorted(maps.Keys(copies)) {
		predicted, err := predictRestore(in, claim, copies[claim], source.Name)
		if err != nil {
			return nil, nil, err
		}
		notes = append(notes, predicted...)
	}
	hooks := []string{"validatingwebhookconfigurations.admissionregistration.k8s.io", "mutatingwebhookconfigurations.admissionregistration.k8s.io"}
	edits = append(edits, restoreEdit(source, edit.NameOf(caseName), edit.Object{"includedNamespaces": namespaces, "excludedResources": hooks, "restorePVs": true}))
	if webhooks {
		edits = append(edits, restoreEdit(source, edit.NameOf(caseName)+"-webhooks", edit.Object{"includedResources": hooks, "includeClusterResources": true}))
	}
	return edits, notes, nil
}

// OverwritesKey is the ID of the warning that a Restore writes into an existing PVC.
const OverwritesKey = "velero.overwrites"

// The IDs of the notes that a PVC's data is not restored. Their first argument is the PVC.
const (
	lacksKey     = "velero.lacks"
	podExistsKey = "velero.pod-exists"
	skipsKey     = "velero.skips"
)

// NotRestored returns the PVCs whose data is not restored, according to the notes from Restores.
func NotRestored(notes []i18n.Text) (claims []string) {
	for _, note := range notes {
		if slices.Contains([]string{lacksKey, podExistsKey, skipsKey}, note.Key) {
			claims = append(claims, "PVC "+note.Args[0])
		}
	}
	return claims
}

// predictRestore returns the notes on what restoring a backup does to a PVC. Velero restores a snapshot
// only into a PVC that it creates. It restores a file system backup whenever it creates the pod that was
// backed up, whether or not the PVC exists. It is an error if that pod is terminating, because the result
// then depends on whether it is gone before Velero reaches it.
func predictRestore(in *inventory.Inventory, claim string, copies []Copy, backup string) ([]i18n.Text, error) {
	i := slices.IndexFunc(copies, func(c Copy) bool { return c.By == "velero" && c.Name == backup })
	if i < 0 {
		return []i18n.Text{i18n.New(lacksKey, "The data of PVC %s is not in %s.", claim, backup)}, nil
	}
	pod := copies[i].pod
	_, claimExists := in.Claims[claim]
	live := slices.IndexFunc(in.All, func(m inventory.Meta) bool { return m.Resource == "pods" && m.ID() == pod })
	switch {
	case live >= 0 && in.All[live].Deleting:
		return nil, i18n.Errorf("cannot tell whether Velero would restore the files of PVC %s, because pod %s is still terminating: run the command again when the pod is gone", claim, pod)
	case live >= 0:
		return []i18n.Text{i18n.New(podExistsKey,
			"Velero will NOT restore the files of PVC %s while pod %s exists. Delete the pod and its workload first.", claim, pod)}, nil
	case pod != "" && claimExists:
		return []i18n.Text{i18n.New(OverwritesKey,
			"Velero will OVERWRITE files in the existing PVC %[1]s with those in %[2]s, even if a pod is using them.", claim, backup)}, nil
	case claimExists:
		return []i18n.Text{i18n.New(skipsKey,
			"PVC %s is in %s, but still exists. Velero will NOT restore its data while the PVC and its pods exist.", claim, backup)}, nil
	}
	notes := []i18n.Text{i18n.New("velero.brings", "PVC %s and its data will be restored from %s.", claim, backup)}
	for _, v := range in.Volumes {
		if v.Claim == claim && v.Phase == "Released" {
			notes = append(notes, i18n.New("velero.released",
				"PVC %s will not reuse its released volume %s. It needs a free volume or a provisioner.", claim, v.Name))
		}
	}
	return notes, nil
}

func restoreEdit(from Copy, name string, spec edit.Object) edit.Edit {
	spec["backupName"] = from.Name
	return edit.Edit{Op: edit.Add, Object: edit.Ref{Group: "velero.io", Resource: "restores", Namespace: from.Namespace, Name: name},
		Why:  i18n.New("edit.restore", "Velero restores from %s.", from.Name),
		Body: edit.Object{"apiVersion": "velero.io/v1", "kind": "Restore", "metadata": edit.Object{"name": name, "namespace": from.Namespace}, "spec": spec}}
}
