package cli

import (
	"archive/tar"
	"compress/gzip"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

// apiFixture is a real API server and etcd, with a salvor.yaml for them.
type apiFixture struct {
	etcdFixture
	api    *client.Client
	etcd   string // its client URL
	server apiserver.Server
}

func newAPIFixture(t testing.TB) apiFixture {
	return newAPIFixtureOn(t, filepath.Join(t.TempDir(), "etcd"))
}

func newAPIFixtureOn(t testing.TB, data string, flags ...string) apiFixture {
	t.Helper()
	return newFilledAPIFixture(t, data, func(apiFixture) {}, flags...)
}

// newFilledAPIFixture calls fill to create objects. On an upgraded cluster, that is before the upgrade.
func newFilledAPIFixture(t testing.TB, data string, fill func(apiFixture), flags ...string) apiFixture {
	t.Helper()
	dir := t.TempDir()
	keys := filepath.Join(dir, "encryption.yaml") // Secrets are encrypted, so Salvor needs the host's keys
	check(t, os.WriteFile(keys, []byte(`kind: EncryptionConfiguration
apiVersion: apiserver.config.k8s.io/v1
resources: [{resources: [secrets, vaults.example.com], providers: [{aescbc: {keys: [{name: key1, secret: MDEyMzQ1Njc4OWFiY2RlZjAxMjM0NTY3ODlhYmNkZWY=}]}}, {identity: {}}]}]
`), 0o600))
	on := func(s apiserver.Server) apiFixture {
		return apiFixture{etcdFixture{TB: t, dir: dir}, s.Client(t), s.Etcd, s}
	}
	s := apiserver.Selected(t).Start(t, data, func(s apiserver.Server) { fill(on(s)) }, append(flags, "--encryption-provider-config="+keys)...)
	r := on(s)
	check(t, os.WriteFile(r.at("salvor.yaml"), fmt.Appendf(nil, `cluster: test
hosts: [{name: here, via: local, stateDir: %[1]s}]
members:
- {name: default, host: here, dataDir: %[2]s, clientURLs: [%[3]q], peerURLs: ["http://127.0.0.1:1"], run: {process: {command: [/usr/bin/etcd]}}}
kubernetes:
  nodes:
  - {host: here, kubeconfig: %[4]s, api: %[5]q, apiServer: {staticPod: /m/a.yaml}, controllerManager: {staticPod: /m/c.yaml}, scheduler: {staticPod: /m/s.yaml}}
vault: {plain: true, signingKey: %[7]s/sign, targets: [{name: disk, dir: %[7]s}]}
backup: {files: [%[6]s]}
`, r.at("state"), s.Data, s.Etcd, s.Kubeconfig, s.URL, keys, t.TempDir()), 0o600))
	return r
}

type fields = map[string]any

// create posts objects, each given as "PATH JSON", and returns them as created. "{uid KIND NAME}"
// is replaced by the UID of an earlier object.
func (s apiFixture) create(texts ...string) map[worklist.Ref]fields {
	s.Helper()
	out, uids := map[worklist.Ref]fields{}, []string{}
	for _, text := range texts {
		path, text, _ := strings.Cut(text, " ")
		text = strings.NewReplacer(uids...).Replace(text)
		var body fields
		if err := json.Unmarshal([]byte(text), &body); err != nil {
			s.Fatalf("%v: %s", err, text)
		}
		made, _, err := s.api.Create(s.Context(), path, body, client.WriteOptions{Manager: "people"})
		check(s.TB, err)
		r := refOf(path, made)
		uid, _ := recreate.Identity(made)
		uids = append(uids, "{uid "+r.Kind+" "+r.Name+"}", uid)
		out[r] = made
	}
	return out
}

func refOf(path string, o fields) worklist.Ref {
	m := o["metadata"].(fields)
	r := worklist.Ref{Kind: o["kind"].(string), Name: m["name"].(string), Resource: filepath.Base(path)}
	r.Namespace, _ = m["namespace"].(string)
	group, version, grouped := strings.Cut(o["apiVersion"].(string), "/")
	if r.Group, r.Version = group, version; !grouped {
		r.Group, r.Version = "", group
	}
	return r
}

// remove deletes an object, and clears its finalizers as the controller manager would.
func (s apiFixture) remove(r worklist.Ref) {
	s.Helper()
	current, there := s.get(r)
	if !there {
		return
	}
	uid, version := recreate.Identity(current)
	check(s.TB, s.api.Delete(s.Context(), r.Path(), uid, version))
	if _, there = s.get(r); there && r.Kind != "Namespace" {
		_, err := s.api.Do(s.Context(), http.MethodPatch, r.Path(), fields{"metadata": fields{"finalizers": nil}}, nil)
		check(s.TB, err)
	} else if there {
		_, err := s.api.Do(s.Context(), http.MethodPut, r.Path()+"/finalize", fields{"apiVersion": "v1", "kind": "Namespace", "metadata": fields{"name": r.Name}, "spec": fields{"finalizers": []any{}}}, nil)
		check(s.TB, err)
	}
	if _, there = s.get(r); there {
		s.Fatalf("%s cannot be deleted", r)
	}
}

func (s apiFixture) get(r worklist.Ref) (fields, bool) {
	s.Helper()
	o, there, err := s.api.Object(s.Context(), r.Path())
	check(s.TB, err)
	return o, there
}

// createShop creates the namespace "shop" with objects of many kinds.
func (s apiFixture) createShop() map[worklist.Ref]fields {
	const core, apps, rbac = "/api/v1/namespaces/shop/", "/apis/apps/v1/namespaces/shop/", "/apis/rbac.authorization.k8s.io/v1/namespaces/shop/"
	pod := func(more string) string {
		return `"selector":{"matchLabels":{"a":"b"}},"template":{"metadata":{"labels":{"a":"b"}},"spec":{` + more + `"containers":[{"name":"c","image":"i"}]}}`
	}
	claim := func(name, volume string) string {
		return core + `persistentvolumeclaims {"apiVersion":"v1","kind":"PersistentVolumeClaim","metadata":{"name":"` + name + `"},"spec":{"accessModes":["ReadWriteOnce"],"storageClassName":"","volumeName":"` + volume + `","resources":{"requests":{"storage":"1Gi"}}}}`
	}
	set := func(name string) string {
		return apps + `statefulsets {"apiVersion":"apps/v1","kind":"StatefulSet","metadata":{"name":"` + name + `"},"spec":{"replicas":1,"serviceName":"x",` + pod("") +
			`,"volumeClaimTemplates":[{"metadata":{"name":"data"},"spec":{"accessModes":["ReadWriteOnce"],"resources":{"requests":{"storage":"1Gi"}}}}]}}`
	}
	return s.create(
		`/api/v1/namespaces {"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop","labels":{"team":"x"}}}`,
		core+`serviceaccounts {"apiVersion":"v1","kind":"ServiceAccount","metadata":{"name":"runner"}}`,
		core+`secrets {"apiVersion":"v1","kind":"Secret","metadata":{"name":"password"},"data":{"p":"aHVudGVyMg=="}}`,
		core+`configmaps {"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"settings"},"data":{"a":"b"}}`,
		core+`configmaps {"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"disliked","labels":{"disliked":"yes"}}}`,
		core+`services {"apiVersion":"v1","kind":"Service","metadata":{"name":"web"},"spec":{"clusterIP":"10.96.7.7","ports":[{"port":80}]}}`,
		apps+`deployments {"apiVersion":"apps/v1","kind":"Deployment","metadata":{"name":"web"},"spec":{"replicas":2,`+pod(`"serviceAccountName":"runner","volumes":[{"name":"s","secret":{"secretName":"password"}}],`)+`}}`,
		apps+`replicasets {"apiVersion":"apps/v1","kind":"ReplicaSet","metadata":{"name":"web-1","ownerReferences":[{"apiVersion":"apps/v1","kind":"Deployment","name":"web","uid":"{uid Deployment web}","controller":true}]},"spec":{`+pod("")+`}}`,
		claim("data-db-0", "kept"), claim("data-old-0", "gone"), set("db"), set("old"),
		rbac+`roles {"apiVersion":"rbac.authorization.k8s.io/v1","kind":"Role","metadata":{"name":"r"},"rules":[{"apiGroups":[""],"resources":["pods"],"verbs":["get"]}]}`,
		rbac+`rolebindings {"apiVersion":"rbac.authorization.k8s.io/v1","kind":"RoleBinding","metadata":{"name":"r"},"roleRef":{"apiGroup":"rbac.authorization.k8s.io","kind":"Role","name":"r"},"subjects":[{"kind":"ServiceAccount","name":"runner","namespace":"shop"}]}`,
		`/apis/example.com/v1/namespaces/shop/widgets {"apiVersion":"example.com/v1","kind":"Widget","metadata":{"name":"main","finalizers":["example.com/clean"]},"spec":{"size":3}}`,
		core+`secrets {"apiVersion":"v1","kind":"Secret","metadata":{"name":"widget","ownerReferences":[{"apiVersion":"example.com/v1","kind":"Widget","name":"main","uid":"{uid Widget main}","controller":true}]}}`,
	)
}

// createClusterObjects creates the CRD and the volume that outlive the namespace "shop".
func (s apiFixture) createClusterObjects() {
	s.create(
		`/apis/apiextensions.k8s.io/v1/customresourcedefinitions {"apiVersion":"apiextensions.k8s.io/v1","kind":"CustomResourceDefinition","metadata":{"name":"widgets.example.com"},"spec":{"group":"example.com","scope":"Namespaced",
			"names":{"plural":"widgets","singular":"widget","kind":"Widget","listKind":"WidgetList"},"versions":[{"name":"v1","served":true,"storage":true,"schema":{"openAPIV3Schema":{"type":"object","x-kubernetes-preserve-unknown-fields":true}}}]}}`,
		`/api/v1/persistentvolumes {"apiVersion":"v1","kind":"PersistentVolume","metadata":{"name":"kept"},"spec":{"capacity":{"storage":"1Gi"},"accessModes":["ReadWriteOnce"],"hostPath":{"path":"/x"},"persistentVolumeReclaimPolicy":"Delete","claimRef":{"namespace":"shop","name":"data-db-0","uid":"former"}}}`,
	)
	wait.For(s.TB, "widgets are served", func() bool {
		all, err := s.api.Served(s.Context(), "/apis/example.com/v1")
		return err == nil && len(all) > 0
	})
}

func (s apiFixture) addRejectingWebhook() {
	s.create(`/apis/admissionregistration.k8s.io/v1/validatingwebhookconfigurations {"apiVersion":"admissionregistration.k8s.io/v1","kind":"ValidatingWebhookConfiguration","metadata":{"name":"strict"},"webhooks":[{"name":"strict.example.com",
		"objectSelector":{"matchLabels":{"disliked":"yes"}},"clientConfig":{"url":"https://127.0.0.1:1/"},"rules":[{"apiGroups":[""],"apiVersions":["v1"],"operations":["*"],"resources":["configmaps"]}],"sideEffects":"None","admissionReviewVersions":["v1"]}]}`)
}

// TestIntegrationUndelete restores a whole namespace from etcd's history, with an interruption. It
// then rolls that back, and restores the namespace into another cluster.
func TestIntegrationUndelete(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	s.createClusterObjects()
	before := s.createShop()
	for r := range before {
		if r.Kind != "Namespace" {
			s.remove(r)
		}
	}
	s.remove(worklist.Ref{Version: "v1", Resource: "namespaces", Kind: "Namespace", Name: "shop"})

	preview := s.salvor(exit.OK, "undelete", "--all-in", "shop", "--dry-run")
	for _, want := range []string{"TO CREATE: 14", "Deployment shop/web", "ReplicaSet shop/web-1: their controllers recreate them", "PersistentVolumeClaim shop/data-old-0: the PersistentVolume gone was deleted",
		"kubectl scale statefulsets/old -n shop --replicas=1", "PersistentVolume kept waits for its PVC again"} {
		if !strings.Contains(unwrapped(preview), want) {
			t.Errorf("the preview lacks %q:\n%s", want, preview)
		}
	}
	if strings.Contains(preview, "aHVudGVyMg") {
		t.Errorf("a secret is shown:\n%s", preview)
	}

	ctx, stop := context.WithCancel(t.Context())
	sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &strings.Builder{}, Err: &strings.Builder{}}, Version: "dev", StepHook: func(p run.Point, _ plan.StepID) {
		if p == run.AfterStarted {
			stop()
		}
	}}
	if code := execute(ctx, sess, []string{"undelete", "--all-in", "shop", "--yes", "-c", s.at("salvor.yaml"), "--cases", s.at("cases")}); code == exit.OK {
		t.Fatal("undelete was not interrupted")
	}
	s.wantOutput(exit.Findings, "resume", "NOT restored (1): PersistentVolumeClaim shop/data-old-0")
	s.checkRestored(before)
	s.checkNoSecretLeaked()

	cases, err := os.ReadDir(s.at("cases"))
	check(t, err)
	s.wantOutput(exit.Stopped, "rollback --yes "+cases[0].Name(), "add --accept-loss unknown")
	out := s.salvor(exit.OK, "rollback", cases[0].Name(), "--accept-loss", "unknown")
	if !strings.Contains(unwrapped(out), "Custom resources will be deleted (Widget.example.com). Their operator may then delete") || strings.Contains(unwrapped(out), "othing is lost") || strings.Contains(unwrapped(out), "no data is lost") {
		t.Errorf("the plan does not warn of the operator:\n%s", out)
	}
	for r := range before {
		if o, there := s.get(r); there && !recreate.Terminating(o) {
			t.Errorf("%s is there after the rollback:\n%s", r, out)
		}
	}
	s.undeleteIntoOtherCluster()
}

