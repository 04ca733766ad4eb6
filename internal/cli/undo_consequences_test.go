package cli

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/pty"
	"github.com/salvor-project/salvor/test/wait"
)

// TestIntegrationUndoConsequences undoes edits to which Kubernetes' own controllers react.
func TestIntegrationUndoConsequences(t *testing.T) {
	s := newAPIFixture(t)
	s.runPods(",persistentvolume-binder,horizontalpodautoscaling,pvc-protection,pv-protection")
	s.apply(shopManifest)
	for _, step := range []func(){s.undoKeepsClaims, s.rollbackKeepsClaims, s.skippedRevertRestartsNothing, s.undoKeepsADisk, s.undoKeepsAutoscaledClaims, s.recreationKeepsPods,
		s.undoReplacesStuckPods, s.undoLeavesTheAutoscaler, s.undoKeepsToItsNamespace,
		s.undoKeepsWhatWasEditedMeanwhile, s.undoesADefinitionAndItsResource, s.undoesAPolicyAndWhatItBlocks, s.undoReportsPodsThatDoNotRun} {
		step()
	}
}

func TestIntegrationUndoRecreatesAutoscaledClaims(t *testing.T) {
	newAPIFixture(t).undoRecreatesAutoscaledClaims(false)
}

// An autoscaler is written before its StatefulSet, unless that owns it.
func TestIntegrationUndoRecreatesAnOwnedAutoscaler(t *testing.T) {
	newAPIFixture(t).undoRecreatesAutoscaledClaims(true)
}

func (s apiFixture) undoRecreatesAutoscaledClaims(isOwned bool) {
	s.kubectl("create namespace shop")
	manifest := busyWorkload("StatefulSet", "db", "replicas: 2,") + strings.Replace(busyAutoscaler("StatefulSet", "db"), "maxReplicas: 1", "maxReplicas: 3", 1)
	s.apply(manifest+`---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce],
  persistentVolumeReclaimPolicy: Retain, csi: {driver: example.com, volumeHandle: disk}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-1}, spec: {accessModes: [ReadWriteOnce], volumeName: disk, resources: {requests: {storage: 1Gi}}}}`, "-n", "shop")
	if isOwned {
		uid := s.field("/apis/apps/v1/namespaces/shop/statefulsets/db", "metadata uid")
		s.kubectl(`patch hpa db -n shop -p {"metadata":{"ownerReferences":[{"apiVersion":"apps/v1","kind":"StatefulSet","name":"db","uid":"` + uid + `"}]}}`)
	}
	s.kubectl(`patch hpa db -n shop -p {"spec":{"minReplicas":2}}`)
	raise := s.newestChange("hpa/db")
	s.kubectl(`patch pvc data-db-1 -n shop -p {"metadata":{"finalizers":null}}`)
	s.kubectl("delete -n shop hpa/db sts/db pvc/data-db-1")
	undo := "undo --yes --wait 0 " + s.newestChange("hpa/db") + " " + s.newestChange("sts/db") + " " + s.newestChange("pvc/data-db-1")
	s.wantOutput(exit.Stopped, undo+" "+raise[:8], "DELETES the PVCs data-db-1 of", "--accept-loss unknown")

	const lower = `[{target: {kind: HorizontalPodAutoscaler}, merge: {spec: {minReplicas: 1}}}]`
	check(s.TB, os.WriteFile(s.at("lower.yaml"), []byte(lower), 0o600))
	s.wantOutput(exit.Stopped, "undelete --all-in shop --yes --patch-file "+s.at("lower.yaml"), "deletes the PVCs data-db-1 of", "--accept-loss unknown")

	s.wantOutput(exit.OK, undo, "recreate PersistentVolumeClaim shop/data-db-1", "!DELETES")
}

func (s apiFixture) statefulSet(name, spec string) {
	s.apply(fmt.Sprintf(`---
{apiVersion: apps/v1, kind: StatefulSet, metadata: {name: %[1]s, namespace: shop}, spec: {%[2]s, selector: {matchLabels: {app: %[1]s}},
  template: {metadata: {labels: {app: %[1]s}}, spec: {containers: [{name: main, image: good, envFrom: [{secretRef: {name: %[1]s}}]}]}},
  volumeClaimTemplates: [{metadata: {name: data}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}]}}`, name, spec))
	s.waitForField("/apis/apps/v1/namespaces/shop/statefulsets/"+name, "status readyReplicas", "1")
}

