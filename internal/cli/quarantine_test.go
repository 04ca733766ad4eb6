package cli

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/quarantine/survey"
	"github.com/salvor-project/salvor/test/wait"
)

const (
	inShop     = "/api/v1/namespaces/shop/"
	pvs        = "/api/v1/persistentvolumes/"
	twoHooks   = "/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations/two"
	shopWeb    = "/apis/apps/v1/namespaces/shop/deployments/web"
	shopJobs   = "/apis/batch/v1/namespaces/shop/jobs"
	reclaiming = "spec persistentVolumeReclaimPolicy"
)

// restoredInQuarantine restores a snapshot of testdata/traps.yaml as a recovery would, and starts
// an API server on it.
func restoredInQuarantine(t *testing.T, flags ...string) (apiFixture, quarantine.Proposal) {
	before := newAPIFixtureOn(t, filepath.Join(t.TempDir(), "etcd"), flags...)
	traps, err := os.ReadFile("testdata/traps.yaml")
	check(t, err)
	before.post(strings.ReplaceAll(string(traps), "1.36.0", before.server.Version.Release()))
	running := []cluster.RunningPod{{UID: "alive"}, {UID: before.field(inShop+"pods/running", "metadata uid")},
		{Namespace: "shop", Name: "db", UID: "newer", Images: []string{"db:16"}, Volumes: []string{"data"}}}
	return restoredFor(t, before, quarantine.Present{Case: "night", Now: time.Now().Add(-2 * time.Hour), Running: map[string][]cluster.RunningPod{"n1": running, "new": nil}}, flags...)
}

// restoredFor restores a snapshot of before with the edits for present, and starts an API server on it.
func restoredFor(t *testing.T, before apiFixture, present quarantine.Present, flags ...string) (apiFixture, quarantine.Proposal) {
	c, err := etcd.Dial(t.Context(), []string{before.etcd}, cluster.TLS{})
	check(t, err)
	defer c.Close()
	_, err = c.SaveSnapshot(t.Context(), before.at("old.db"), nil)
	check(t, err)
	p, err := survey.Run(t.Context(), survey.Question{DB: before.at("old.db"), Present: present}, true)
	check(t, err)
	b := datadir.Build{Image: before.at("old.db"), Dir: before.at("built"), Name: "default", InitialCluster: "default=http://127.0.0.1:1", Token: "new", BumpRevision: 1000, MarkCompacted: true}
	for _, e := range p.Edits {
		b.Edits = append(b.Edits, datadir.Edit{Key: p.Prefix.Stored(e.Object.Key()), Value: api.StoredEdit(e).Apply})
	}
	built, err := datadir.BuildMember(t.Context(), b, nil)
	check(t, err)
	if head, err := datadir.ReadMetadata(t.Context(), b.Dir+"/member/snap/db"); head.Revision != built.Revision+int64(len(p.Edits)) {
		t.Errorf("%d edits on revision %d end at %d, %v", len(p.Edits), built.Revision, head.Revision, err)
	}
	return newAPIFixtureOn(t, b.Dir, flags...), p
}

// dryRunAs sends a dry-run request as a service account, and returns "done", "held" or "forbidden".
func (s apiFixture) dryRunAs(account, method, path, body string) string {
	s.Helper()
	namespace, name, _ := strings.Cut(account, "/")
	at := "/api/v1/namespaces/" + namespace + "/serviceaccounts"
	_, _ = s.api.Do(s.Context(), http.MethodPost, at, fields{"metadata": fields{"name": name}}, nil) // it may exist already
	var token fields
	_, err := s.api.Do(s.Context(), http.MethodPost, at+"/"+name+"/token", fields{}, &token)
	check(s.TB, err)
	c := s.api.WithToken(edit.Text(token, "status", "token"))
	defer c.Close()
	switch _, err = c.Do(s.Context(), method, path+"?dryRun=All", json.RawMessage(cmp.Or(body, `{"dryRun":["All"]}`)), nil); {
	case err == nil:
		return "done"
	case strings.Contains(err.Error(), "held by Salvor since case night"):
		return "held"
	case client.HasStatus(err, http.StatusForbidden):
		return "forbidden"
	}
	return err.Error()
}

