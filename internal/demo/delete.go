package demo

import (
	"cmp"
	"context"
	"strings"

	clientv3 "go.etcd.io/etcd/client/v3"
	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// TeamNamespace is a namespace that Fill creates in a cluster of any size.
const (
	TeamNamespace      = "team-05"
	teamNamespaceIndex = 5
)

// DeleteTeamNamespace deletes TeamNamespace as Kubernetes does: it marks it as terminating, deletes
// its objects one by one, and then removes it. It returns their number, without events and leases.
func (c *Cluster) DeleteTeamNamespace(ctx context.Context) (objects int, err error) {
	codec, err := typed.NewCodec()
	if err != nil {
		return 0, err
	}
	client, err := c.Client()
	if err != nil {
		return 0, err
	}
	defer client.Close()
	w, now := newGenerator(codec, 0), metav1.Now()
	namespace := w.namespace(teamNamespaceIndex, 0).(*corev1.Namespace)
	namespace.DeletionTimestamp, namespace.Status.Phase = &now, corev1.NamespaceTerminating
	// etcd stores no times, so a deletion is dated by the lease renewals before and after it.
	if err := cmp.Or(w.put(ctx, client, w.electionLease(0, 0)), w.put(ctx, client, namespace)); err != nil {
		return 0, err
	}
	all, err := client.Get(ctx, kube.Root, clientv3.WithPrefix(), clientv3.WithKeysOnly())
	if err != nil {
		return 0, err
	}
	for _, kv := range all.Kvs {
		if key := string(kv.Key); strings.Contains(key, "/"+TeamNamespace+"/") {
			if _, err := client.Delete(ctx, key); err != nil {
				return objects, err
			}
			if !kube.IsRoutine(key) {
				objects++
			}
		}
	}
	if _, err := client.Delete(ctx, kube.Root+"namespaces/"+TeamNamespace); err != nil {
		return objects, err
	}
	return objects, w.put(ctx, client, w.electionLease(0, 0))
}

func (w generator) put(ctx context.Context, client *clientv3.Client, o runtime.Object) error {
	key, err := w.codec.Key(o)
	if err != nil {
		return err
	}
	value, err := w.codec.Encode(o)
	if err == nil {
		_, err = client.Put(ctx, key, string(value))
	}
	return err
}