// undeleteIntoOtherCluster restores the namespace into a cluster that lacks its volumes and its CRD.
func (s apiFixture) undeleteIntoOtherCluster() {
	s.Helper()
	other := apiserver.Start(s.TB)
	out := unwrapped(s.salvor(exit.Findings, "undelete", "--all-in", "shop", "--kubeconfig", other.Kubeconfig, "--release", "widgets", "--yes"))
	if !strings.Contains(out, "Widget.example.com shop/main: this API server does not serve that kind") {
		s.Errorf("the output does not report the missing CRD:\n%s", out)
	}
	there := apiFixture{s.etcdFixture, other.Client(s.TB), other.Etcd, other}
	for _, r := range []worklist.Ref{
		{Version: "v1", Resource: "secrets", Kind: "Secret", Namespace: "shop", Name: "password"},
		{Group: "apps", Version: "v1", Resource: "deployments", Kind: "Deployment", Namespace: "shop", Name: "web"},
	} {
		if _, is := there.get(r); !is {
			s.Errorf("%s is not in the other cluster:\n%s", r, out)
		}
	}
}

// checkRestored compares the restored objects with the originals.
func (s apiFixture) checkRestored(before map[worklist.Ref]fields) {
	s.Helper()
	for r, was := range before {
		now, there := s.get(r)
		switch {
		case r.Kind == "ReplicaSet" || r.Name == "data-old-0":
			if there {
				s.Errorf("%s was restored, want it skipped", r)
			}
			continue
		case !there:
			s.Errorf("%s is missing", r)
			continue
		case r.Name == "old":
			if n := now["spec"].(fields)["replicas"]; n != int64(0) {
				s.Errorf("%s starts without its volume: %v", r, n)
			}
			continue
		}
		a, b := recreate.UserFields(r, was), recreate.UserFields(r, now)
		if r.Name == "widget" {
			owner, _ := s.get(worklist.Ref{Group: "example.com", Version: "v1", Resource: "widgets", Namespace: "shop", Name: "main"})
			uid, _ := recreate.Identity(owner)
			a["metadata"].(fields)["ownerReferences"].([]any)[0].(fields)["uid"] = uid
		}
		if d := cmp.Diff(a, b); d != "" {
			s.Errorf("%s: %s", r, d)
		}
	}
	volume, _ := s.get(worklist.Ref{Version: "v1", Resource: "persistentvolumes", Name: "kept"})
	if spec := volume["spec"].(fields); spec["persistentVolumeReclaimPolicy"] != "Retain" || spec["claimRef"].(fields)["uid"] != nil {
		s.Errorf("the volume is not ready to be bound to its PVC: %v", spec)
	}
}

