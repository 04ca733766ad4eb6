package cli

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"regexp"
	"strings"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/test/apiserver"
)

// transferObjects is a shop whose objects refer to things outside their cluster.
const transferObjects = `
- /api/v1/namespaces: {metadata: {name: shop}}
- /apis/storage.k8s.io/v1/storageclasses: {metadata: {name: disk, annotations: {storageclass.kubernetes.io/is-default-class: "true"}}, provisioner: disk.example.org}
- /api/v1/persistentvolumes: {metadata: {name: pv-db}, spec: &pv {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], storageClassName: disk,
    persistentVolumeReclaimPolicy: Delete, csi: {driver: disk.example.org, volumeHandle: vol-1}, claimRef: {namespace: shop, name: data-db-0}}}
- /api/v1/persistentvolumes: {metadata: {name: pv-uploads}, spec: {<<: *pv, persistentVolumeReclaimPolicy: Retain,
    csi: {driver: disk.example.org, volumeHandle: vol-2}, claimRef: {namespace: shop, name: uploads}}}
- /api/v1/namespaces/shop/persistentvolumeclaims: {metadata: {name: data-db-0}, spec: &claim {accessModes: [ReadWriteOnce], storageClassName: disk, resources: {requests: {storage: 1Gi}}}}
- /api/v1/namespaces/shop/persistentvolumeclaims: {metadata: {name: uploads}, spec: *claim}
- /apis/apps/v1/namespaces/shop/statefulsets: {metadata: {name: db}, spec: {serviceName: db, selector: {matchLabels: {app: db}}, volumeClaimTemplates: [{metadata: {name: data}, spec: *claim}],
    template: {metadata: {labels: {app: db}}, spec: {nodeName: n1, terminationGracePeriodSeconds: 0, containers: &containers [{name: main, image: registry.example/shop}]}}}}
- /apis/batch/v1/namespaces/shop/cronjobs: {metadata: {name: billing}, spec: {schedule: "0 3 * * *", jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: *containers}}}}}}
- /api/v1/namespaces/shop/services: {metadata: {name: web, annotations: {external-dns.alpha.kubernetes.io/hostname: shop.example}}, spec: {type: LoadBalancer, ports: [{port: 80}]}}
- /api/v1/namespaces/shop/configmaps: {metadata: {name: settings}, data: {database: db.shop.svc}}
- /api/v1/namespaces/kube-system/configmaps: {metadata: {name: coredns}, data: {of: source}}
- /api/v1/namespaces/kube-system/configmaps: {metadata: {name: aws-auth}, data: {of: source}}
- /api/v1/namespaces/default/serviceaccounts: {metadata: {name: default}, automountServiceAccountToken: false}
- /apis/example.org/v1/namespaces/shop/buckets: {apiVersion: example.org/v1, kind: Bucket, metadata: {name: photos, finalizers: [example.org/delete]}}
- /apis/snapshot.storage.k8s.io/v1/namespaces/shop/volumesnapshots: {apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshot, metadata: {name: nightly},
    spec: {source: {persistentVolumeClaimName: data-db-0}}, status: {readyToUse: true, boundVolumeSnapshotContentName: content}}
- /apis/snapshot.storage.k8s.io/v1/volumesnapshotcontents: {apiVersion: snapshot.storage.k8s.io/v1, kind: VolumeSnapshotContent, metadata: {name: content},
    spec: {deletionPolicy: Delete, source: {volumeHandle: vol-1}, volumeSnapshotRef: {namespace: shop, name: nightly, uid: old}}, status: {snapshotHandle: snap-1}}
`

