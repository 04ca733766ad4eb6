package local

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"go.etcd.io/etcd/api/v3/mvccpb"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/inventory/ingest"
	"github.com/salvor-project/salvor/test/captured"
	"github.com/salvor-project/salvor/test/etcds"
)

// clusterFacts returns the facts of the host and its etcd, of the snapshots in place if it is not empty,
// and of any additional hosts.
func (c *controlPlane) clusterFacts(place string, beside ...fakeHost) cluster.Facts {
	ctx := context.Background()
	m := cluster.Member{Name: "default", Host: c.host, DataDir: filepath.Join(c.root, "var/lib/etcd"), ClientURLs: []string{"http://127.0.0.1:" + strconv.Itoa(c.etcdPort)},
		PeerURLs: []string{c.peer}, Run: cluster.Supervisor{Process: &cluster.Process{Command: []string{"etcd"}}}}
	cfg := cluster.Config{Hosts: c.cfg.Hosts, Members: []cluster.Member{m}, Kubernetes: c.cfg.Kubernetes}
	if place != "" {
		cfg.Snapshots = []cluster.SnapshotPlace{{Host: c.host, Path: place}}
	}
	h := c.asConfigured(cfg).facts()
	for i := range h.Node.Places {
		h.Node.Places[i].Path = filepath.Join(c.root, h.Node.Places[i].Path)
	}
	h.Members = []cluster.MemberFacts{c.observeMember(ctx, m, cluster.TLS{}, &memberState{known: make(chan struct{})})}
	here := c.localHost
	here.cfg.Members, here.cfg.Snapshots = cfg.Members, cfg.Snapshots
	h.Snapshots = here.snapshots().Find(ctx, func() bool { return false }).Snapshots
	f := cluster.Facts{At: time.Now(), Hosts: []cluster.HostFacts{h}, Config: cfg}
	for _, b := range beside {
		f.Config.Hosts = append(f.Config.Hosts, cluster.Host{Name: b.host, Via: cluster.ViaSSH})
		f.Hosts = append(f.Hosts, b.facts())
	}
	return f
}

// asConfigured returns the host with cfg's members and snapshot locations, converted to host paths.
func (c *controlPlane) asConfigured(cfg cluster.Config) fakeHost {
	m := c.fakeHost
	m.cfg.Members, m.cfg.Snapshots = slices.Clone(cfg.Members), slices.Clone(cfg.Snapshots)
	for i := range m.cfg.Members {
		m.cfg.Members[i].DataDir = c.hostPath(m.cfg.Members[i].DataDir)
	}
	for i := range m.cfg.Snapshots {
		m.cfg.Snapshots[i].Path = c.hostPath(m.cfg.Snapshots[i].Path)
	}
	return m
}

// capture records the current state as a fixture, and checks its root cause. An empty code means that
// nothing should be wrong.
func (c *controlPlane) capture(code, cause rules.Code) {
	c.t.Helper()
	c.captureAs(captured.Fixture{Code: code, Cause: cause, Facts: c.clusterFacts("")})
}

func (c *controlPlane) captureAs(x captured.Fixture) {
	c.t.Helper()
	d := diagnose.Diagnose(x.Facts)
	if x.Code != "" {
		for _, code := range append([]rules.Code{x.Code}, x.Also...) {
			if !hasFinding(d, code) {
				c.t.Errorf("missing finding %s, got: %v", code, codesOf(d))
			}
		}
	}
	if x.Code != "" && (d.Cause == nil || d.Cause.Code != x.Cause) || x.Code == "" && d.Cause != nil {
		c.t.Errorf("the root cause of %q is %+v, want %q: %v", x.Code, d.Cause, x.Cause, codesOf(d))
	}
	if x.Code == "" {
		return // without a kubelet and a runtime, this is not a useful fixture of a healthy host
	}
	host, err := os.Hostname()
	if err != nil {
		c.t.Fatal(err)
	}
	names := map[string]string{c.root: "", "(of " + host + ")": "(of machine)", filepath.Dir(c.program): "/usr/local/bin", filepath.Dir(etcds.Path(c.t, etcds.V3_7)): "/usr/local/bin"}
	for _, m := range c.otherHosts {
		names[m.root] = ""
	}
	captured.Keep(c.t, x, captured.Options{Variant: "apiserver", Names: names})
}

func hasFinding(d diagnose.Diagnosis, code rules.Code) bool {
	return slices.ContainsFunc(d.Findings, func(f rules.Finding) bool { return f.Code == code && len(f.Evidence) > 0 })
}

