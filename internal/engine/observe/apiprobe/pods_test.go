package apiprobe

import (
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/test/ports"
)

// Pod readiness is read from a real etcd db, in both protobuf and JSON encoding. One undecodable
// pod makes the whole set unknown.
func TestReadSourcePodReadiness(t *testing.T) {
	pod := func(name string, ready corev1.ConditionStatus) corev1.Pod {
		return corev1.Pod{TypeMeta: metav1.TypeMeta{Kind: "Pod", APIVersion: "v1"}, ObjectMeta: metav1.ObjectMeta{Namespace: "web", Name: name},
			Status: corev1.PodStatus{Phase: corev1.PodRunning, Conditions: []corev1.PodCondition{{Type: corev1.PodReady, Status: ready}}}}
	}
	ready, broken := pod("ready", corev1.ConditionTrue), pod("broken", corev1.ConditionFalse)
	values := map[string]string{
		"/registry/namespaces/kube-system":   `{"kind":"Namespace","apiVersion":"v1","metadata":{"name":"kube-system","uid":"u-1"}}`,
		"/registry/pods/web/ready":           stored(t, &ready),
		"/registry/pods/web/broken":          stored(t, &broken),
		"/registry/pods/web/json":            `{"kind":"Pod","apiVersion":"v1","metadata":{"namespace":"web","name":"json"},"status":{"phase":"Running","conditions":[{"type":"Ready","status":"True"}]}}`,
		"/registry/podtemplates/web/strange": `{"kind":"PodTemplate","apiVersion":"v1","metadata":{"namespace":"web","name":"strange"}}`,
	}
	uid, _, was, err := readSource(t.Context(), Request{Source: dbWith(t, values)})
	if err != nil || uid != "u-1" || len(was) != 2 || !was["web/ready"] || !was["web/json"] {
		t.Errorf("%q %v, %v", uid, was, err)
	}
	values["/registry/pods/web/secret"] = "k8s:enc:aescbc:v1:key1:xxxx"
	if _, _, was, err = readSource(t.Context(), Request{Source: dbWith(t, values)}); err != nil || was != nil {
		t.Errorf("with an undecodable pod: got %v, %v; want nil", was, err)
	}
}

func stored(t *testing.T, pod *corev1.Pod) string {
	t.Helper()
	raw, err := pod.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	u := runtime.Unknown{TypeMeta: runtime.TypeMeta{APIVersion: "v1", Kind: "Pod"}, Raw: raw}
	b, err := u.Marshal()
	if err != nil {
		t.Fatal(err)
	}
	return "k8s\x00" + string(b)
}

// dbWith returns the db of an etcd that has stored these values.
func dbWith(t *testing.T, values map[string]string) string {
	t.Helper()
	at := func() []url.URL {
		return []url.URL{{Scheme: "http", Host: "127.0.0.1:" + strconv.Itoa(ports.Free(t))}}
	}
	c := embed.NewConfig()
	c.Dir = filepath.Join(t.TempDir(), "etcd")
	c.ListenClientUrls, c.ListenPeerUrls = at(), at()
	c.AdvertiseClientUrls, c.AdvertisePeerUrls = c.ListenClientUrls, c.ListenPeerUrls
	c.InitialCluster = c.Name + "=" + c.ListenPeerUrls[0].String()
	c.LogLevel, c.LogOutputs = "fatal", []string{filepath.Join(t.TempDir(), "log")}
	e, err := embed.StartEtcd(c)
	if err != nil {
		t.Fatal(err)
	}
	defer e.Close()
	client, err := clientv3.New(clientv3.Config{Endpoints: []string{c.ListenClientUrls[0].String()}, DialTimeout: 30 * time.Second})
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	for key, value := range values {
		if _, err := client.Put(t.Context(), key, value); err != nil {
			t.Fatal(err)
		}
	}
	return filepath.Join(c.Dir, "member", "snap", "db")
}

// Pods that were already broken do not count. The source shows which those are, or else the time at
// which their condition changed.
func TestPreviouslyBrokenPodsDoNotCount(t *testing.T) {
	began := time.Now()
	pod := func(name string, ready, well bool, changed time.Duration) typed.Pod {
		return typed.Pod{Namespace: "web", Name: name, Node: "n1", Ready: ready, ContainersReady: well, Changed: began.Add(changed), Why: "CrashLoopBackOff"}
	}
	list := []typed.Pod{pod("good", true, true, time.Minute), pod("held", false, true, time.Minute), pod("crashes", false, false, time.Minute),
		pod("held-before", false, true, -time.Minute), pod("crashed-before", false, false, -time.Minute)}
	before := []string{"web/held-before", "web/crashed-before"}
	for name, c := range map[string]struct {
		was   map[string]bool
		began time.Time
		want  Pods
	}{
		"no source": {nil, began, Pods{Ready: 1, HeldUp: []string{"web/held on n1"}, Missing: []string{"web/crashes on n1 (CrashLoopBackOff)"}, Before: before}},
		"a source": {map[string]bool{"web/good": true, "web/held-before": true, "web/crashes": true}, began,
			Pods{Ready: 1, HeldUp: []string{"web/held-before on n1"}, Missing: []string{"web/crashes on n1 (CrashLoopBackOff)"}, Before: []string{"web/held", "web/crashed-before"}}},
		"an empty source":  {map[string]bool{}, began, Pods{Ready: 1, Before: []string{"web/held", "web/crashes", "web/held-before", "web/crashed-before"}}},
		"no run has begun": {nil, time.Time{}, Pods{Ready: 1, Before: []string{"web/held", "web/crashes", "web/held-before", "web/crashed-before"}}},
	} {
		got := comparePods(list, c.was, c.began)
		if got.Ready != c.want.Ready || !slices.Equal(got.HeldUp, c.want.HeldUp) || !slices.Equal(got.Missing, c.want.Missing) || !slices.Equal(got.Before, c.want.Before) {
			t.Errorf("%s: got %+v, want %+v", name, got, c.want)
		}
	}
}