const (
	shopClaim        = inShop + "persistentvolumeclaims/data-db-0"
	shopDatabase     = "/apis/apps/v1/namespaces/shop/statefulsets/db"
	shopBilling      = "/apis/batch/v1/namespaces/shop/cronjobs/billing"
	shopBucket       = "/apis/example.org/v1/namespaces/shop/buckets/photos"
	shopSnapshot     = "/apis/snapshot.storage.k8s.io/v1/namespaces/shop/volumesnapshots/nightly"
	snapshotContents = "/apis/snapshot.storage.k8s.io/v1/volumesnapshotcontents/"
	undeleteNewest   = "undelete --source vault:newest --yes "
	// neverDialServices makes an API server call only endpoints, and never a Service's own address.
	neverDialServices = "--enable-aggregator-routing"
)

// transfer is a source cluster with a backup, and two clusters to restore into.
type transfer struct {
	managedFixture
	rehearsal, replacement apiFixture
}

// TestIntegrationUndeleteTransfer runs the guide for other clusters, and the cases that can share its servers.
func TestIntegrationUndeleteTransfer(t *testing.T) {
	t.Parallel()
	s := transfer{managedFixture: newManagedFixture(t, neverDialServices)}
	s.server.Controllers(t, "persistentvolume-binder,pvc-protection,statefulset")
	for _, target := range []*apiFixture{&s.rehearsal, &s.replacement} {
		server := apiserver.Start(t, neverDialServices)
		*target = apiFixture{s.etcdFixture, server.Client(t), server.Etcd, server}
	}
	s.rehearsal.server.Controllers(t, "replicaset,resourcequota")
	for _, crd := range [][3]string{{"example.org", "Bucket", "Namespaced"},
		{"snapshot.storage.k8s.io", "VolumeSnapshot", "Namespaced"}, {"snapshot.storage.k8s.io", "VolumeSnapshotContent", "Cluster"}} {
		s.post(fmt.Sprintf(`- /apis/apiextensions.k8s.io/v1/customresourcedefinitions: {metadata: {name: %ss.%s, annotations: {api-approved.kubernetes.io: unapproved}},
    spec: {group: %[2]s, names: {plural: %[1]ss, kind: %[3]s}, scope: %s,
    versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`,
			strings.ToLower(crd[1]), crd[0], crd[1], crd[2]))
	}
	s.post(transferObjects)
	s.waitForField(shopClaim, "status phase", "Bound")
	s.waitForField(inShop+"persistentvolumeclaims/uploads", "status phase", "Bound")
	s.salvor(exit.OK, "backup")

	shell := s.guideShell(map[string]string{"rehearsal.conf": s.rehearsal.server.Kubeconfig, "new.conf": s.replacement.server.Kubeconfig})
	shell.Update = *update
	s.refusesBadRules()
	shell.Run(t, "rehearsal-cluster-ready")
	s.checkCopy()
	shell.Run(t, "replacement-cluster-ready")
	s.checkReplacement()
	shell.Run(t, "patches-wanted")
	s.holdsBackUntilTold()
	s.copiesNamespace()
	s.keepsSourceDirectories()
	s.keepsPauseWhileIncomplete()
	s.importsSnapshot()
	s.rebindsClaim()
	s.waitsForWorkloads()
	s.appliesAdmission()
	s.explainsDeadWebhook()
}

// restoreCommand returns the start of a command line that restores into this cluster.
func (s apiFixture) restoreCommand() string {
	return undeleteNewest + "--kubeconfig " + s.server.Kubeconfig + " "
}