func TestIntegrationQuarantine(t *testing.T) {
	t.Parallel()
	s, p := restoredInQuarantine(t)
	if s.server.Version.Minor() < 30 {
		s.holdsWithoutPolicies(p)
		return
	}
	if got := fmt.Sprint(p.Holds, p.Excused, p.Warnings); !strings.HasPrefix(got, "true [shop/csi shop/dns shop/operator] [The newer pod ") || !strings.Contains(got, "has written to PVC shop/data") || !strings.Contains(got, "Node new") || len(p.Warnings) != 2 {
		t.Error(got)
	}
	const attachments, attach = "/apis/storage.k8s.io/v1/volumeattachments", `{"metadata":{"name":"x"},"spec":{"attacher":"x","nodeName":"n1","source":{"persistentVolumeName":`
	for _, x := range [][5]string{
		{"held", "shop/operator", "DELETE", inShop + "configmaps/old"},
		{"held", "shop/operator", "POST", inShop + "configmaps", `{"metadata":{"generateName":"x"}}`},
		{"held", "shop/operator", "POST", inShop + "pods/db/eviction", `{"apiVersion":"policy/v1","kind":"Eviction","metadata":{"name":"db"}}`},
		{"done", "shop/operator", "PATCH", shopWeb + "/status", `{"status":{"replicas":1}}`},
		{"done", "shop/operator", "POST", "/apis/coordination.k8s.io/v1/namespaces/shop/leases", `{"metadata":{"name":"x"}}`},
		{"held", "shop/argocd-manager", "DELETE", inShop + "configmaps"},
		{"forbidden", "shop/external-dns", "GET", inShop + "services"},
		{"held", "shop/csi", "DELETE", pvs + "lost"},
		{"held", "shop/csi", "PATCH", pvs + "lost", `{"spec":{"persistentVolumeReclaimPolicy":"Delete"}}`},
		{"done", "shop/csi", "POST", inShop + "configmaps", `{"metadata":{"name":"x"}}`},
		{"held", "kube-system/attachdetach-controller", "POST", attachments, attach + `"data"}}}`},
		{"done", "kube-system/attachdetach-controller", "POST", attachments, attach + `"new"}}}`},
		{"done", "shop/patroni", "PATCH", inShop + "configmaps/old", `{"data":{"leader":"me"}}`},
		{"done", "shop/pipeline", "DELETE", inShop + "configmaps/old"},
		{"done", "kube-system/calico-node", "DELETE", inShop + "configmaps/old"},
		{"forbidden", "kube-system/generic-garbage-collector", "DELETE", inShop + "configmaps/orphan"},
		{"held", "kube-system/node-controller", "DELETE", inShop + "pods/unasked"},
		{"done", "kube-system/node-controller", "PATCH", "/api/v1/nodes/n1", `{"spec":{"taints":null}}`},
		{"held", "kube-system/persistent-volume-binder", "DELETE", pvs + "lost"},
	} {
		if got := s.dryRunAs(x[1], x[2], x[3], x[4]); got != x[0] {
			t.Errorf("%v: %s", x, got)
		}
	}
	for name, node := range map[string]string{"db": absent, "payroll": absent, "running": "n1", "unasked": "gone", "operator": "n1"} {
		s.wantField(inShop+"pods/"+name, "spec nodeName", node)
	}
	s.wantField(inShop+"pods/db", "spec nodeSelector kubernetes.io/hostname", "host1")
	s.wantField(pvs+"data", reclaiming, "Delete")
	s.wantField("/api/v1/nodes/gone", "spec unschedulable", "true")
	s.wantField("/api/v1/nodes/n1", "spec unschedulable", absent)
	s.wantField(twoHooks, "webhooks name=stale.example.com failurePolicy", "Ignore")
	s.wantField(twoHooks, "webhooks name=alive.example.com failurePolicy", "Fail")
	s.wantField("/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/kube-scheduler", "kind", absent)
	s.wantOutput(exit.OK, "quarantine show", "CronJob shop/due is due", "!shop/later", "scale Deployment/web from 0 to 3", "configmaps/shop/orphan would be deleted", "!configmaps/shop/old",
		"accounts: kube-system/calico-node,", "shop/patroni, shop/pipeline Next: salvor workloads quarantine lift storage", "1 pod would be evicted from gone")
	if long, err := s.api.LongQuarantine(t.Context()); len(long) != 7 {
		t.Errorf("LongQuarantine after two hours = %v, %v, want 7 items", long, err)
	}
	s.wantOutput(exit.Findings, "status --budget 2m", "still suspended: autoscaling")
	s.sharedControllersAreHeld()
	s.liftsOneByOne()
}

