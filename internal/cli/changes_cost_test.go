package cli

import (
	"cmp"
	"crypto/rand"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"golang.org/x/sync/errgroup"
	appsv1 "k8s.io/api/apps/v1"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/internal/vault"
)

// Only a download of the whole backup needs the scratch directory.
func TestIntegrationChangesAreReadThroughTheIndex(t *testing.T) {
	s := newShippingFixture(newVaultFixture(t))
	codec, err := typed.NewCodec()
	check(t, err)
	s.fill(codec, 20)
	if e := s.must(exit.OK, "backup", "--prove"); strings.Contains(e.err, "fetching") {
		t.Errorf("the test restore did not use what was read back:\n%s", e.err)
	}
	revision, err := s.writeRound(codec, 0, 0, 0)
	check(t, err)
	s.run(0)
	s.waitIdle()
	_, err = s.writeRound(codec, 0, 1, revision)
	check(t, err)
	_, err = s.writeRound(codec, 1, 1, 0)
	check(t, err)
	s.waitCurrent()
	check(t, s.cluster.KillAll())
	for _, m := range s.cluster.Config().Members {
		check(t, os.RemoveAll(m.DataDir))
	}
	list := func(scratch string) string {
		self, err := os.Executable()
		check(t, err)
		c := exec.Command(self, "cluster", "changes", "-n", "shop", "--scratch", scratch, "--config", s.path("salvor.yaml"))
		c.Env = append(os.Environ(), faultsEnv+"={}")
		out, _ := c.CombinedOutput() // the members are down
		return string(out)
	}
	isComplete := func(out string) bool {
		return strings.Contains(out, "web:0 → web:1") && strings.Contains(out, "created Deployment shop/web1")
	}
	const unwritable = "/proc"
	if out := list(unwritable); !isComplete(out) {
		t.Errorf("with the index, got:\n%s", out)
	}
	check(t, filepath.WalkDir(s.path(""), func(path string, _ fs.DirEntry, err error) error {
		if strings.HasPrefix(filepath.Base(path), vault.IndexPart) {
			return os.Remove(path)
		}
		return err
	}))
	if out := list(unwritable); isComplete(out) {
		t.Errorf("without the index, nothing was downloaded:\n%s", out)
	}
	if out := list(t.TempDir()); !isComplete(out) {
		t.Errorf("without the index, got:\n%s", out)
	}
}

// fill adds Secrets that do not compress.
func (s *shippingFixture) fill(codec *typed.Codec, megabytes int) {
	inParallel(s.t, megabytes*10, func(i int) error {
		data := make([]byte, 100_000)
		rand.Read(data)
		_, err := s.store(codec, &corev1.Secret{ObjectMeta: metav1.ObjectMeta{Namespace: "data", Name: fmt.Sprint("s", i)}, Data: map[string][]byte{"a": data}}, 0)
		return err
	})
}

func inParallel(t testing.TB, n int, do func(int) error) {
	var all errgroup.Group
	all.SetLimit(50)
	for i := range n {
		all.Go(func() error { return do(i) })
	}
	check(t, all.Wait())
}

// store writes an object as an API server does, and returns its revision.
func (s *shippingFixture) store(codec *typed.Codec, o runtime.Object, replaces int64) (int64, error) {
	key, keyErr := codec.Key(o)
	value, err := codec.Encode(o)
	if err := cmp.Or(keyErr, err); err != nil {
		return 0, err
	}
	r, err := s.client.Txn(s.t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", replaces)).Then(clientv3.OpPut(key, string(value))).Commit()
	if err != nil {
		return 0, err
	}
	return r.Header.Revision, nil
}

// writeRound makes ten writes: to a Deployment, and to its pods and leases.
func (s *shippingFixture) writeRound(codec *typed.Codec, workload, round int, revision int64) (int64, error) {
	meta := metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("web", workload), Annotations: map[string]string{"padding": strings.Repeat("x", 2000)},
		ManagedFields: []metav1.ManagedFieldsEntry{{Manager: "helm", Operation: "Update", Time: &metav1.Time{Time: time.Now()}}}}
	spec := corev1.PodSpec{Containers: []corev1.Container{{Name: "web", Image: fmt.Sprint("web:", (round+20*workload+999)/1000)}}}
	pod := &corev1.Pod{ObjectMeta: meta, Spec: spec}
	pod.OwnerReferences = []metav1.OwnerReference{{Kind: "ReplicaSet", Name: meta.Name, UID: "1"}}
	value, err := codec.Encode(pod)
	for i := 0; i < 9 && err == nil; i++ {
		if key := "/registry/pods/shop/" + meta.Name; i < 3 {
			_, err = s.client.Put(s.t.Context(), key, string(value))
		} else {
			_, err = s.client.Put(s.t.Context(), "/registry/leases/kube-node-lease/"+meta.Name, string(value[:500]))
		}
	}
	if err != nil {
		return 0, err
	}
	return s.store(codec, &appsv1.Deployment{ObjectMeta: meta, Spec: appsv1.DeploymentSpec{Template: corev1.PodTemplateSpec{Spec: spec}},
		Status: appsv1.DeploymentStatus{Replicas: int32(round % 100)}}, revision)
}