func (s transfer) refusesBadRules() {
	patchFlag := func(name, merge string) string {
		check(s.TB, os.WriteFile(s.at(name), []byte("- {target: {kind: sts}, merge: "+merge+"}"), 0o600))
		return "--patch-file " + s.at(name)
	}
	for flags, want := range map[string]string{
		"--map-namespace shoop=x":                 "matches none of the selected objects",
		"--map-namespace shop=X":                  "use OLD=NEW",
		"--map-namespace shop=default":            "would merge",
		"--exclude-namespace shoop":               "matches nothing in the source",
		"--exclude cronjbo":                       "matches nothing in the source",
		patchFlag("typo", "{spec: {replica: 1}}"): `unknown field "replica"`,
	} {
		s.wantOutput(exit.Usage, s.rehearsal.restoreCommand()+"--all "+flags, want)
		s.wantOutput(exit.Usage, "export vault:newest --to "+s.at("refused")+" "+flags, want)
	}
	for flags, want := range map[string]string{
		"--map-storage-class disk=fast": "the target has no StorageClass fast",
		"--mode undelete":               "cannot restore into another cluster",
		patchFlag("negative", "{spec: {replicas: -1}}") + " --mode copy": "the patched StatefulSet shop/db is invalid",
	} {
		s.wantOutput(exit.Usage, s.rehearsal.restoreCommand()+"--all "+flags, want)
	}
	s.wantOutput(exit.Usage, undeleteNewest+"--all --mode copy", "the target is the source cluster")
	s.rehearsal.wantField("/api/v1/namespaces/shop", "kind", absent)
	if _, err := os.Stat(s.at("refused")); err == nil {
		s.Error("a refused export has created its directory")
	}
}

func (s transfer) checkCopy() {
	in := s.rehearsal
	in.wantField(pvs, "items", "[]")
	in.wantField(shopClaim, "spec volumeName", absent)
	in.wantField(shopClaim, "spec dataSource name", "nightly")
	in.wantField(shopSnapshot, "spec source", "map[volumeSnapshotContentName:content]")
	in.wantField(snapshotContents+"content", "spec", "map[deletionPolicy:Retain source:map[snapshotHandle:snap-1] volumeSnapshotRef:map[name:nightly namespace:shop]]")
	in.wantField(shopDatabase, "spec replicas", "1")
	in.wantField(shopBucket, "kind", absent)
	in.wantField(inShop+"services/web", "spec type", "ClusterIP")
	in.wantField(inShop+"services/web", "metadata annotations", "map[salvor/paused:true]")
	in.wantField(shopBilling, "spec suspend", "false") // the guide has released it
	in.wantField("/apis/storage.k8s.io/v1/storageclasses/disk", "metadata annotations", absent)
	s.wantOutput(exit.OK, in.restoreCommand()+"--all --mode copy --conflict replace", "!TO CHANGE", "!TO CREATE")
}

func (s transfer) checkReplacement() {
	const settings, account = "/api/v1/namespaces/kube-system/configmaps/", "/api/v1/namespaces/default/serviceaccounts/default"
	in := s.replacement
	in.wantField(shopClaim, "spec volumeName", "pv-db")
	in.wantField(pvs+"pv-db", "spec csi volumeHandle", "vol-1")
	in.wantField(shopBucket, "kind", "Bucket")
	in.wantField(settings+"aws-auth", "kind", absent)

	in.send(http.MethodPatch, settings+"coredns", fields{"data": fields{"of": "target"}})
	in.send(http.MethodPatch, account, fields{"automountServiceAccountToken": nil})
	s.wantOutput(exit.OK, in.restoreCommand()+"--all --mode replacement")
	in.wantField(account, "automountServiceAccountToken", "false")
	s.wantOutput(exit.OK, in.restoreCommand()+"--all --mode replacement --conflict replace")
	in.wantField(settings+"coredns", "data of", "target")
}