// checkNoSecretLeaked checks that no file of the case contains the Secret's data.
func (s apiFixture) checkNoSecretLeaked() {
	s.Helper()
	check(s.TB, filepath.WalkDir(s.dir, func(path string, d os.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		b, err := os.ReadFile(path)
		if strings.Contains(string(b), "aHVudGVyMg") {
			s.Errorf("%s holds a secret", path)
		}
		return err
	}))
}

// unwrapped collapses all whitespace, which undoes line wrapping.
func unwrapped(text string) string { return strings.Join(strings.Fields(text), " ") }

// TestIntegrationUndeleteRefused checks that a rejecting webhook is reported before anything is
// changed, and that --conflict decides about an existing object.
func TestIntegrationUndeleteRefused(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	const core = "/api/v1/namespaces/default/configmaps "
	made := s.create(core+`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"disliked","labels":{"disliked":"yes"}}}`,
		core+`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"taken"},"data":{"a":"old"}}`)
	for r := range made {
		s.remove(r)
	}
	s.addRejectingWebhook()
	s.create(core + `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"taken"},"data":{"a":"new","b":"more"}}`)
	wait.For(t, "the webhook is asked", func() bool {
		return strings.Contains(s.salvor(exit.OK, "undelete", "cm/disliked", "--dry-run"), "strict.example.com")
	})
	s.salvor(exit.Findings, "undelete", "cm/disliked", "--yes")
	taken := worklist.Ref{Version: "v1", Resource: "configmaps", Kind: "ConfigMap", Namespace: "default", Name: "taken"}
	if out := s.salvor(exit.Findings, "undelete", "cm/taken", "--yes"); !strings.Contains(unwrapped(out), "they already exist but differ") {
		t.Errorf("taken:\n%s", out)
	}
	for _, x := range []struct {
		conflict string
		want     fields
	}{{"merge", fields{"a": "old", "b": "more"}}, {"replace", fields{"a": "old"}}} {
		out := s.salvor(exit.OK, "undelete", "cm/taken", "--yes", "--conflict", x.conflict)
		if o, _ := s.get(taken); cmp.Diff(x.want, o["data"]) != "" {
			t.Errorf("%s: %v\n%s", x.conflict, o["data"], out)
		}
	}
	if out := s.salvor(exit.OK, "undelete", "cm/taken", "--yes"); !strings.Contains(unwrapped(out), "they already exist and are identical") {
		t.Errorf("nothing to do:\n%s", out)
	}

	// One rejected object does not block the others, and no command reports complete success.
	s.remove(taken)
	const partly = "Only partly done. Requested objects that are NOT restored (1): ConfigMap default/disliked."
	folder := s.wantOutput(exit.Findings, "undelete cm -n default --yes", partly, "!Done and verified")
	if _, there := s.get(taken); !there {
		t.Errorf("%s was not restored", taken)
	}
	s.wantOutput(exit.Findings, "verify "+folder, partly)
	s.wantOutput(exit.OK, "report "+folder+" -o json", `"outcome": "incomplete"`)
	s.wantOutput(exit.OK, "rollback --yes "+folder)
}

