package cli

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	coordinationv1 "k8s.io/api/coordination/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/ports"
)

// etcdFixture is a real etcd with Kubernetes objects, and a salvor.yaml for it.
type etcdFixture struct {
	testing.TB
	dir   string
	kv    *clientv3.Client
	codec *typed.Codec
}

func newEtcdFixture(t *testing.T) etcdFixture {
	t.Helper()
	r := etcdFixture{TB: t, dir: t.TempDir()}
	client, peer := fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t)), fmt.Sprintf("http://127.0.0.1:%d", ports.Free(t))
	cmd := exec.Command(etcds.Path(t, etcds.V3_7), "--name=m1", "--data-dir="+r.at("data"), "--listen-client-urls="+client, "--advertise-client-urls="+client,
		"--listen-peer-urls="+peer, "--initial-advertise-peer-urls="+peer, "--initial-cluster=m1="+peer, "--unsafe-no-fsync")
	check(t, cmd.Start())
	t.Cleanup(func() { _ = cmd.Process.Kill(); _ = cmd.Wait() })
	var err error
	r.codec, err = typed.NewCodec()
	check(t, err)
	r.kv, err = clientv3.New(clientv3.Config{Endpoints: []string{client}, DialTimeout: 10 * time.Second})
	check(t, err)
	t.Cleanup(func() { r.kv.Close() })
	check(t, os.WriteFile(r.at("salvor.yaml"), []byte(`cluster: test
hosts: [{name: here, via: local, stateDir: `+r.at("state")+`}]
members:
- {name: m1, host: here, dataDir: `+r.at("data")+`, clientURLs: ["`+client+`"], peerURLs: ["`+peer+`"], run: {process: {command: [/usr/bin/etcd]}}}
`), 0o600))
	return r
}

func (r etcdFixture) at(name string) string { return filepath.Join(r.dir, name) }

// put stores an object as an API server does, and returns its key.
func (r etcdFixture) put(o runtime.Object) string {
	r.Helper()
	key, err := r.codec.Key(o)
	check(r.TB, err)
	value, err := r.codec.Encode(o)
	check(r.TB, err)
	_, err = r.kv.Put(r.Context(), key, string(value))
	check(r.TB, err)
	return key
}

func (r etcdFixture) remove(key string) {
	r.Helper()
	_, err := r.kv.Delete(r.Context(), key)
	check(r.TB, err)
}

// renew writes the scheduler's lease, from which Salvor estimates the times of revisions.
func (r etcdFixture) renew(at time.Time) {
	r.put(&coordinationv1.Lease{ObjectMeta: metav1.ObjectMeta{Name: "kube-scheduler", Namespace: "kube-system"}, Spec: coordinationv1.LeaseSpec{RenewTime: &metav1.MicroTime{Time: at}}})
}

// salvor runs a command line, checks its exit code, and returns all of its output.
func (r etcdFixture) salvor(code int, args ...string) string {
	r.Helper()
	var out, stderr strings.Builder
	sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &stderr}, Version: "dev"}
	if got := execute(r.Context(), sess, append(args, "--verbose", "-c", r.at("salvor.yaml"), "--cases", r.at("cases"))); got != code {
		r.Errorf("%q: exit code %d, want %d: %s%s", args, got, code, out.String(), stderr.String())
	}
	return out.String() + stderr.String()
}

// TestIntegrationListDeleted checks that deleted objects are listed newest first with estimated times, without
// those that a controller recreates.
func TestIntegrationListDeleted(t *testing.T) {
	r := newEtcdFixture(t)
	noon := time.Now().Truncate(time.Second).Add(-2 * time.Minute)
	yes := true
	r.renew(noon)
	conf := r.put(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Name: "settings", Namespace: "shop"}, Data: map[string]string{"a": "b"}})
	web := r.put(&appsv1.Deployment{ObjectMeta: metav1.ObjectMeta{Name: "web", Namespace: "shop"}})
	set := r.put(&appsv1.ReplicaSet{ObjectMeta: metav1.ObjectMeta{Name: "web-1", Namespace: "shop", OwnerReferences: []metav1.OwnerReference{{APIVersion: "apps/v1", Kind: "Deployment", Name: "web", Controller: &yes}}}})
	r.remove(conf)
	r.renew(noon.Add(10 * time.Second))
	r.remove(web)
	r.remove(set)
	r.renew(noon.Add(20 * time.Second))

	var doc struct {
		Kind    string
		Hidden  int
		Objects []struct {
			Kind, Name string
			At         time.Time
			Between    struct{ After, Before time.Time }
		}
	}
	out := r.salvor(exit.OK, "undelete", "-o", "json")
	if err := json.Unmarshal([]byte(out), &doc); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
	if doc.Kind != "Deleted" || doc.Hidden != 1 || len(doc.Objects) != 2 {
		t.Fatalf("the list: %s", out)
	}
	for i, want := range []struct {
		name  string
		after time.Duration
	}{{"web", 10 * time.Second}, {"settings", 0}} {
		o := doc.Objects[i]
		if o.Name != want.name || !o.Between.After.Equal(noon.Add(want.after)) || !o.Between.Before.Equal(noon.Add(want.after+10*time.Second)) || !o.At.Equal(noon.Add(want.after+5*time.Second)) {
			t.Errorf("%d: %+v, want %s", i, o, want.name)
		}
	}
	text := r.salvor(exit.OK, "undelete")
	for _, want := range []string{"about " + noon.Add(5*time.Second).Local().Format(time.TimeOnly), "Deployment shop/web", "1 more is not shown", "salvor undelete deployments/web -n shop"} {
		if !strings.Contains(text, want) {
			t.Errorf("the list lacks %q:\n%s", want, text)
		}
	}
	if zh := r.salvor(exit.OK, "undelete", "--lang", "zh"); !strings.Contains(zh, "删除时间") {
		t.Errorf("in Chinese:\n%s", zh)
	}

	// For an object that is not found, the error suggests similar ones.
	for _, x := range []struct {
		args []string
		want []string
	}{
		{[]string{"deploy/wbe"}, []string{"no Deployment wbe", "which goes back to about", "did you mean web"}},
		{[]string{"deploymint/web"}, []string{"no objects of kind deploymint", "did you mean deployment"}},
		{[]string{"--all-in", "shpo"}, []string{"no objects of namespace shpo", "did you mean shop"}},
		{[]string{"-l", "app=web"}, []string{"no objects with the labels app=web"}},
		{[]string{"deploy/web"}, []string{"no API server responded"}},
	} {
		out := r.salvor(exit.Error, append([]string{"undelete"}, x.args...)...)
		if slices.ContainsFunc(x.want, func(w string) bool { return !strings.Contains(out, w) }) {
			t.Errorf("undelete %q says:\n%s\nwant %q", x.args, out, x.want)
		}
	}
	r.salvor(exit.Usage, "undelete", "deploy/web", "--conflict", "fight")
	r.salvor(exit.Usage, "undelete", "--all-in", "shop", "-n", "shop")
	r.salvor(exit.Usage, "undelete", "deploy/web", "--at", "noon")
	r.salvor(exit.Usage, "undelete", "--source", "vault:newest")
	if left, err := os.ReadDir(r.at("cases")); err == nil && len(left) > 0 {
		t.Errorf("failed commands created cases: %v", left)
	}
}
