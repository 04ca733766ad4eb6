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

// BackupsPath is where an API server lists Velero's backups.
const BackupsPath = "/apis/velero.io/v1/backups"

// VeleroBackup is one of Velero's (velero pkg/apis/velero/v1/backup_types.go).
type VeleroBackup struct {
	Name string `json:"name"`
	// Schedule is the one that made it, if any.
	Schedule string    `json:"schedule,omitempty"`
	Phase    string    `json:"phase"`
	At       time.Time `json:"at"`
}

// BackupOf reads a Backup.
func BackupOf(o edit.Object) VeleroBackup {
	at, _ := time.Parse(time.RFC3339, cmp.Or(edit.Text(o, "status", "startTimestamp"), edit.Text(o, "metadata", "creationTimestamp"))) // an API server has checked them
	return VeleroBackup{edit.Text(o, "metadata", "name"), edit.Text(o, "metadata", "labels", "velero.io/schedule-name"), cmp.Or(edit.Text(o, "status", "phase"), "New"), at}
}

// Usable tells one that Velero restores from.
func (b VeleroBackup) Usable() bool { return b.Phase == "Completed" || b.Phase == "PartiallyFailed" }

// Text says how it is.
func (b VeleroBackup) Text(now time.Time) i18n.Text {
	return i18n.New("verify.velero", b.Name, b.Phase, i18n.Ago(now.Sub(b.At)))
}

// Newest gives the newest backup of each schedule, and the newest complete one where that
// is another.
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

// Restores gives the Restores by which Velero brings namespaces back from a backup, or from
// the newest that holds data of theirs: first all but the webhooks, which could refuse it,
// then, if they are wanted, those. The notes name the claims.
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
		return nil, nil, i18n.Errorf("the cluster knows no finished backup of Velero %s: `velero backup get` lists them, --backup names one",
			cmp.Or(from, "with data of "+strings.Join(namespaces, ", ")))
	}
	for _, claim := range slices.Sorted(maps.Keys(copies)) {
		switch _, there := in.Claims[claim]; {
		case !slices.ContainsFunc(copies[claim], func(c Copy) bool { return c.By == "velero" && c.Name == source.Name }):
			notes = append(notes, i18n.New("velero.lacks", claim, source.Name))
		case there:
			notes = append(notes, i18n.New("velero.skips", claim, source.Name))
		default:
			notes = append(notes, i18n.New("velero.brings", claim, source.Name))
		}
	}
	hooks := []string{"validatingwebhookconfigurations.admissionregistration.k8s.io", "mutatingwebhookconfigurations.admissionregistration.k8s.io"}
	edits = append(edits, restore(source, edit.NameOf(caseName), edit.Object{"includedNamespaces": namespaces, "excludedResources": hooks, "restorePVs": true}))
	if webhooks {
		edits = append(edits, restore(source, edit.NameOf(caseName)+"-webhooks", edit.Object{"includedResources": hooks, "includeClusterResources": true}))
	}
	return edits, notes, nil
}

func restore(from Copy, name string, spec edit.Object) edit.Edit {
	spec["backupName"] = from.Name
	return edit.Edit{Op: edit.Add, Object: edit.Ref{Group: "velero.io", Resource: "restores", Namespace: from.Namespace, Name: name}, Why: i18n.New("edit.restore", from.Name),
		Body: edit.Object{"apiVersion": "velero.io/v1", "kind": "Restore", "metadata": edit.Object{"name": name, "namespace": from.Namespace}, "spec": spec}}
}