// TestIntegrationUndeleteAt restores an earlier version of an object, and restores objects from a
// snapshot and a Velero backup.
func TestIntegrationUndeleteAt(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	const leases, maps = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases ", "/api/v1/namespaces/default/configmaps "
	mark := func(name string) {
		t.Helper()
		s.create(leases + `{"apiVersion":"coordination.k8s.io/v1","kind":"Lease","metadata":{"name":"` + name + `"},"spec":{"renewTime":"` + time.Now().UTC().Format("2006-01-02T15:04:05.000000Z") + `"}}`)
	}
	made := s.create(maps + `{"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"settings"},"data":{"a":"good"}}`)
	wait.For(t, "there is a namespace for leases", func() bool {
		_, there, err := s.api.Object(t.Context(), "/api/v1/namespaces/kube-system")
		return err == nil && there
	})
	mark("one")
	file := s.snapshot()
	time.Sleep(1100 * time.Millisecond) // --at has a resolution of one second here
	good := time.Now()
	time.Sleep(1100 * time.Millisecond)
	for r, o := range made {
		o["data"] = fields{"a": "bad"}
		_, _, err := s.api.Replace(t.Context(), r.Path(), o, client.WriteOptions{Manager: "people"})
		check(t, err)
	}
	mark("two")
	settings := worklist.Ref{Version: "v1", Resource: "configmaps", Kind: "ConfigMap", Namespace: "default", Name: "settings"}
	holds := func(want string) {
		t.Helper()
		if o, _ := s.get(settings); cmp.Diff(fields{"a": want}, o["data"]) != "" {
			t.Errorf("got data %v, want %s", o["data"], want)
		}
	}
	s.salvor(exit.OK, "undelete", "cm/settings", "--at", good.UTC().Format(time.RFC3339), "--conflict", "replace", "--yes")
	holds("good")
	s.salvor(exit.Error, "undelete", "cm/settings", "--at", "5h")

	s.remove(settings)
	s.salvor(exit.OK, "undelete", "cm/settings", "--source", file, "--yes")
	holds("good")
	tarball := s.velero(settings)
	s.remove(settings)
	s.salvor(exit.OK, "undelete", "cm/settings", "--source", "velero:"+tarball, "--yes")
	holds("good")
	if out := s.salvor(exit.Error, "undelete", "cm/settings", "--source", s.foreignSnapshot(), "--yes"); !strings.Contains(out, "is from another cluster") {
		t.Errorf("a source of another cluster was accepted:\n%s", out)
	}
}

