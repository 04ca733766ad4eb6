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

// Disk is where a claim's data is now.
type Disk struct {
	Handle string
	// Zone and Node are where it can be used, if that is not where the old one could.
	Zone, Node string
	// Attributes are those of a CSI volume that differ.
	Attributes map[string]string
}

// Bound finds a claim and its volume, and refuses what would give a disk two writers.
func Bound(in *inventory.Inventory, id string, to Disk) (inventory.Claim, inventory.Volume, error) {
	c, there := in.Claims[id]
	if !there {
		return c, inventory.Volume{}, i18n.Errorf("there is no claim %s: `salvor volumes` lists them as NAMESPACE/NAME", id)
	}
	i := slices.IndexFunc(in.Volumes, func(v inventory.Volume) bool { return v.Name == c.Volume })
	if i < 0 {
		return c, inventory.Volume{}, i18n.Errorf("claim %s has no volume to take the driver from: `salvor undelete --from vault:newest pv/NAME` brings one back", id)
	}
	v := in.Volumes[i]
	if v.Handle == "" {
		return c, v, i18n.Errorf("volumes of kind %s have no handle that salvor knows", v.Driver)
	}
	for _, other := range in.Volumes {
		onMachine := v.Driver == "local" || v.Driver == "hostPath"
		if other.Driver == v.Driver && other.Handle == to.Handle && (!onMachine || other.Node == cmp.Or(to.Node, v.Node)) {
			return c, v, i18n.Errorf("%s is the disk of volume %s already", to.Handle, other.Name)
		}
	}
	for _, p := range in.Pods {
		if slices.Contains(p.Claims, id) {
			return c, v, i18n.Errorf("pod %s uses the claim: scale its workload (%s) to 0 first", p.ID(), cmp.Or(p.Controller, "none: delete the pod"))
		}
	}
	return c, v, nil
}

// Rebind gives the edits that put a claim on another disk. A claim cannot change its volume,
// so it is made anew; the old volume is retained, and kept for a claim of that name.
func Rebind(c inventory.Claim, v inventory.Volume, claim, volume edit.Object, to Disk, caseName string) ([]edit.Edit, error) {
	next := edit.Ref{Resource: v.Resource, Name: edit.NameOf(caseName)}
	retain := edit.Force("Retain", "spec", "persistentVolumeReclaimPolicy")
	unbind := []edit.Field{edit.Force(nil, "spec", "claimRef", "uid"), edit.Force(nil, "spec", "claimRef", "resourceVersion"),
		edit.Force(nil, "metadata", "annotations", "pv.kubernetes.io/bound-by-controller")}
	volume = with(volume, append(unbind, retain, edit.Force(next.Name, "metadata", "name"), edit.Force(nil, "metadata", "finalizers"), edit.Force(to.Handle, v.HandlePath...))...)
	if err := errors.Join(describe(volume, v, to), move(volume, inventory.IsZone, to.Zone), move(volume, inventory.IsHost, to.Node)); err != nil {
		return nil, err
	}
	claim = with(claim, unbind[2], edit.Force(nil, "metadata", "annotations", "pv.kubernetes.io/bind-completed"),
		edit.Force(nil, "metadata", "annotations", "volume.kubernetes.io/selected-node"), edit.Force(nil, "metadata", "finalizers"))
	on := func(name string) []edit.Field { return []edit.Field{edit.Force(name, "spec", "volumeName")} }
	return []edit.Edit{
		{Op: edit.Change, Object: v.Ref, Fields: []edit.Field{retain}, Why: i18n.New("edit.old-disk")},
		{Op: edit.Add, Object: next, Body: volume, If: []edit.Field{edit.Force(to.Handle, v.HandlePath...), retain}, Why: i18n.New("edit.new-disk")},
		{Op: edit.Park, Object: c.Ref, Body: claim, If: on(v.Name), Why: i18n.New("edit.claim")},
		{Op: edit.Change, Object: v.Ref, Fields: unbind, Why: i18n.New("edit.old-disk")},
		{Op: edit.Add, Object: c.Ref, Body: with(claim, on(next.Name)...), If: on(next.Name), Why: i18n.New("edit.claim")},
	}, nil
}

func with(o edit.Object, fields ...edit.Field) edit.Object {
	o = edit.Fresh(o)
	edit.Edit{Fields: fields}.Apply(o)
	return o
}

// move ties a volume to another zone or node.
func move(volume edit.Object, is func(label string) bool, to string) error {
	if to == "" {
		return nil
	}
	tied := false
	labels, _ := edit.Get(volume, "metadata", "labels").(edit.Object)
	for name := range labels {
		if is(name) {
			labels[name], tied = to, true
		}
	}
	for _, term := range edit.List(volume, "spec", "nodeAffinity", "required", "nodeSelectorTerms") {
		for _, e := range edit.List(term, "matchExpressions") {
			if e, ok := e.(edit.Object); ok && is(edit.Text(e, "key")) {
				e["operator"], e["values"], tied = "In", []string{to}, true
			}
		}
	}
	if !tied {
		return i18n.Errorf("the volume is tied to nothing that could become %s: leave that flag out", to)
	}
	return nil
}

// describe sets a CSI volume's attributes, and refuses those that still name the old disk:
// drivers such as NFS, SMB and Ceph mount by them, not by the handle.
func describe(volume edit.Object, old inventory.Volume, to Disk) error {
	had, _ := edit.Get(volume, "spec", "csi", "volumeAttributes").(edit.Object)
	for _, name := range slices.Sorted(maps.Keys(had)) {
		value := strings.Trim(edit.Text(had, name), "/")
		names := strings.Contains(value, old.Name) || strings.Contains(value, old.Handle[max(0, len(old.Handle)-12):]) ||
			len(value) > 3 && strings.Contains(old.Handle, value) && !strings.Contains(to.Handle, value)
		if _, given := to.Attributes[name]; names && !given && !strings.Contains(name, ".io/") {
			return i18n.Errorf("the attribute %s=%s names the old disk: give --attribute %[1]s=VALUE", name, had[name])
		}
	}
	for name, value := range to.Attributes {
		edit.Edit{Fields: []edit.Field{edit.Force(value, "spec", "csi", "volumeAttributes", name)}}.Apply(volume)
	}
	return nil
}
