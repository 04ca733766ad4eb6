// Package volumes reports where the data of each PVC is stored and which copies of it exist. It also
// returns the edits that reconnect a PVC to its data. It never accesses the disks.
package volumes

import (
	"cmp"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Volume is a PVC with its PersistentVolume. Either may be missing.
type Volume struct {
	// Claim is the PVC, as NAMESPACE/NAME.
	Claim  string `json:"claim,omitempty"`
	Volume string `json:"volume,omitempty"`
	Phase  string `json:"phase"`
	// Handle is the disk's ID in its Driver.
	Driver string `json:"driver,omitempty"`
	Handle string `json:"handle,omitempty"`
	// Nodes are the nodes that the volume is attached to, used on or restricted to.
	Nodes   []string `json:"nodes,omitempty"`
	Zone    string   `json:"zone,omitempty"`
	Reclaim string   `json:"reclaim,omitempty"`
	// Endangered is true if Kubernetes will delete the disk as soon as it can.
	Endangered bool `json:"endangered,omitempty"`
	// Copies are the finished backups and snapshots that the cluster knows of, newest first.
	Copies []Copy `json:"copies,omitempty"`
}

// Copy is a backup or snapshot of a volume's data.
type Copy struct {
	// By is "velero" or "snapshot".
	By string `json:"by"`
	// Namespace and Name identify the Backup or VolumeSnapshot.
	Namespace string    `json:"namespace"`
	Name      string    `json:"name"`
	At        time.Time `json:"at"`

	// pod is the ID of the pod through which a file system backup read the volume.
	pod string
}

// List returns all PVCs and volumes, sorted by PVC.
func List(in *inventory.Inventory) []Volume {
	abandoned, copies, nodes := in.Abandoned(), copiesOf(in), map[string][]string{}
	for _, p := range in.Pods {
		for _, c := range p.Claims {
			nodes[c] = append(nodes[c], p.Node)
		}
	}
	out, claimsWithoutVolume := []Volume{}, maps.Clone(in.Claims)
	for _, v := range in.Volumes {
		row := Volume{Claim: v.Claim, Volume: v.Name, Phase: v.Phase, Driver: v.Driver, Handle: v.Handle, Zone: v.Zone, Reclaim: v.Reclaim,
			Endangered: abandoned[v.Name] && v.Reclaim != "Retain", Nodes: append(strings.Split(v.Node, ","), in.Attached[v.Name]...)}
		if c, there := in.Claims[v.Claim]; !there || c.Volume == v.Name {
			row.Nodes, row.Copies = append(row.Nodes, nodes[v.Claim]...), copies[v.Claim]
			delete(claimsWithoutVolume, v.Claim)
		}
		slices.Sort(row.Nodes)
		row.Nodes = slices.DeleteFunc(slices.Compact(row.Nodes), func(n string) bool { return n == "" })
		out = append(out, row)
	}
	for id, c := range claimsWithoutVolume {
		out = append(out, Volume{Claim: id, Volume: c.Volume, Phase: c.Phase, Copies: copies[id]})
	}
	slices.SortFunc(out, func(a, b Volume) int { return cmp.Or(cmp.Compare(a.Claim, b.Claim), cmp.Compare(a.Volume, b.Volume)) })
	return out
}

// copiesOf returns the copies of volume data, by PVC: ready VolumeSnapshots, and the completed
// DataUploads and PodVolumeBackups of usable Velero Backups. A Backup alone may hold only objects.
func copiesOf(in *inventory.Inventory) map[string][]Copy {
	out, usable := map[string][]Copy{}, map[string]bool{}
	// Velero recreates its objects from the bucket in random order after a restore, so their
	// creationTimestamp does not tell the age of the data. The start of the Backup does.
	started := map[string]time.Time{}
	for _, b := range in.Backups {
		if b.Resource == "backups" && BackupOf(b.Object).Usable() {
			usable[b.ID()], started[b.ID()] = true, BackupOf(b.Object).At
		}
	}
	for _, b := range in.Backups {
		text := func(path ...string) string { return edit.Text(b.Object, path...) }
		claim, c := "", Copy{"velero", b.Namespace, cmp.Or(text("metadata", "ownerReferences", "kind=Backup", "name"), text("metadata", "labels", "velero.io/backup-name")), b.Created.UTC(), ""}
		switch {
		case b.Resource == "volumesnapshots" && edit.Get(b.Object, "status", "readyToUse") == true:
			claim, c.By, c.Name = b.Namespace+"/"+text("spec", "source", "persistentVolumeClaimName"), "snapshot", b.Name
		case text("status", "phase") != "Completed" || !usable[c.Namespace+"/"+c.Name]: // unfinished, or part of an unusable Backup
		case b.Resource == "datauploads":
			claim = text("spec", "sourceNamespace") + "/" + text("spec", "sourcePVC")
		case b.Resource == "podvolumebackups":
			claim = text("spec", "pod", "namespace") + "/" + text("metadata", "annotations", "velero.io/pvc-name")
			if name := text("spec", "pod", "name"); name != "" {
				c.pod = text("spec", "pod", "namespace") + "/" + name
			}
		}
		if at := started[c.Namespace+"/"+c.Name]; c.By == "velero" && !at.IsZero() {
			c.At = at.UTC()
		}
		if claim != "" && !strings.HasSuffix(claim, "/") {
			out[claim] = append(out[claim], c)
		}
	}
	for _, all := range out {
		slices.SortStableFunc(all, func(a, b Copy) int { return b.At.Compare(a.At) })
	}
	return out
}