// holdsBackUntilTold restores without a mode, and then completes that as a replacement.
func (s transfer) holdsBackUntilTold() {
	in, moved := s.rehearsal, strings.NewReplacer("/shop/", "/later/").Replace
	line := in.restoreCommand() + "--all-in shop --map-namespace shop=later"
	s.wantScreen(exit.Findings, line, "Into another cluster", "HELD BACK", "Only partly done", "!Nothing is lost")
	s.wantOutput(exit.OK, "cases -o json", `"state": "partial"`)
	in.wantField(pvs, "items", "[]")
	in.wantField(moved(shopDatabase), "spec replicas", "0")
	in.wantField(moved(shopBilling), "spec suspend", "true")

	in.send(http.MethodPatch, moved(shopBilling), fields{"spec": fields{"schedule": "@daily"}})
	s.wantScreen(exit.OK, line+" --mode replacement")
	in.wantField(pvs+"pv-db", "spec claimRef namespace", "later")
	in.wantField(moved(shopDatabase), "spec replicas", "1")
	in.wantField(moved(shopBilling), "spec suspend", "false")
	in.wantField(moved(shopBilling), "spec schedule", "@daily")
	in.wantField(moved(inShop)+"services/web", "spec type", "LoadBalancer")
	in.wantField(moved(inShop)+"services/web", "metadata annotations", "map[external-dns.alpha.kubernetes.io/hostname:shop.example]")
}

// copiesNamespace makes a copy beside the original, and an export with the same rules.
func (s transfer) copiesNamespace() {
	const rules = " --map-namespace shop=twin --map-storage-class disk=cheap --exclude svc"
	s.post(`- /apis/storage.k8s.io/v1/storageclasses: {metadata: {name: cheap}, provisioner: disk.example.org}`)
	s.wantOutput(exit.OK, undeleteNewest+"--all --mode copy --conflict replace"+rules, "!TO CHANGE")
	s.wantField(pvs+"pv-uploads", "spec claimRef namespace", "shop")
	s.wantField("/api/v1/namespaces/twin/configmaps/settings", "data database", "db.twin.svc")
	s.wantField("/api/v1/namespaces/twin/persistentvolumeclaims/uploads", "spec storageClassName", "cheap")
	s.wantField("/api/v1/namespaces/twin/services", "items", "[]")

	export := "export vault:newest -n shop --to " + s.at("export") + rules
	s.wantOutput(exit.OK, export+" --dry-run", "db.shop.svc → db.twin.svc")
	s.wantOutput(exit.OK, export, "1 object excluded")
	s.shell("cd export/namespaces/twin; grep db.twin.svc configmaps/settings.yaml; grep cheap statefulsets.apps/db.yaml; test ! -e services")
}

// keepsSourceDirectories copies into a cluster whose StorageClass names directories after PVCs.
func (s transfer) keepsSourceDirectories() {
	const classes = "/apis/storage.k8s.io/v1/storageclasses"
	in, moved := s.replacement, strings.NewReplacer("/shop/", "/shared/").Replace
	in.send(http.MethodDelete, classes+"/disk", nil)
	in.post("- " + classes + `: {metadata: {name: disk}, provisioner: nfs.csi.k8s.io, parameters: {subDir: "${pvc.metadata.name}"}}`)
	line := in.restoreCommand() + "sts/db -n shop --map-namespace shop=shared --mode copy"
	s.wantOutput(exit.Findings, line, "names directories after PVCs", "--release storageclass/disk")
	in.wantField(moved(shopClaim), "kind", absent)
	in.wantField(moved(shopDatabase), "spec replicas", "0")
	s.wantOutput(exit.OK, line+" --release storageclass/disk")
	in.wantField(moved(shopClaim), "spec storageClassName", "disk")
	in.wantField(moved(shopDatabase), "spec replicas", "1")
}

// keepsPauseWhileIncomplete restores a composite resource together with a PVC that cannot get its volume.
func (s transfer) keepsPauseWhileIncomplete() {
	in, composite := s.replacement, "/apis/example.org/v1/namespaces/paused/buckets/photos"
	line := in.restoreCommand() + "buckets,pvc -n shop --map-namespace shop=paused --mode replacement --patch-file " + s.at("composite")
	check(s.TB, os.WriteFile(s.at("composite"), []byte("- {target: {kind: Bucket}, merge: {spec: {compositionRef: {name: aws}}}}"), 0o600))
	s.wantOutput(exit.Findings, line, "objects that stay paused: 1")
	in.wantField(composite, "metadata annotations", "map[crossplane.io/paused:true salvor/paused-until-restored:null]")
	s.wantOutput(exit.OK, line+" --exclude pvc")
	in.wantField(composite, "metadata annotations", absent)
}

