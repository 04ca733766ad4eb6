package e2e

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/state"
)

const snapshots = "/var/backups/etcd"

// pod returns the manifest of a pod in the namespace "traps".
func pod(name, spec, container string) string {
	return fmt.Sprintf("---\n{apiVersion: v1, kind: Pod, metadata: {name: %s, namespace: traps}, spec: {%s, terminationGracePeriodSeconds: 1, containers: [{name: c, image: %q, %s}]}}\n",
		name, spec, build.WebImage(), container)
}

func database() string {
	return pod("db", "nodeName: cp-2, tolerations: [{operator: Exists}], volumes: [{name: v, persistentVolumeClaim: {claimName: data}}]", "volumeMounts: [{name: v, mountPath: /data}]")
}

func volume(name, claim string) string {
	return fmt.Sprintf("---\n{apiVersion: v1, kind: PersistentVolume, metadata: {name: %s, labels: {trap: volume}}, spec: {capacity: {storage: 1Gi}, accessModes: [ReadWriteOnce], "+
		"persistentVolumeReclaimPolicy: Delete, hostPath: {path: /tmp/%[1]s}, claimRef: {namespace: traps, %s}}}\n", name, claim)
}

// setTraps stops the controllers and creates objects on which they would act destructively as
// soon as a backup of this state is restored.
func (b *bench) setTraps() {
	b.kubectl("create namespace traps")
	b.kubectl("-n traps wait serviceaccount/default --for=create --timeout=6m")
	for _, name := range []string{"operator", "gitops"} {
		b.kubectl("-n traps create serviceaccount " + name)
		b.kubectl("-n traps create rolebinding " + name + " --clusterrole=edit --serviceaccount=traps:" + name)
		b.kubectl("-n traps create configmap unknown-to-" + name)
		b.create(pod(name, "serviceAccountName: "+name, ""))
	}
	b.create(volume("data", "name: data") + "---\n{apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data, namespace: traps}, spec: {accessModes: [ReadWriteOnce], resources: {requests: {storage: 1Gi}}}}\n" +
		database() + pod("payroll", "nodeName: cp-2, tolerations: [{operator: Exists}], restartPolicy: Never", ""))
	b.kubectl("-n traps create deployment scaled --image " + build.WebImage())
	b.kubectl("-n traps wait pod --all --for=condition=Ready --timeout=6m")
	b.onControlPlanes("kill -STOP $(pidof kube-controller-manager)")
	b.kubectl("-n traps autoscale deployment scaled --min 2 --max 3")
	b.kubectl("delete node worker-1")
	all := pod("stranded", "nodeName: gone, tolerations: [{operator: Exists, effect: NoExecute, tolerationSeconds: 1}]", "") + `---
{apiVersion: batch/v1, kind: CronJob, metadata: {name: due, namespace: traps}, spec: {schedule: "* * * * *", concurrencyPolicy: Forbid,
  jobTemplate: {spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: "` + build.WebImage() + `"}]}}}}}}
---
{apiVersion: v1, kind: ConfigMap, metadata: {name: orphan, namespace: traps, ownerReferences: [{apiVersion: v1, kind: Secret, name: gone, uid: gone}]}}
---
{apiVersion: v1, kind: Node, metadata: {name: gone}, status: {conditions: [{type: Ready, status: "True"}], addresses: [{type: InternalIP, address: 10.77.0.99}],
  capacity: {cpu: 64, memory: 256Gi, pods: 100}}}
---
{apiVersion: admissionregistration.k8s.io/v1, kind: MutatingWebhookConfiguration, metadata: {name: dead}, webhooks: [{name: dead.example.com, sideEffects: None,
  admissionReviewVersions: [v1], clientConfig: {service: {namespace: traps, name: dead}}, rules: [{apiGroups: [""], apiVersions: [v1], operations: [CREATE], resources: [pods]}]}]}
`
	for i := range 10 {
		all += volume(fmt.Sprint("lost-", i), "name: lost, uid: lost")
	}
	b.create(all)
}

// retryRequest repeats a request in the background until it succeeds. It authenticates with the
// token, or as the operator if that is empty.
func (b *bench) retryRequest(token, method, path string, body any) {
	c, err := client.Open(state.Kubeconfig(), "")
	if b.must(err); token != "" {
		c = c.WithToken(strings.TrimSpace(token))
	}
	go func() {
		for err := context.Canceled; err != nil && b.Context().Err() == nil; time.Sleep(300 * time.Millisecond) {
			ctx, cancel := context.WithTimeout(b.Context(), 5*time.Second)
			_, err = c.Do(ctx, method, path, body, nil)
			cancel()
		}
	}()
}