// velero writes a Velero backup with one object, and returns its path.
func (s apiFixture) velero(r worklist.Ref) string {
	s.Helper()
	o, _ := s.get(r)
	text, err := json.Marshal(o)
	check(s.TB, err)
	f, err := os.Create(s.at("velero.tar.gz"))
	check(s.TB, err)
	z := gzip.NewWriter(f)
	t := tar.NewWriter(z)
	check(s.TB, t.WriteHeader(&tar.Header{Typeflag: tar.TypeReg, Name: "resources/" + r.Resource + "/namespaces/" + r.Namespace + "/" + r.Name + ".json", Mode: 0o644, Size: int64(len(text)), ModTime: time.Now()}))
	_, err = t.Write(text)
	check(s.TB, errors.Join(err, t.Close(), z.Close(), f.Close()))
	return f.Name()
}

// foreignSnapshot returns a snapshot of another cluster.
func (s apiFixture) foreignSnapshot() string {
	s.Helper()
	other := newAPIFixture(s.TB)
	other.create(`/api/v1/namespaces/default/configmaps {"apiVersion":"v1","kind":"ConfigMap","metadata":{"name":"settings"}}`)
	wait.For(s.TB, "the other cluster has an identity", func() bool {
		_, there, err := other.api.Object(s.Context(), "/api/v1/namespaces/kube-system")
		return err == nil && there
	})
	return other.snapshot()
}