func (s apiFixture) undoKeepsClaims() {
	const set, claim = "/apis/apps/v1/namespaces/shop/statefulsets/loki", "/api/v1/namespaces/shop/persistentvolumeclaims/data-loki-1"
	s.statefulSet("loki", "replicas: 1, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}")
	s.kubectl("scale sts/loki -n shop --replicas=2")
	s.waitForField(set, "status readyReplicas", "2")
	id := s.newestChange("sts/loki")
	s.wantOutput(exit.Stopped, "undo --yes "+id, "DELETES the PVCs data-loki-1", "--accept-loss unknown", "!A rollback reverts")
	s.wantField(set, "spec replicas", "2")
	s.wantOutput(exit.OK, "undo --accept-loss unknown "+id)
	s.waitForField(claim, "metadata name", absent)

	s.kubectl("scale sts/loki -n shop --replicas=0")
	dir := s.wantOutput(exit.OK, "undo --yes "+s.newestChange("sts/loki"))
	s.wantOutput(exit.OK, "case rollback --yes "+dir, "UNCHANGED: 1", "would delete the PVCs data-loki-0")
	s.wantField(set, "spec replicas", "1")
}

func (s apiFixture) undoKeepsAutoscaledClaims() {
	const set = "/apis/apps/v1/namespaces/shop/statefulsets/index"
	s.statefulSet("index", "replicas: 1, persistentVolumeClaimRetentionPolicy: {whenScaled: Delete}")
	s.kubectl("autoscale sts/index -n shop --min=1 --max=1")
	s.kubectl(`patch hpa index -n shop -p {"spec":{"minReplicas":2,"maxReplicas":2}}`)
	s.waitForField(set, "status readyReplicas", "2")
	id := s.newestChange("hpa/index")
	s.wantOutput(exit.Stopped, "undo --yes "+id, "DELETES the PVCs data-index-1", "if its autoscaler scales it down to 1")
	s.kubectl(`patch sts index -n shop -p {"spec":{"persistentVolumeClaimRetentionPolicy":{"whenScaled":"Retain"}}}`)
	s.wantOutput(exit.Stopped, "undo --yes "+id+" "+s.newestChange("sts/index"), "DELETES the PVCs data-index-1")
	s.wantField(set, "spec replicas", "2")
}

// A volume claim template is immutable, so people delete the StatefulSet without its pods in order to change it.
func (s apiFixture) recreationKeepsPods() {
	const set, pod = "/apis/apps/v1/namespaces/shop/statefulsets/files", "/api/v1/namespaces/shop/pods/files-0"
	s.statefulSet("files", "replicas: 1")
	uid := s.field(pod, "metadata uid")
	s.shell(`kubectl get sts/files -n shop -o json | sed s/1Gi/2Gi/ >files.json
kubectl delete sts/files -n shop --cascade=orphan
kubectl create -f files.json`)
	s.waitForField(set, "status readyReplicas", "1")
	l := s.listChanges("sts/files").Changes
	s.wantOutput(exit.OK, "undo --yes --allow-delete "+l[0].ID+" "+l[1].ID, "DELETE and recreate StatefulSet shop/files", "keeps its pods")
	s.waitForField(set, "spec volumeClaimTemplates", "storage:1Gi")
	s.wantField(pod, "metadata uid", uid)
}

func (s apiFixture) rollbackKeepsClaims() {
	const set = "/apis/apps/v1/namespaces/shop/statefulsets/queue"
	s.kubectl("create secret generic queue -n shop")
	s.statefulSet("queue", "replicas: 1, persistentVolumeClaimRetentionPolicy: {whenDeleted: Delete}")
	s.kubectl("delete sts/queue -n shop --cascade=orphan")
	dir := s.wantOutput(exit.OK, "undo --yes --wait 0 "+s.newestChange("sts/queue"))
	s.wantOutput(exit.OK, "case rollback --yes "+dir, "UNCHANGED: 1", "would delete the PVCs data-queue-0")
	s.wantField(set, "spec replicas", "1")
}

// The pods still run on the good values, and a restart would give them the bad ones.
func (s apiFixture) skippedRevertRestartsNothing() {
	s.kubectl("create secret generic cache -n shop --from-literal=size=good")
	s.statefulSet("cache", "replicas: 1")
	s.kubectl(`patch secret cache -n shop -p {"immutable":true,"stringData":{"size":"bad"}}`)
	s.wantOutput(exit.Findings, "undo --yes "+s.newestChange("secret/cache"))
	s.wantField("/apis/apps/v1/namespaces/shop/statefulsets/cache", "spec template metadata annotations", absent)
}

