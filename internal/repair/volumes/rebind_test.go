package volumes

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/inventory/ingest"
)

const (
	claimKey  = "/registry/persistentvolumeclaims/shop/data"
	volumeKey = "/registry/persistentvolumes/pv-1"
)

// objects are a cluster's objects as JSON, by etcd key.
type objects map[string]string

// boundClaim returns the PVC shop/data and its volume, whose disk is vol-old in zone a.
func boundClaim(attributes string) objects {
	return objects{
		claimKey: `{"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"namespace":"shop","name":"data","uid":"claim"},
			"spec":{"volumeName":"pv-1"},"status":{"phase":"Bound"}}`,
		volumeKey: fmt.Sprintf(`{"apiVersion":"v1","kind":"PersistentVolume","metadata":{"name":"pv-1","uid":"volume"},
			"spec":{"persistentVolumeReclaimPolicy":"Delete","claimRef":{"namespace":"shop","name":"data","uid":"claim"},
			"csi":{"driver":"ebs","volumeHandle":"vol-old","volumeAttributes":{%s}},
			"nodeAffinity":{"required":{"nodeSelectorTerms":[{"matchExpressions":[{"key":"topology.kubernetes.io/zone","operator":"In","values":["a"]}]}]}}},
			"status":{"phase":"Bound"}}`, attributes),
	}
}

func (all objects) inventory() *inventory.Inventory {
	in := inventory.New()
	for key, value := range all {
		ingest.Add(in, key, []byte(value))
	}
	return in
}

func (all objects) decode(t *testing.T, key string) (o edit.Object) {
	t.Helper()
	if err := json.Unmarshal([]byte(all[key]), &o); err != nil {
		t.Fatalf("%s: %v", key, err)
	}
	return o
}

func (all objects) rebind(t *testing.T, id string, to Disk) ([]edit.Edit, error) {
	c, v, err := Bound(all.inventory(), id, to)
	if err != nil {
		return nil, err
	}
	return Rebind(c, v, all.decode(t, claimKey), all.decode(t, volumeKey), to, "case")
}

func TestRebindMovesTheClaimAndNeverEndangersADisk(t *testing.T) {
	all := boundClaim("")
	edits, err := all.rebind(t, "shop/data", Disk{Handle: "vol-new", Zone: "b"})
	if err != nil {
		t.Fatal(err)
	}
	for i, e := range edits {
		key := e.Object.Key()
		value, err := api.StoredEdit(e).Apply([]byte(all[key]))
		if err != nil {
			t.Fatal(err)
		}
		if all[key] = string(value); value == nil {
			delete(all, key)
		}
		for _, v := range List(all.inventory()) {
			if v.Endangered {
				t.Errorf("after edit %d, Kubernetes would delete the disk %s", i+1, v.Handle)
			}
		}
	}
	next := edit.NameOf("case")
	want := []Volume{
		{Claim: "shop/data", Volume: "pv-1", Phase: "Bound", Driver: "ebs", Handle: "vol-old", Zone: "a", Reclaim: "Retain", Nodes: []string{}},
		{Claim: "shop/data", Volume: next, Phase: "Pending", Driver: "ebs", Handle: "vol-new", Zone: "b", Reclaim: "Retain", Nodes: []string{}},
	}
	if diff := cmp.Diff(want, List(all.inventory())); diff != "" {
		t.Errorf("volumes (-want +got):\n%s", diff)
	}
	if got := all.inventory().Claims["shop/data"].Volume; got != next {
		t.Errorf("the PVC refers to volume %q, want %q", got, next)
	}
}

func TestRebindRefuses(t *testing.T) {
	inUse, noVolume := boundClaim(""), boundClaim("")
	inUse["/registry/pods/shop/db"] = `{"apiVersion":"v1","kind":"Pod","metadata":{"namespace":"shop","name":"db"},
		"spec":{"volumes":[{"name":"data","persistentVolumeClaim":{"claimName":"data"}}]}}`
	delete(noVolume, volumeKey)
	for _, c := range []struct {
		all  objects
		id   string
		to   Disk
		want string
	}{
		{boundClaim(""), "shop/other", Disk{Handle: "vol-new"}, "PVC shop/other not found"},
		{noVolume, "shop/data", Disk{Handle: "vol-new"}, "has no volume"},
		{boundClaim(""), "shop/data", Disk{Handle: "vol-old"}, "already used by volume pv-1"},
		{inUse, "shop/data", Disk{Handle: "vol-new"}, "pod shop/db uses the PVC"},
		{boundClaim(""), "shop/data", Disk{Handle: "vol-new", Node: "w-2"}, "no zone or node affinity to change to w-2"},
		{boundClaim(`"subdir":"/exports/pv-1"`), "shop/data", Disk{Handle: "vol-new"}, "pass --attribute subdir=VALUE"},
	} {
		if _, err := c.all.rebind(t, c.id, c.to); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("got error %v, want %q", err, c.want)
		}
	}
}

func TestRebindReplacesAnAttributeOfTheOldDisk(t *testing.T) {
	edits, err := boundClaim(`"subdir":"/exports/pv-1","server":"nfs-1"`).rebind(t, "shop/data",
		Disk{Handle: "vol-new", Attributes: map[string]string{"subdir": "/restored"}})
	if err != nil {
		t.Fatal(err)
	}
	want := edit.Object{"subdir": "/restored", "server": "nfs-1"}
	if diff := cmp.Diff(want, edit.Get(edits[1].Body, "spec", "csi", "volumeAttributes")); diff != "" {
		t.Errorf("attributes of the new volume (-want +got):\n%s", diff)
	}
}

func TestListMarksTheDiskOfADeletedClaimAsEndangered(t *testing.T) {
	all := boundClaim("")
	if got := List(all.inventory()); len(got) != 1 || got[0].Endangered {
		t.Errorf("with its PVC: got %+v, want one volume that is not endangered", got)
	}
	delete(all, claimKey)
	if got := List(all.inventory()); len(got) != 1 || !got[0].Endangered {
		t.Errorf("without its PVC: got %+v, want one endangered volume", got)
	}
}