func TestIntegrationQuarantineUnderAnotherEtcdPrefix(t *testing.T) {
	t.Parallel()
	s, _ := restoredInQuarantine(t, "--etcd-prefix=/prod")
	collects := func(want string) {
		wait.For(t, "the garbage collector is "+want, func() bool {
			return s.dryRunAs("kube-system/generic-garbage-collector", "DELETE", inShop+"configmaps/orphan", "") == want
		})
	}
	s.wantField(pvs+"lost", reclaiming, "Retain")
	collects("forbidden")
	s.wantOutput(exit.OK, "quarantine lift --yes all")
	collects("done")
}

func TestIntegrationRestoreIsRefusedIfEncryptionPreventsTheQuarantine(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	db, err := clientv3.New(clientv3.Config{Endpoints: []string{s.etcd}})
	check(t, err)
	defer db.Close()
	const key = "/registry/jobs/shop/payroll"
	_, err = db.Put(t.Context(), key, "k8s:enc:kms:v2:plugin:ciphertext")
	check(t, err)
	c, err := etcd.Dial(t.Context(), []string{s.etcd}, cluster.TLS{})
	check(t, err)
	defer c.Close()
	_, err = c.SaveSnapshot(t.Context(), s.at("old.db"), nil)
	check(t, err)
	_, err = db.Delete(t.Context(), key)
	check(t, err)
	s.wantOutput(exit.Findings, "restore "+s.at("old.db"), "cannot edit encrypted objects (jobs)", "--no-quarantine")
	s.wantOutput(exit.Stopped, "restore --no-quarantine "+s.at("old.db"), "PLAN")
}

func (s apiFixture) sharedControllersAreHeld() {
	s.server.Controllers(s.TB, "garbagecollector,cronjob,job,horizontalpodautoscaling,deployment,replicaset")
	s.post(`- ` + shopJobs + `: {metadata: {name: new}, spec: {template: {spec: {restartPolicy: Never, containers: [{name: c, image: i}]}}}}
- ` + inShop + `configmaps: {metadata: {name: new-orphan, ownerReferences: [{apiVersion: v1, kind: Secret, name: gone, uid: gone}]}}`)
	s.waitForField(shopJobs+"/new", "status active", "1")
	s.waitForField(shopWeb, "status replicas", "1")
	s.waitForField(inShop+"configmaps/new-orphan", "kind", absent)
	for _, kind := range []string{"CronJob", "Job", "HorizontalPodAutoscaler"} {
		s.waitForField(inShop+"events?fieldSelector=involvedObject.kind="+kind, "items", "held by Salvor")
	}
	s.wantField(inShop+"configmaps/orphan", "kind", "ConfigMap")
	s.wantField(shopWeb, "spec replicas", "1")
}