// snapshot saves a snapshot of the cluster's etcd.
func (s apiFixture) snapshot() string {
	s.Helper()
	c, err := etcd.Dial(s.Context(), []string{s.etcd}, cluster.TLS{})
	check(s.TB, err)
	defer c.Close()
	file := s.at("snapshot.db")
	_, err = c.SaveSnapshot(s.Context(), file, nil)
	check(s.TB, err)
	return file
}

// TestIntegrationUndeleteFromVault restores an object from the newest backup, and from the newest
// one at a given time.
func TestIntegrationUndeleteFromVault(t *testing.T) {
	t.Parallel()
	s := newAPIFixture(t)
	made := s.create(`/api/v1/namespaces/default/secrets {"apiVersion":"v1","kind":"Secret","metadata":{"name":"password"},"data":{"p":"b2xk"}}`)
	s.salvor(exit.OK, "vault", "init")
	s.salvor(exit.Findings, "backup")   // there are no manifests
	time.Sleep(1100 * time.Millisecond) // --at has a resolution of one second here
	first := time.Now()
	for r, was := range made {
		was["data"] = fields{"p": "bmV3"}
		_, _, err := s.api.Replace(t.Context(), r.Path(), was, client.WriteOptions{Manager: "people"})
		check(t, err)
	}
	s.salvor(exit.Findings, "backup") // there are no manifests
	for r := range made {
		for _, x := range []struct {
			want string
			args []string
		}{{"bmV3", nil}, {"b2xk", []string{"--at", first.UTC().Format(time.RFC3339)}}} {
			s.remove(r)
			s.salvor(exit.OK, append([]string{"undelete", "secret/password", "--source", "vault:newest", "--yes"}, x.args...)...)
			if now, _ := s.get(r); cmp.Diff(fields{"p": x.want}, now["data"]) != "" {
				t.Errorf("%q restored %v, want %s", x.args, now["data"], x.want)
			}
		}
	}
	s.salvor(exit.Error, "undelete", "secret/password", "--source", "vault:newest", "--at", "2020-01-01T00:00:00Z")
}