func (s apiFixture) undoKeepsADisk() {
	const volume = "/api/v1/persistentvolumes/disk"
	s.apply(`---
{apiVersion: v1, kind: PersistentVolume, metadata: {name: disk}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], storageClassName: x,
  persistentVolumeReclaimPolicy: Delete, csi: {driver: example.com, volumeHandle: disk}}}
---
{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: disk, namespace: shop}, spec: {accessModes: [ReadWriteOnce], storageClassName: x,
  volumeName: disk, resources: {requests: {storage: 1Gi}}}}`)
	s.waitForField(volume, "status phase", "Bound")
	s.kubectl(`patch pv disk -p {"spec":{"persistentVolumeReclaimPolicy":"Retain"}}`)
	id := s.newestChange("pv/disk")
	code, out := s.approveAfter(id, func() {
		s.kubectl("delete pvc disk -n shop")
		s.waitForField(volume, "status phase", "Released")
	})
	if code == exit.OK || !strings.Contains(strings.Join(strings.Fields(out), " "), "would now delete the disk") {
		s.Errorf("got exit code %d, want a refusal:\n%s", code, out)
	}
	s.wantOutput(exit.Stopped, "undo --yes "+id, "DELETES the disk of PersistentVolume disk")
	s.wantField(volume, "spec persistentVolumeReclaimPolicy", "Retain")

	s.wantOutput(exit.Findings, "undo --yes "+id+" "+s.newestChange("pvc/disk"), "recreate PersistentVolumeClaim shop/disk", "must wait for", "!DELETES")
	s.waitForField(volume, "status phase", "Bound")
	s.wantOutput(exit.OK, "undo --yes "+id)
	s.wantField(volume, "spec persistentVolumeReclaimPolicy", "Delete")
}

// approveAfter undoes a change at a terminal, and does something while the prompt waits.
func (s apiFixture) approveAfter(id string, meanwhile func()) (int, string) {
	program, person := pty.Open(s.TB.(*testing.T))
	out, code := new(child.Output), make(chan int)
	go func() {
		sess := &session.Session{UI: &console.UI{In: program, Out: out, Err: out}, Version: "dev"}
		code <- execute(s.Context(), sess, []string{"undo", id, "-c", s.at("salvor.yaml"), "--cases", s.at("cases")})
	}()
	wait.For(s.TB, "the prompt", func() bool { return strings.Contains(out.String(), "Type yes") })
	meanwhile()
	fmt.Fprintln(person, "yes")
	return <-code, out.String()
}

func (s apiFixture) undoReplacesStuckPods() {
	const image = "spec containers name=main image"
	s.statefulSet("store", "replicas: 1")
	s.kubectl("set image sts/store -n shop main=broken")
	s.waitForField("/api/v1/namespaces/shop/pods/store-0", image, "broken")
	s.wantOutput(exit.OK, "undo --yes "+s.newestChange("sts/store"), "Done and verified")
	s.wantField("/api/v1/namespaces/shop/pods/store-0", image, "good")

	s.kubectl("create secret generic vault -n shop --from-literal=password=good")
	s.statefulSet("vault", "replicas: 1, updateStrategy: {type: OnDelete}")
	s.kubectl(`patch secret vault -n shop -p {"stringData":{"password":"bad"}}`)
	uid := s.field("/api/v1/namespaces/shop/pods/vault-0", "metadata uid")
	s.wantOutput(exit.OK, "undo --yes "+s.newestChange("secret/vault"), "Done and verified")
	if now := s.field("/api/v1/namespaces/shop/pods/vault-0", "metadata uid"); now == uid || now == absent {
		s.Errorf("the pod has the UID %s, want a new one", now)
	}
}

func (s apiFixture) undoLeavesTheAutoscaler() {
	const path = "/apis/apps/v1/namespaces/shop/deployments/scaled"
	deploy := func(image string) {
		s.apply(`---
{apiVersion: apps/v1, kind: Deployment, metadata: {name: scaled, namespace: shop}, spec: {selector: {matchLabels: {app: scaled}},
  template: {metadata: {labels: {app: scaled}}, spec: {containers: [{name: web, image: `+image+`}]}}}}`, "--server-side", "--field-manager=pipeline")
	}
	deploy("one")
	since := nextSecond()
	deploy("two")
	s.kubectl("autoscale deploy/scaled -n shop --min=3 --max=9")
	s.waitForField("/apis/autoscaling/v1/namespaces/shop/horizontalpodautoscalers/scaled", "status desiredReplicas", "3")
	dir := s.wantOutput(exit.OK, "undo deploy/scaled -n shop --yes --since "+since, "!spec.replicas")
	s.wantField(path, "spec replicas", "3")
	s.wantField(path, shopImage, "one")
	s.wantOutput(exit.OK, "case rollback --yes "+dir)
	s.wantField(path, shopImage, "two")
	deploy("three") // it conflicts unless the rollback has returned the field to its owner
}

