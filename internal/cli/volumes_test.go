package cli

import (
	"fmt"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

const shopVolumes = `
- /api/v1/namespaces: {metadata: {name: shop}}
- /api/v1/persistentvolumes:
    {metadata: {name: old}, spec: &pv {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], persistentVolumeReclaimPolicy: Delete, csi: {driver: disks.example.com, volumeHandle: vol-1, volumeAttributes: {subdir: vol-1, fs: xfs}},
      nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: disks.example.com/zone, operator: In, values: [east]}]}]}}}}
- /api/v1/persistentvolumes: {metadata: {name: lost}, spec: {<<: *pv, csi: {driver: disks.example.com, volumeHandle: vol-9}, claimRef: {namespace: shop, name: lost, uid: lost}}}
- /api/v1/namespaces/shop/persistentvolumeclaims: {metadata: {name: data, labels: {a: b}}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}
- /api/v1/namespaces/shop/pods: {metadata: {name: db}, spec: {nodeName: n1, containers: [{name: c, image: i}], volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]}}
`

// veleroObjects are objects as Velero 1.14 writes them.
const veleroObjects = `
- /apis/velero.io/v1/namespaces/default/backups: {apiVersion: velero.io/v1, kind: Backup, metadata: {name: sunday}, status: {phase: Completed, startTimestamp: "2026-01-04T00:00:00Z"}}
- /apis/velero.io/v1/namespaces/default/backups: {apiVersion: velero.io/v1, kind: Backup, metadata: {name: monday}, status: {phase: Completed, startTimestamp: "2026-01-05T00:00:00Z"}}
- /apis/velero.io/v1/namespaces/default/backups: {apiVersion: velero.io/v1, kind: Backup, metadata: {name: tuesday}, status: {phase: Failed, startTimestamp: "2026-01-06T00:00:00Z"}}
- /apis/velero.io/v1/namespaces/default/podvolumebackups: &copy {apiVersion: velero.io/v1, kind: PodVolumeBackup, spec: {pod: {namespace: shop}}, status: {phase: Completed},
    metadata: {name: a, labels: {velero.io/backup-name: monday}, annotations: {velero.io/pvc-name: data}}}
- /apis/velero.io/v1/namespaces/default/podvolumebackups: {<<: *copy, metadata: {name: b, labels: {velero.io/backup-name: tuesday}, annotations: {velero.io/pvc-name: lost}}}
- /apis/velero.io/v1/namespaces/default/datauploads: {<<: *copy, kind: DataUpload, spec: {sourceNamespace: shop, sourcePVC: uploads}}
`

func TestIntegrationVolumes(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	s.server.Controllers(t, "persistentvolume-binder,pvc-protection,pv-protection")
	for _, kind := range []string{"Backup", "PodVolumeBackup", "DataUpload", "Restore"} {
		s.post(fmt.Sprintf(`- /apis/apiextensions.k8s.io/v1/customresourcedefinitions: {metadata: {name: %ss.velero.io}, spec: {group: velero.io, scope: Namespaced, names: {plural: %[1]ss, kind: %s},
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`, strings.ToLower(kind), kind))
	}
	s.post(shopVolumes + veleroObjects)
	const claim = inShop + "persistentvolumeclaims/data"
	s.waitForField(claim, "status phase", "Bound")
	s.wantOutput(exit.OK, "volumes", "shop/data old Bound disks.example.com vol-1 n1 east Delete velero monday", "✗ shop/lost", "vol-9 east Delete none")
	s.wantOutput(exit.Findings, "volumes rebind shop/data --handle vol-2", "pod shop/db uses the PVC")
	s.send(http.MethodDelete, inShop+"pods/db?gracePeriodSeconds=0", nil)
	s.wantOutput(exit.Findings, "volumes rebind shop/data --handle vol-9", "already used by volume lost")
	s.wantOutput(exit.Findings, "volumes rebind data --handle vol-2", "NAMESPACE/NAME")
	s.wantOutput(exit.Usage, "volumes rebind shop/data --handle vol-2 --node n2", "has no zone or node affinity")
	s.wantOutput(exit.Usage, "volumes rebind shop/data --handle vol-2", "subdir=vol-1 refers to the old disk")
	rebound := s.wantOutput(exit.OK, "volumes rebind shop/data --handle vol-2 --attribute subdir=vol-2 --zone west --yes")
	s.wantOutput(exit.OK, "volumes", "Bound disks.example.com vol-2 west Retain", "vol-1 east Retain")
	s.wantField(claim, "metadata labels a", "b")
	s.wantField(pvs+s.field(claim, "spec volumeName"), "spec csi volumeAttributes", "map[fs:xfs subdir:vol-2]")
	s.post(shopVolumes[strings.LastIndex(shopVolumes, "\n- "):])
	s.wantOutput(exit.Stopped, "rollback --yes "+rebound, "pod db uses the PVC")
	s.wantField(claim, "metadata deletionTimestamp", absent)
	s.send(http.MethodDelete, inShop+"pods/db?gracePeriodSeconds=0", nil)
	s.wantOutput(exit.OK, "rollback --yes "+rebound)
	s.waitForField(claim, "status phase", "Bound")
	s.wantField(claim, "spec volumeName", "old")
	s.restoresByVelero()
}

func (s apiFixture) restoresByVelero() {
	const restores = "/apis/velero.io/v1/namespaces/default/restores"
	s.wantOutput(exit.Findings, "volumes restore shop --backup tuesday", "no finished Velero backup named tuesday")
	s.wantOutput(exit.OK, "volumes restore shop", "backupName: monday", "shop/data is in monday, but still exists", "shop/uploads and its data will be restored", "excludedResources")
	s.wantField(restores, "items", "[]")
	var wg sync.WaitGroup
	defer wg.Wait()
	wg.Go(func() {
		s.wantOutput(exit.Findings, "volumes restore shop --run --yes --webhooks", "Only partly done", "NOT restored (1): PVC shop/data", "!Done and verified", "!undelete")
	})
	for i, holds := range []string{"includedNamespaces:[shop]", "includedResources:[validating"} {
		s.waitForField(restores, "items", holds)
		all, err := s.api.List(s.Context(), restores)
		if err != nil || len(all) != i+1 {
			s.Fatalf("the webhooks did not wait: %v, %v", all, err)
		}
		s.send(http.MethodPatch, restores+"/"+edit.Text(all[i], "metadata", "name"), fields{"status": fields{"phase": "Completed"}})
	}
	wg.Wait()
	s.salvor(exit.OK, "vault", "init")
	s.wantOutput(exit.Findings, "vault status", "backup tuesday: Failed", "backup monday: Completed", "!sunday")
}