func (s transfer) importsSnapshot() {
	const line = undeleteNewest + "volumesnapshot/nightly"
	s.send(http.MethodDelete, shopSnapshot, nil)
	s.wantOutput(exit.OK, line)
	content := snapshotContents + s.field(shopSnapshot, "spec source volumeSnapshotContentName")
	s.wantField(content, "spec source", "map[snapshotHandle:snap-1]")
	s.wantField(content, "spec volumeSnapshotRef", "map[name:nightly namespace:shop]")
	s.wantOutput(exit.OK, line, "identical")
	s.send(http.MethodDelete, shopSnapshot, nil)
	s.send(http.MethodDelete, snapshotContents+"content", nil)
	s.wantOutput(exit.Findings, line, "VolumeSnapshotContent is not available")
}

// rebindsClaim lets the StatefulSet's controller recreate its PVC on an empty volume, and race with the rebind.
func (s transfer) rebindsClaim() {
	const line, pod = undeleteNewest + "sts/db", inShop + "pods/db-0"
	s.send(http.MethodPatch, pvs+"pv-db", fields{"spec": fields{"persistentVolumeReclaimPolicy": "Retain"}})
	s.post(`- /api/v1/persistentvolumes: {metadata: {name: empty}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], storageClassName: disk,
    persistentVolumeReclaimPolicy: Delete, csi: {driver: disk.example.org, volumeHandle: vol-3}}}`)
	s.send(http.MethodDelete, shopClaim, nil)
	s.send(http.MethodDelete, pod, nil)
	s.waitForField(shopClaim, "spec volumeName", "empty")
	s.waitForField(pod, "kind", "Pod")
	s.wantScreen(exit.Findings, line, "released volume pv-db", "--rebind")

	s.post(`- /api/v1/namespaces/shop/pods: {metadata: {name: debug}, spec: {nodeName: n1, containers: [{name: c, image: i}], volumes: [{name: v, persistentVolumeClaim: {claimName: data-db-0}}]}}`)
	s.wantOutput(exit.Findings, line+" --rebind", "pod debug uses the PVC")
	s.send(http.MethodDelete, inShop+"pods/debug?gracePeriodSeconds=0", nil)

	before := s.field(pod, "metadata uid")
	dir := s.wantOutput(exit.OK, line+" --rebind", "rebound to its former volume pv-db", "!Nothing is lost")
	s.wantField(shopClaim, "spec volumeName", "pv-db")
	s.wantField(pvs+"empty", "spec persistentVolumeReclaimPolicy", "Retain")
	if s.field(pod, "metadata uid") == before {
		s.Error("the pod still runs on the empty volume")
	}
	s.wantOutput(exit.OK, "rollback --yes "+dir)
	s.wantField(shopClaim, "spec volumeName", "empty")
}

func (s transfer) waitsForWorkloads() {
	const pod = inShop + "pods/db-0"
	dir := s.wantOutput(exit.Stopped, undeleteNewest+"sts/db --rebind --wait 1s", "StatefulSet shop/db: 0/1 ready")
	s.waitForField(pod, "kind", "Pod")
	s.send(http.MethodPatch, pod+"/status", fields{"status": fields{"phase": "Running", "conditions": []fields{{"type": "Ready", "status": "True"}}}})
	s.waitForField(shopDatabase, "status readyReplicas", "1")
	s.wantOutput(exit.OK, "resume "+dir, "Done and verified")
}

