package volumes

import (
	"cmp"
	"errors"
	"maps"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
)

// Disk is the disk that now holds a PVC's data.
type Disk struct {
	Handle string
	// Snapshot is set if the disk is still to be created from that snapshot.
	Snapshot string
	// Zone and Node are where the disk is accessible, if that differs from the old disk.
	Zone, Node string
	// Attributes are the CSI volume attributes to override.
	Attributes map[string]string
}

// Bound returns a PVC and its volume. It fails if rebinding could give a disk two writers.
func Bound(in *inventory.Inventory, id string, to Disk) (inventory.Claim, inventory.Volume, error) {
	c, there := in.Claims[id]
	if !there {
		return c, inventory.Volume{}, i18n.Errorf("PVC %s not found: `salvor workloads volumes` lists them as NAMESPACE/NAME", id)
	}
	i := slices.IndexFunc(in.Volumes, func(v inventory.Volume) bool { return v.Name == c.Volume })
	if i < 0 {
		return c, inventory.Volume{}, i18n.Errorf("PVC %s has no volume to copy the driver settings from: restore it with `salvor undelete --source vault:newest pv/NAME`", id)
	}
	v := in.Volumes[i]
	if v.Handle == "" {
		return c, v, i18n.Errorf("volumes of type %s are not supported: salvor cannot find their disk handle", v.Driver)
	}
	for _, other := range in.Volumes {
		nodeLocal := v.Driver == "local" || v.Driver == "hostPath"
		if other.Driver == v.Driver && other.Handle == to.Handle && (!nodeLocal || other.Node == cmp.Or(to.Node, v.Node)) {
			return c, v, i18n.Errorf("disk %s is already used by volume %s", to.Handle, other.Name)
		}
	}
	for _, p := range in.Pods {
		if slices.Contains(p.Claims, id) {
			if p.Controller == "" {
				return c, v, i18n.Errorf("pod %s uses the PVC: delete the pod first", p.ID())
			}
			return c, v, i18n.Errorf("pod %s uses the PVC: scale its workload (%s) to 0 first", p.ID(), p.Controller)
		}
	}
	return c, v, nil
}

// Rebind returns the edits that move a PVC to another disk. A PVC's volume is immutable, so the PVC
// is recreated. The old volume is retained, and stays reserved for a PVC of that name.
func Rebind(c inventory.Claim, v inventory.Volume, claim, volume edit.Object, to Disk, caseName string) ([]edit.Edit, error) {
	newVolume := edit.Ref{Resource: v.Resource, Name: edit.NameOf(caseName)}
	retain := edit.Force("Retain", "spec", "persistentVolumeReclaimPolicy")
	unbind := []edit.Field{edit.Force(nil, "spec", "claimRef", "uid"), edit.Force(nil, "spec", "claimRef", "resourceVersion"),
		edit.Force(nil, "metadata", "annotations", "pv.kubernetes.io/bound-by-controller")}
	volume = copyWithFields(volume, append(unbind, retain, edit.Force(newVolume.Name, "metadata", "name"), edit.Force(nil, "metadata", "finalizers"), edit.Force(to.Handle, v.HandlePath...))...)
	if to.Snapshot != "" {
		pinToZone(volume, to.Zone)
	}
	if err := errors.Join(setAttributes(volume, v, to), moveTopology(volume, inventory.IsZone, to.Zone), moveTopology(volume, inventory.IsHost, to.Node)); err != nil {
		return nil, err
	}
	claim = copyWithFields(claim, unbind[2], edit.Force(nil, "metadata", "annotations", "pv.kubernetes.io/bind-completed"),
		edit.Force(nil, "metadata", "annotations", "volume.kubernetes.io/selected-node"), edit.Force(nil, "metadata", "finalizers"))
	boundTo := func(name string) []edit.Field { return []edit.Field{edit.Force(name, "spec", "volumeName")} }
	return []edit.Edit{
		{Op: edit.Change, Object: v.Ref, Fields: []edit.Field{retain}, Why: whyKeepOldDisk()},
		{Op: edit.Add, Object: newVolume, Body: volume, If: []edit.Field{edit.Force(to.Handle, v.HandlePath...), retain},
			Why: i18n.New("edit.new-disk", "Creates a PV for the new disk.")},
		{Op: edit.Park, Object: c.Ref, Body: claim, If: boundTo(v.Name), Why: whyEditClaim()},
		{Op: edit.Change, Object: v.Ref, Fields: unbind, Why: whyKeepOldDisk()},
		{Op: edit.Add, Object: c.Ref, Body: copyWithFields(claim, boundTo(newVolume.Name)...), If: boundTo(newVolume.Name), Why: whyEditClaim()},
	}, nil
}

func copyWithFields(o edit.Object, fields ...edit.Field) edit.Object {
	o = edit.WithoutServerFields(o)
	edit.Edit{Fields: fields}.Apply(o)
	return o
}

// moveTopology changes a volume's labels and node affinity to another zone or node.
func moveTopology(volume edit.Object, isTopologyLabel func(label string) bool, to string) error {
	if to == "" {
		return nil
	}
	changed := false
	labels := edit.Map(volume, "metadata", "labels")
	for name := range labels {
		if isTopologyLabel(name) {
			labels[name], changed = to, true
		}
	}
	for _, term := range edit.List(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms") {
		for _, e := range edit.List(term, "matchExpressions") {
			if e, ok := e.(edit.Object); ok && isTopologyLabel(edit.Text(e, "key")) {
				e["operator"], e["values"], changed = "In", []string{to}, true
			}
		}
	}
	if !changed {
		return i18n.Errorf("the volume has no zone or node affinity to change to %s: omit that flag", to)
	}
	return nil
}

// setAttributes sets a CSI volume's attributes, and rejects any that still refer to the old disk.
// Drivers such as NFS, SMB and Ceph mount by attributes rather than by handle.
func setAttributes(volume edit.Object, old inventory.Volume, to Disk) error {
	attributes := edit.Map(volume, "spec", "csi", "volumeAttributes")
	for _, name := range slices.Sorted(maps.Keys(attributes)) {
		value := strings.Trim(edit.Text(attributes, name), "/")
		// The value has the old volume's name, the end of its handle, or a part that only the old handle has.
		refersToOldDisk := strings.Contains(value, old.Name) || strings.Contains(value, old.Handle[max(0, len(old.Handle)-12):]) ||
			len(value) > 3 && strings.Contains(old.Handle, value) && !strings.Contains(to.Handle, value)
		if _, given := to.Attributes[name]; refersToOldDisk && !given && !strings.Contains(name, ".io/") {
			return i18n.Errorf("attribute %s=%s refers to the old disk: pass --attribute %[1]s=VALUE", name, attributes[name])
		}
	}
	for name, value := range to.Attributes {
		edit.Edit{Fields: []edit.Field{edit.Force(value, "spec", "csi", "volumeAttributes", name)}}.Apply(volume)
	}
	return nil
}

func whyKeepOldDisk() i18n.Text {
	return i18n.New("edit.old-disk", "Keeps the old disk, reserved for this PVC.")
}

func whyEditClaim() i18n.Text {
	return i18n.New("edit.claim", "Recreates the PVC, because a PVC cannot be bound to a different PV.")
}