func (s apiFixture) liftsOneByOne() {
	s.wantOutput(exit.Usage, "quarantine lift everything", "neither a wave")
	s.wantOutput(exit.Stopped, "quarantine lift all", "!Nothing is lost")
	s.wantOutput(exit.OK, "quarantine lift --yes persistentvolumes/unwanted", "will be DELETED")
	s.wantField(pvs+"unwanted", reclaiming, "Delete")
	operators := func(want string) {
		s.Helper()
		s.eventually(func() error {
			if got := s.dryRunAs("shop/operator", "DELETE", inShop+"configmaps/old", "") + " " + s.dryRunAs("shop/external-dns", "GET", inShop+"services", ""); got != want {
				return errors.New(got)
			}
			return nil
		})
	}
	const programs = "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/programs"
	binding, _, err := s.api.Object(s.Context(), programs)
	check(s.TB, err)
	s.send(http.MethodPatch, programs, fields{"subjects": append(edit.List(binding, "subjects"), fields{"kind": "User", "name": "meanwhile"})})
	defer s.wantField(programs, "subjects name=meanwhile kind", "User")
	lifted := s.wantOutput(exit.OK, "quarantine lift --yes operators storage")
	operators("done done")
	s.wantField(pvs+"lost", reclaiming, "Retain")
	s.wantField(inShop+"pods/db", "spec schedulingGates", absent)
	s.wantField(inShop+"pods/payroll", "spec schedulingGates", "[map[name:salvor-quarantine]]")
	s.wantOutput(exit.OK, "rollback --yes "+lifted)
	operators("held forbidden")
	s.wantOutput(exit.OK, "quarantine lift --yes all", "mutatingwebhookconfigurations/dead stays bypassed")
	s.wantOutput(exit.Findings, "status --budget 2m", "✗ Quarantine still suspended: webhooks")
	s.waitForField(shopWeb, "spec replicas", "3")
	s.wantField(twoHooks, "webhooks name=stale.example.com timeoutSeconds", "10")
	s.wantField(twoHooks, "metadata annotations", absent)
	s.wantField("/api/v1/nodes/gone", "spec unschedulable", absent)
	s.wantField("/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/system:controller:namespace-controller", "subjects kind=ServiceAccount name", "namespace-controller")
	s.wantOutput(exit.Findings, "quarantine lift --yes webhooks", "shop/dead has no ready pod")
	s.wantOutput(exit.OK, "quarantine lift --yes mutatingwebhookconfigurations/dead")
	s.wantOutput(exit.OK, "quarantine --lang zh", "没有被隔离的内容")
	s.wantOutput(exit.OK, "quarantine lift --yes all", "nothing to do")
}

// holdsWithoutPolicies checks the quarantine of a Kubernetes without admission policies and scheduling gates.
func (s apiFixture) holdsWithoutPolicies(p quarantine.Proposal) {
	for _, want := range []string{"Admission policies cannot be added", "evictions from failed nodes are NOT suspended", "Pod shop/payroll WILL start again"} {
		if got := fmt.Sprint(p.Warnings); p.Incomplete || !strings.Contains(got, want) {
			s.Errorf("got incomplete %t and warnings %s, want %q", p.Incomplete, got, want)
		}
	}
	expect := func(want string) {
		for _, account := range []string{"shop/operator", "shop/argocd-manager", "kube-system/generic-garbage-collector", "kube-system/cronjob-controller"} {
			wait.For(s.TB, account+" is "+want, func() bool { return s.dryRunAs(account, "DELETE", shopJobs+"/old", "") == want })
		}
	}
	expect("forbidden")
	s.wantField(pvs+"lost", reclaiming, "Retain")
	s.wantOutput(exit.OK, "quarantine show", "CronJob shop/due is due", "scale Deployment/web from 0 to 3", "!shop/external-dns")
	s.wantOutput(exit.OK, "quarantine lift --yes all", "mutatingwebhookconfigurations/dead stays bypassed")
	expect("done")
}