// admissionObjects has two webhooks. "down" has no server, and "idle" has no rules, so neither is dialed.
const admissionObjects = `
- /api/v1/namespaces: {metadata: {name: limited}}
- /api/v1/namespaces: {metadata: {name: mesh}}
- /api/v1/namespaces/limited/resourcequotas: {metadata: {name: pods}, spec: {hard: {pods: "2"}}}
- /apis/apps/v1/namespaces/limited/replicasets: &web {metadata: {name: web}, spec: {replicas: 5, selector: {matchLabels: {app: web}},
    template: {metadata: {labels: {app: web}}, spec: &pod {containers: [{name: c, image: i}]}}}}
- /apis/apps/v1/namespaces/mesh/replicasets: *web
- /apis/apps/v1/namespaces/mesh/replicasets: {metadata: {name: server}, spec: {selector: {matchLabels: {app: server}}, template: {metadata: {labels: {app: server}}, spec: *pod}}}
- /api/v1/namespaces/mesh/services: {metadata: {name: server}, spec: {selector: {app: server}, ports: [{port: 443}]}}
- /apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations: {metadata: {name: inject}, webhooks: [
    {name: down.example.org, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {namespace: mesh, name: none}},
      namespaceSelector: {matchLabels: {kubernetes.io/metadata.name: mesh}}, rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods, namespaces]}]},
    {name: idle.example.org, sideEffects: None, admissionReviewVersions: [v1], clientConfig: {service: {namespace: mesh, name: server}}, rules: []}]}
`

func (s transfer) appliesAdmission() {
	const sets = "/apis/apps/v1/namespaces/%s/replicasets/%s"
	in := s.rehearsal
	s.post(admissionObjects)
	s.salvor(exit.OK, "backup")
	in.post(`- /api/v1/nodes: {metadata: {name: n1}}`)
	var restore sync.WaitGroup
	defer restore.Wait()
	restore.Go(func() { s.wantOutput(exit.OK, in.restoreCommand()+"rs,quota,mutatingwebhookconfigurations") })
	in.waitForField(fmt.Sprintf(sets, "mesh", "server"), "status replicas", "1")
	in.wantField("/apis/admissionregistration.k8s.io/v1/mutatingwebhookconfigurations", "items", "[]")
	in.post(`- /apis/discovery.k8s.io/v1/namespaces/mesh/endpointslices: {metadata: {name: server, labels: {kubernetes.io/service-name: server}},
    addressType: FQDN, endpoints: [{addresses: [server.localhost]}]}`)
	restore.Wait()
	in.waitForField(fmt.Sprintf(sets, "mesh", "web"), "status conditions", "down.example.org")
	in.wantField("/api/v1/namespaces/mesh/pods?labelSelector=app%3Dweb", "items", "[]")
	in.waitForField(fmt.Sprintf(sets, "limited", "web"), "status conditions", "exceeded quota")
	if pods, err := in.api.Names(s.Context(), "/api/v1/namespaces/limited/pods"); err != nil || len(pods) > 2 {
		s.Errorf("got %d pods and %v, want at most the quota of 2", len(pods), err)
	}
}

// explainsDeadWebhook follows the advice for a webhook that blocks its own namespace.
func (s transfer) explainsDeadWebhook() {
	in := s.replacement
	line := in.restoreCommand() + "--all-in mesh"
	in.post(admissionObjects[strings.LastIndex(admissionObjects, "\n- "):])
	s.eventually(func() error {
		if out := s.salvor(exit.OK, strings.Fields(line+" --dry-run")...); !strings.Contains(out, "is down") {
			return errors.New(out)
		}
		return nil
	})
	out := s.salvor(exit.Findings, strings.Fields(line)...)
	in.shell(regexp.MustCompile(`kubectl patch .*`).FindString(out))
	s.eventually(func() error {
		_, err := in.api.Do(s.Context(), http.MethodPost, "/api/v1/namespaces?dryRun=All", fields{"metadata": fields{"name": "mesh"}}, nil)
		return err
	})
	s.wantOutput(exit.OK, line, "Done and verified")
}
