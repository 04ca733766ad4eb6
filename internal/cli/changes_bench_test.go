package cli

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/types"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/test/measure"
)

// The objects of BenchmarkChanges are of five kinds. A transaction writes benchBatch of them, which is faster than
// one request for each.
const benchObjects, benchNamespaces, benchBatch = 40_000, 40, 20

// BenchmarkChanges lists 88,000 writes to 40,000 objects, and ten times as many. Half of the objects are in the backup,
// and each later write is a user's creation or edit. The data stays in SALVOR_BENCH_DIR, if that is set.
func BenchmarkChanges(b *testing.B) {
	for _, writes := range []int{88_000, 880_000} {
		b.Run(fmt.Sprint(writes), func(b *testing.B) {
			dir := filepath.Join(cmp.Or(os.Getenv("SALVOR_BENCH_DIR"), b.TempDir()), fmt.Sprint(writes))
			check(b, os.MkdirAll(dir, 0o700))
			s := newSingleMemberFixture(b, dir)
			revisions := make([]int64, benchObjects/benchBatch)
			s.writeBenchObjects(revisions, 0, benchObjects/2)
			s.run(0)
			s.waitIdle()
			since := time.Now().Truncate(time.Second).Add(time.Second)
			time.Sleep(time.Until(since))
			s.writeBenchObjects(revisions, benchObjects/2, benchObjects/2+writes)
			s.waitCurrent()
			s.kill(0)
			s.measureList(b, since, writes/benchObjects, "deploy/app-0", "-n", "team-0")
			s.measureList(b, since, writes/benchNamespaces, "-n", "team-0")
			s.measureList(b, since, writes)
		})
	}
}

func newSingleMemberFixture(b *testing.B, dir string) *shippingFixture {
	k := newVaultFixtureIn(b, dir, takeTemplate(b))
	check(b, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(b, k.cluster.Tune(m.Name, demo.Tuning{Quota: 16 << 30, NoFsync: true}))
	}
	check(b, k.cluster.Start(b.Context()))
	s := newShippingFixture(k, func(c *cluster.Config) { c.Members = c.Members[:1] })
	s.keepOnlyFirstMember() // the others would triple the time that the writes take
	return s
}

func (s *shippingFixture) keepOnlyFirstMember() {
	ctx, first := s.t.Context(), s.cluster.Config().Members[0].Name
	check(s.t, s.cluster.MoveLeader(ctx, first))
	s.connect(first)
	all, err := s.client.MemberList(ctx)
	check(s.t, err)
	for _, m := range all.Members {
		if m.Name != first {
			s.eventually(func() error { // etcd refuses until the members have been connected for a while
				_, err := s.client.MemberRemove(ctx, m.ID)
				return err
			})
		}
	}
}

// measureList logs the cost of a list, which must have a number of rows.
func (s *shippingFixture) measureList(b *testing.B, since time.Time, want int, selection ...string) {
	self, err := os.Executable()
	check(b, err)
	var out, diagnostics bytes.Buffer
	list := exec.Command(self, append([]string{"cluster", "changes", "--since", since.Format(time.RFC3339), "--config", s.path("salvor.yaml")}, selection...)...)
	list.Env, list.Stdout, list.Stderr = append(os.Environ(), faultsEnv+"={}"), &out, &diagnostics
	cost, err := measure.Run(list) // the whole list fails, because the hosts have no record of their files
	rows := bytes.Count(out.Bytes(), []byte(" team-"))
	if rows != want || !bytes.Contains(out.Bytes(), []byte("Read the shipped log")) {
		b.Errorf("%v: got %d rows, want %d from the shipped log: %v\n%s", selection, rows, want, err, &diagnostics)
	}
	b.Logf("%v: %d rows, %+v", selection, rows, cost)
}

// writeBenchObjects makes the writes with the numbers from first to before end. They visit the objects in turn.
// revisions has the last one of each batch.
func (s *shippingFixture) writeBenchObjects(revisions []int64, first, end int) {
	codec, err := typed.NewCodec()
	check(s.t, err)
	for n := first; n < end; n += benchBatch {
		revision := &revisions[n%benchObjects/benchBatch]
		var guards []clientv3.Cmp
		var puts []clientv3.Op
		for i := n; i < n+benchBatch; i++ {
			key, value, err := benchObject(codec, i%benchObjects, i/benchObjects)
			check(s.t, err)
			guards, puts = append(guards, clientv3.Compare(clientv3.ModRevision(key), "=", *revision)), append(puts, clientv3.OpPut(key, string(value)))
		}
		r, err := s.client.Txn(s.t.Context()).If(guards...).Then(puts...).Commit()
		check(s.t, err)
		*revision = r.Header.Revision
	}
}