// enableAuditLog makes the API servers log all changes from their next start.
func (b *bench) enableAuditLog() {
	b.onControlPlanes(`cd /etc/kubernetes && echo '{"apiVersion": "audit.k8s.io/v1", "kind": "Policy", "omitStages": ["RequestReceived"], "rules": [
{"level": "None", "resources": [{"group": "coordination.k8s.io"}]}, {"level": "Metadata", "verbs": ["create", "update", "patch", "delete", "deletecollection"]},
{"level": "Metadata", "verbs": ["get"], "resources": [{"group": "apps", "resources": ["deployments/scale"]}]}]}' >pki/audit.json &&
sed -i '/--audit-/d; s|^\( *- \)kube-apiserver$|&\n\1--audit-policy-file=/etc/kubernetes/pki/audit.json\n\1--audit-log-path=-|' manifests/kube-apiserver.yaml &&
rm -f /var/log/pods/kube-system_kube-apiserver*/*/*`)
}

// auditedChanges reads the audit logs. It returns the deletions in any namespace, the writes to the
// namespace "traps" and to PVs, and the users that had a request forbidden.
func (b *bench) auditedChanges() (done []string, refused map[string]bool) {
	refused = map[string]bool{}
	for _, m := range b.controlPlanes() {
		text, err := b.on(m, `grep -ho '{"kind":"Event".*' /var/log/pods/kube-system_kube-apiserver*/*/*.log`)
		b.must(err)
		for line := range strings.Lines(text) {
			var e struct {
				Verb           string
				User           struct{ Username string }
				ObjectRef      struct{ Resource, Subresource, Namespace, Name string }
				ResponseStatus struct{ Code int }
			}
			b.must(json.Unmarshal([]byte(line), &e))
			o, who := e.ObjectRef, e.User.Username[strings.LastIndex(e.User.Username, ":")+1:]
			switch mirror := o.Resource == "pods" && strings.HasSuffix(o.Name, "-"+who); {
			case e.ResponseStatus.Code >= 300:
				refused[who] = refused[who] || e.ResponseStatus.Code == http.StatusForbidden
			case e.Verb == "get": // logged because an autoscaler without its role never gets as far as a write
			case o.Subresource == "status", o.Subresource == "token", o.Resource == "events", strings.HasPrefix(o.Name, "salvor-"), mirror:
			case !b.hasFullQuarantine() && who == "node-controller" && o.Name == "stranded": // the plan warns of evictions
			case o.Resource == "ipaddresses": // of the canary's Service
			case strings.HasPrefix(e.User.Username, "system:node:") && (o.Resource == "resourceslices" || o.Resource == "csinodes"): // as at each start of a kubelet
			case strings.HasPrefix(e.Verb, "delete"), o.Namespace == "traps", o.Resource == "persistentvolumes":
				done = append(done, fmt.Sprint(who, " ", e.Verb, " ", o))
			}
		}
	}
	return done, refused
}

// awaitKubectl waits until kubectl's output contains want.
func (b *bench) awaitKubectl(line, want string) {
	b.Helper()
	b.until(line, func() error {
		if out, said, _ := b.try("lab", strings.Fields("kubectl "+line)...); !strings.Contains(out+said, want) {
			time.Sleep(time.Second)
			return fmt.Errorf("no %q in %s%s", want, out, said)
		}
		return nil
	})
}

// expect runs salvor, and checks its exit code and that its output contains each of want. Runs of
// white space in the output count as one space.
func (b *bench) expect(code int, line string, want ...string) {
	b.Helper()
	out, said, err := b.try("salvor", strings.Fields(line)...)
	if b.Logf("salvor %s\n%s%s", line, out, said); max(0, exitCode(err)) != code {
		b.Fatalf("%v, want exit code %d", err, code)
	}
	for _, w := range want {
		if !strings.Contains(strings.Join(strings.Fields(out+said), " "), w) {
			b.Errorf("salvor %s did not print %q", line, w)
		}
	}
}