// codesOf summarizes the findings of a diagnosis.
func codesOf(d diagnose.Diagnosis) []string {
	var out []string
	for _, f := range d.Findings {
		out = append(out, fmt.Sprintf("%s of %s %v", f.Code, f.Subject, f.CausedBy))
	}
	return out
}

// TestIntegrationRealHazards creates objects through a real API server that cause harm after a restore,
// takes a snapshot, and then destroys everything else.
func TestIntegrationRealHazards(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes half a minute")
	}
	c := newControlPlane(t)
	c.serve("--encryption-provider-config=/etc/kubernetes/enc/encryption.yaml", "--endpoint-reconciler-type=lease")
	c.waitForAPI("an API server that is ready", isReady)
	for _, o := range harmfulObjects(newCA(t).Certificate()) {
		if err := c.post(o.path, o.body); err != nil {
			t.Fatalf("%s: %v", o.path, err)
		}
	}
	if err := c.ask(http.MethodDelete, "/api/v1/namespaces/default/configmaps/held", ""); err != nil {
		t.Fatal(err)
	}
	// The administrator has kubeadm's group, but the data contains no binding for it.
	if err := c.ask(http.MethodDelete, "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings/cluster-admin", ""); err != nil {
		t.Fatal(err)
	}
	c.administrator("kubeadm:cluster-admins")
	place := c.snapshot("first.db")
	// Recreate kube-system, so that its UID belongs to a different cluster.
	c.ctl("del", "/registry/namespaces/kube-system")
	if err := c.post("/api/v1/namespaces", `{"kind":"Namespace","apiVersion":"v1","metadata":{"name":"kube-system"}}`); err != nil {
		t.Fatal(err)
	}
	c.snapshot("second.db")
	c.destroy()
	// Use a different key with the same name.
	c.write("/etc/kubernetes/enc/encryption.yaml", []byte(otherEncryption))
	want := []rules.Code{rules.HazardEncryption, rules.HazardCA, rules.HazardLeases, rules.HazardVolumes,
		rules.HazardJobs, rules.HazardDeleting, rules.HazardEssentials, rules.HazardAdmin, rules.HazardOtherCluster, rules.BackupSameDisk, rules.BackupIncomplete}
	f := c.clusterFacts(place)
	got := map[rules.Code]bool{}
	d := diagnose.Diagnose(f)
	for _, x := range d.Findings {
		got[x.Code] = true
	}
	for _, code := range append(want, rules.HazardWebhook) {
		if !got[code] {
			t.Errorf("missing finding %s; snapshots: %+v", code, f.Hosts[0].Snapshots)
		}
	}
	if d.Scenario != diagnose.AllLost || d.Level.Data != diagnose.D2 {
		t.Errorf("%s %s", d.Scenario, d.Level)
	}
	c.captureAs(captured.Fixture{Code: rules.HazardWebhook, Cause: rules.DataDirLost, Also: want, Facts: f})
	c.checkCachedFacts(f.Hosts[0].Snapshots[0])
}

// checkCachedFacts checks that a received snapshot yields the same facts, and that its cached hazards are
// dropped once the host has a different encryption key.
func (c *controlPlane) checkCachedFacts(want cluster.SnapshotFacts) {
	if err := c.snapshots().CheckReceived(context.Background(), want.Path); err != nil {
		c.t.Fatal(err)
	}
	got, ok := c.snapshots().Cached(want.Path)
	if diff := cmp.Diff(want, got); !ok || diff != "" {
		c.t.Errorf("cached = %v, facts (-want +got): %s", ok, diff)
	}
	c.checkKeptInventory(want.Path)
	c.write("/etc/kubernetes/enc/encryption.yaml", []byte(strings.Replace(otherEncryption, "YmJi", "Y2Nj", 1)))
	if got, ok := c.snapshots().Cached(want.Path); !ok || got.Hazards.OK || got.SHA256 != want.SHA256 {
		c.t.Errorf("with another key: cached = %v, %+v", ok, got)
	}
}

// checkKeptInventory compares the inventory that the check of a snapshot has kept with one that is read from the file.
func (c *controlPlane) checkKeptInventory(path string) {
	want := inventory.New()
	err := datadir.Each(context.Background(), path, 0, func(kv *mvccpb.KeyValue) error {
		ingest.Add(want, string(kv.Key), kv.Value)
		return nil
	})
	if err != nil || len(want.All) == 0 {
		c.t.Fatalf("read %d objects: %v", len(want.All), err)
	}
	if got, ok := inventory.Kept(path); !ok || !reflect.DeepEqual(got, want) {
		c.t.Errorf("kept inventory = %+v, want %+v", got, want)
	}
}