// benchObject returns a version of an object, which differs from the others in one field.
func benchObject(codec *typed.Codec, i, version int) (key string, value []byte, _ error) {
	name, tag, now := fmt.Sprint("app-", i), fmt.Sprint("1.", version), metav1.Now()
	labels := map[string]string{"app.kubernetes.io/name": name, "app.kubernetes.io/part-of": "shop"}
	meta := func(fields string) metav1.ObjectMeta {
		const ofLabels = `{"f:metadata":{"f:labels":{".":{},"f:app.kubernetes.io/name":{},"f:app.kubernetes.io/part-of":{}}},`
		return metav1.ObjectMeta{Namespace: fmt.Sprint("team-", i/5%benchNamespaces), Name: name, Labels: labels,
			UID: types.UID(fmt.Sprintf("00000000-0000-4000-8000-%012d", i)), CreationTimestamp: now,
			ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "kubectl-edit", Operation: "Update", Time: &now, FieldsType: "FieldsV1",
				FieldsV1: metav1.NewFieldsV1(ofLabels + fields + "}")}}}
	}
	settings := strings.Repeat("upstream.timeout = 30s\n", 30)
	var o runtime.Object
	switch i % 5 {
	case 0:
		o = benchDeployment(meta(`"f:spec":{"f:replicas":{},"f:selector":{},"f:template":{"f:spec":{"f:containers":{"k:{\"name\":\"app\"}":{".":{},`+
			`"f:env":{".":{},"k:{\"name\":\"MODE\"}":{".":{},"f:name":{},"f:value":{}}},"f:image":{},"f:name":{},"f:ports":{},"f:resources":{}}}}}}`), tag)
	case 1:
		o = &corev1.ConfigMap{ObjectMeta: meta(`"f:data":{".":{},"f:app.conf":{},"f:version":{}}`), Data: map[string]string{"app.conf": settings, "version": tag}}
	case 2:
		o = &corev1.Secret{ObjectMeta: meta(`"f:data":{".":{},"f:app.conf":{},"f:token":{}},"f:type":{}`), Type: corev1.SecretTypeOpaque,
			Data: map[string][]byte{"app.conf": []byte(settings), "token": []byte(tag)}}
	case 3:
		o = &corev1.Service{ObjectMeta: meta(`"f:spec":{"f:ports":{},"f:selector":{},"f:type":{}}`), Spec: corev1.ServiceSpec{Type: corev1.ServiceTypeClusterIP,
			ClusterIP: "10.96.0.9", Selector: map[string]string{"app": name, "version": tag}, Ports: []corev1.ServicePort{{Name: "http", Port: 80, Protocol: "TCP"}}}}
	default:
		m := meta(`"f:spec":{".":{},"f:settings":{},"f:version":{}}`)
		value, err := typed.EncodeCustom(map[string]any{"apiVersion": "example.org/v1", "kind": "Widget", "metadata": m,
			"spec": map[string]any{"settings": settings, "version": tag}})
		return "/registry/example.org/widgets/" + m.Namespace + "/" + name, value, err
	}
	key, keyErr := codec.Key(o)
	value, err := codec.Encode(o)
	return key, value, cmp.Or(keyErr, err)
}

func benchDeployment(meta metav1.ObjectMeta, tag string) *appsv1.Deployment {
	size := corev1.ResourceList{"cpu": resource.MustParse("250m"), "memory": resource.MustParse("256Mi")}
	app := corev1.Container{Name: "app", Image: "registry.example.org/shop/app:" + tag, ImagePullPolicy: corev1.PullIfNotPresent,
		Env: []corev1.EnvVar{{Name: "MODE", Value: "production"}}, Ports: []corev1.ContainerPort{{ContainerPort: 8080, Protocol: "TCP"}},
		Resources: corev1.ResourceRequirements{Requests: size, Limits: size}, TerminationMessagePath: "/dev/termination-log"}
	pod := corev1.PodSpec{Containers: []corev1.Container{app}, RestartPolicy: corev1.RestartPolicyAlways, DNSPolicy: corev1.DNSClusterFirst}
	return &appsv1.Deployment{ObjectMeta: meta,
		Spec: appsv1.DeploymentSpec{Replicas: new(int32(3)), Selector: &metav1.LabelSelector{MatchLabels: meta.Labels},
			Template: corev1.PodTemplateSpec{ObjectMeta: metav1.ObjectMeta{Labels: meta.Labels}, Spec: pod}},
		Status: appsv1.DeploymentStatus{Replicas: 3, ReadyReplicas: 3, Conditions: []appsv1.DeploymentCondition{{Type: "Available", Status: "True",
			Reason: "MinimumReplicasAvailable", Message: "Deployment has minimum availability."}}}}
}