// TestQuarantine restores a backup on which controllers would act destructively. None of them may
// act until its quarantine wave is lifted.
func TestQuarantine(t *testing.T) {
	b := cleanLab(t)
	b.setTraps()
	b.snapshot("cp-1", snapshots)
	b.kubectl("delete mutatingwebhookconfiguration dead")
	b.kubectl("-n traps delete pod db payroll")
	b.create(database())
	b.kubectl("-n traps wait pod db --for=condition=Ready --timeout=6m")
	operator, gitops := b.kubectl("-n traps create token operator"), b.kubectl("-n traps create token gitops")
	first := json.RawMessage(b.kubectl("create deployment first --dry-run=client -o json --image " + build.WebImage()))
	b.wipeDataDirs(b.controlPlanes()...)
	b.enableAuditLog()
	b.retryRequest(operator, http.MethodDelete, "/api/v1/namespaces/traps/configmaps/unknown-to-operator", nil)
	b.retryRequest(gitops, http.MethodDelete, "/api/v1/namespaces/traps/configmaps/unknown-to-gitops", nil)
	b.retryRequest("", http.MethodPost, deployment, first)
	b.init(snapshots)
	warnings := []string{"The newer pod db", "has written to PVC traps/data", "Node worker-1 is not in this data", "~ nodes/gone", "terminates running pods (1)"}
	suspended := []string{"operator", "gitops", "cronjob-controller", "horizontal-pod-autoscaler"}
	effects := []string{"CronJob traps/due is due", "configmaps/traps/orphan would be deleted", "Volume lost-9"}
	if b.hasFullQuarantine() {
		suspended, effects = append(suspended, "node-controller"), append(effects, "Pod traps/payroll would start")
	} else {
		warnings = append(warnings, "evictions from failed nodes are NOT suspended", "Pod traps/db WILL start again", "Pod traps/payroll WILL start again")
	}
	b.expect(20, "recover --accept-loss unknown --keep-pods", warnings...)
	b.recover()
	b.awaitKubectl("get deployment first", "1/1")
	if out, err := b.on("cp-2", "grep -l /tmp/data /var/lib/salvor/cases/*/ended-pods.json"); err != nil {
		t.Errorf("the terminated pod is not recorded: %v %s", err, out)
	}
	b.until("all controllers to be refused", func() error {
		done, refused := b.auditedChanges()
		if len(done) > 0 {
			t.Fatalf("changes were made before any wave was lifted:\n%s", strings.Join(done, "\n"))
		}
		for _, who := range suspended {
			if !refused[who] {
				time.Sleep(3 * time.Second)
				return fmt.Errorf("%s has not been refused", who)
			}
		}
		return nil
	})
	b.expect(0, "quarantine show", effects...)
	b.liftWaves()
}

// hasFullQuarantine reports whether the lab's Kubernetes has admission policies and scheduling gates.
func (b *bench) hasFullQuarantine() bool { return kube.Minor("v"+b.lab.Kubernetes) >= 30 }

func (b *bench) liftWaves() {
	type effect struct{ wave, get, before, after string }
	storage := effect{"storage", "pod db", "SchedulingGated", "Running"}
	if !b.hasFullQuarantine() {
		storage = effect{"storage", "pv lost-0", "Pending", "Released"}
	}
	for _, w := range []effect{
		storage,
		{"operators", "configmap unknown-to-operator", "AGE", "NotFound"},
		{"autoscaling", "deployment scaled", "1/1", "2/2"},
		{"jobs", "jobs", "No resources", "due-"},
		{"gitops", "configmap unknown-to-gitops", "AGE", "NotFound"},
		{"cleanup", "configmap orphan", "AGE", "NotFound"},
	} {
		b.awaitKubectl("-n traps get "+w.get, w.before)
		b.expect(0, "quarantine lift --yes "+w.wave)
		b.awaitKubectl("-n traps get "+w.get, w.after)
	}
	b.expect(3, "quarantine lift --yes all", "traps/dead has no ready pod")
	b.kubectl("delete mutatingwebhookconfiguration/dead node/gone")
	b.expect(0, "quarantine", "Nothing is suspended")
	if out := b.kubectl("get pv"); strings.Count(out, "Retain") != 10 {
		b.Errorf("want ten PVs with the Retain policy, got:\n%s", out)
	}
}

// TestSecondDay restores an old backup after all machines have lost their network link and their
// pod bridge, and one kube-proxy has frozen. The cluster must work without rebooting a node.
func TestSecondDay(t *testing.T) {
	b := cleanLab(t)
	b.workload()
	b.snapshot("cp-1", snapshots)
	b.wipeDataDirs(b.controlPlanes()...)
	for _, m := range b.lab.Machines {
		_, err := b.on(m.Name, `set -- $(ip route show default); ip link set $5 down; ip link del cni0
sleep 1; ip link set $5 up && ip route replace "$@" && /etc/lab-routes`)
		b.must(err)
	}
	_, err := b.on("worker-1", "kill -STOP $(pidof kube-proxy)")
	b.must(err)
	b.init(snapshots)
	b.recover()
	out := strings.Join(strings.Fields(b.run("salvor", "verify", b.caseDir())), " ")
	if t.Log(out); strings.Count(out, "kube-system/kube-proxy-") != 1 || !strings.Contains(out, "default/web-") || !strings.Contains(out, "→ DNS works") {
		t.Error("want one kube-proxy and the pods without a network restarted, and working DNS")
	}
	b.awaitKubectl("-n kube-system get all,endpointslices,networkpolicies -l salvor-canary", "No resources")
	b.expect(0, "quarantine lift all --yes")
	b.expect(0, "verify --canary --yes", "Restarted: –")
}