// ctl runs etcdctl and returns its output.
func (c *controlPlane) ctl(args ...string) string {
	c.t.Helper()
	out, err := exec.Command(etcds.Program(c.t, etcds.V3_7, "etcdctl"), append([]string{"--endpoints=http://127.0.0.1:" + strconv.Itoa(c.etcdPort)}, args...)...).CombinedOutput()
	if err != nil {
		c.t.Fatalf("etcdctl %v: %v: %s", args, err, out)
	}
	return string(out)
}

// snapshot saves a snapshot of the running etcd in the host's backup directory.
func (c *controlPlane) snapshot(name string) (place string) {
	c.t.Helper()
	place = filepath.Join(c.root, "backups")
	if err := os.MkdirAll(place, 0o700); err != nil {
		c.t.Fatal(err)
	}
	c.ctl("snapshot", "save", filepath.Join(place, name))
	return place
}

// destroy kills all processes and deletes the data dir.
func (c *controlPlane) destroy() {
	c.t.Helper()
	c.kill("kube-apiserver")
	c.kill("etcd")
	if err := os.RemoveAll(filepath.Join(c.root, "var/lib/etcd")); err != nil {
		c.t.Fatal(err)
	}
}

// administrator writes an admin.conf for the given group.
func (c *controlPlane) administrator(group string) {
	c.t.Helper()
	p, err := c.ca.Issue(pki.Request{Use: pki.Client, CommonName: "kubernetes-admin", Organizations: []string{group}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(year)})
	if err != nil {
		c.t.Fatal(err)
	}
	c.kubeconfig("admin", "https://127.0.0.1:"+strconv.Itoa(c.port), p)
}

const otherEncryption = `kind: EncryptionConfiguration
apiVersion: apiserver.config.k8s.io/v1
resources:
- resources: [secrets]
  providers:
  - aescbc: {keys: [{name: key1, secret: YmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmJiYmI=}]}
`

// posted is an object and the path to post it to.
type posted struct{ path, body string }

// harmfulObjects returns objects that cause harm after a restore.
func harmfulObjects(otherCA []byte) []posted {
	ca, err := json.Marshal(string(otherCA))
	if err != nil {
		return nil
	}
	const pod = `"template":{"spec":{"restartPolicy":"Never","containers":[{"name":"c","image":"c"}]}}`
	return []posted{
		{"/api/v1/namespaces/kube-system/configmaps", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"kube-root-ca.crt"},"data":{"ca.crt":` + string(ca) + `}}`},
		{"/api/v1/namespaces/default/secrets", `{"apiVersion":"v1","kind":"Secret","metadata":{"name":"sealed"},"data":{"a":"Yg=="}}`},
		{"/api/v1/persistentvolumes", `{"apiVersion":"v1","kind":"PersistentVolume","metadata":{"name":"pv-1","annotations":{"pv.kubernetes.io/provisioned-by":"csi.lab.invalid"}},
			"spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],"persistentVolumeReclaimPolicy":"Delete",
			"claimRef":{"namespace":"default","name":"gone","uid":"0b7c7c0e-0000-4000-8000-000000000001"},"csi":{"driver":"csi.lab.invalid","volumeHandle":"v"}}}`},
		{"/apis/batch/v1/namespaces/default/cronjobs", `{"apiVersion":"batch/v1","kind":"CronJob","metadata":{"name":"bill"},"spec":{"schedule":"* * * * *","jobTemplate":{"spec":{` + pod + `}}}}`},
		{"/apis/batch/v1/namespaces/default/jobs", `{"apiVersion":"batch/v1","kind":"Job","metadata":{"name":"migrate"},"spec":{` + pod + `}}`},
		{"/api/v1/namespaces/default/configmaps", `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"held","finalizers":["lab.invalid/hold"]}}`},
		{"/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations", `{"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingWebhookConfiguration","metadata":{"name":"policy"},
			"webhooks":[{"name":"policy.lab.invalid","failurePolicy":"Fail","sideEffects":"None","admissionReviewVersions":["v1"],
			"clientConfig":{"service":{"namespace":"policy","name":"policy","path":"/"}},
			"rules":[{"apiGroups":[""],"apiVersions":["v1"],"operations":["CREATE"],"resources":["pods"]}]}]}`},
	}
}