func (s apiFixture) undoKeepsToItsNamespace() {
	settings := func(mode string) {
		var all string
		for _, name := range []string{"namespace: shop, name: a", "namespace: default, name: rates", "namespace: shop, name: b"} {
			all += fmt.Sprintf("---\n{apiVersion: v1, kind: ConfigMap, metadata: {%s}, data: {mode: %s}}\n", name, mode)
		}
		s.apply(all)
	}
	settings("good")
	settings("bad")
	if c := s.listChanges("cm/b").Changes[0]; c.Group != "" {
		s.Errorf("one object is listed with the group %s", c.Group)
	}
	s.wantOutput(exit.OK, "undo --yes "+s.listChanges("-n shop").Changes[0].Group, "TO UNDO: 2", "!rates")
	since := nextSecond()
	settings("worse")
	s.wantOutput(exit.OK, "undo --yes -n shop --since "+since, "TO UNDO: 2")
	s.wantField("/api/v1/namespaces/shop/configmaps/a", "data mode", "good")
	s.wantField("/api/v1/namespaces/default/configmaps/rates", "data mode", "worse")
}

func (s apiFixture) undoKeepsWhatWasEditedMeanwhile() {
	s.kubectl("create cm new -n shop --from-literal=a=1")
	code, out := s.approveAfter(s.newestChange("cm/new"), func() { s.kubectl(`patch cm new -n shop -p {"data":{"theirs":"added"}}`) })
	if s.wantField("/api/v1/namespaces/shop/configmaps/new", "data theirs", "added"); code == exit.OK {
		s.Errorf("got exit code 0:\n%s", out)
	}
	id := s.newestChange("cm/new")
	s.kubectl("delete cm new -n shop")
	s.wantOutput(exit.Findings, "undo --yes "+id, "it has since been deleted")
}

func (s apiFixture) undoesADefinitionAndItsResource() {
	const path = "/apis/example.com/v1/namespaces/shop/dbs/orders"
	release := func(field string) {
		s.apply(strings.Replace(crdOf("Db"), "x-kubernetes-preserve-unknown-fields: true", "properties: {spec: {type: object, properties: {"+field+": {type: string}}}}", 1))
		s.eventually(func() error {
			return s.tryKubectl("---\n{apiVersion: example.com/v1, kind: Db, metadata: {name: orders, namespace: shop}, spec: {"+field+": daily}}", "apply", "-f", "-")
		})
	}
	release("backup")
	release("schedule")
	s.wantOutput(exit.OK, "undo --yes "+s.newestChange("crd/dbs.example.com")+" "+s.newestChange("dbs/orders"), "!webhook")
	s.wantField(path, "spec backup", "daily")
}

func (s apiFixture) undoesAPolicyAndWhatItBlocks() {
	if s.tryKubectl("", "get", "validatingadmissionpolicies") != nil {
		return // before Kubernetes 1.30
	}
	s.kubectl("label cm settings -n shop blocked=yes")
	label := s.newestChange("cm/settings")
	s.apply(`---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicy, metadata: {name: frozen}, spec: {validations: [{expression: "false"}],
  matchConstraints: {resourceRules: [{apiGroups: [""], apiVersions: [v1], operations: [UPDATE], resources: [configmaps], resourceNames: [settings]}]}}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: ValidatingAdmissionPolicyBinding, metadata: {name: frozen}, spec: {policyName: frozen, validationActions: [Deny]}}`)
	wait.For(s.TB, "the policy", func() bool {
		return s.tryKubectl("", "label", "cm", "settings", "-n", "shop", "tried=yes", "--dry-run=server") != nil
	})
	s.wantOutput(exit.OK, "undo --yes "+label+" "+s.newestChange("validatingadmissionpolicybindings/frozen"))
	s.wantField(shopSettings, "metadata labels blocked", absent)
}

func (s apiFixture) undoReportsPodsThatDoNotRun() {
	s.kubectl("set image deploy/web -n shop web=web:broken")
	s.kubectl("set image deploy/web -n shop web=web:1.5")
	s.wantOutput(exit.Verdict, "undo --yes --wait 2s "+s.newestChange("deploy/web"), "Deployment shop/web: 0/1 ready", "!Done and verified")
}
