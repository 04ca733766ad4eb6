package demo

import (
	"context"
	"fmt"
	"math/rand/v2"
	"time"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/runtime"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/wait"
)

// worker writes objects one at a time. No two workers write the same object.
type worker struct {
	writer    *Writer
	index     int
	random    *rand.Rand
	generator generator
	objects   []*workerObject
}

type workerObject struct {
	key         string
	build       func(step int) runtime.Object
	step        int
	modRevision int64
	states      history
}

func newWorker(w *Writer, n int) *worker {
	return &worker{writer: w, index: n, random: rand.New(rand.NewPCG(7, uint64(n))),
		generator: generator{codec: w.codec, namespaces: []string{demoNamespace}, nodes: 3, created: time.Now().UTC().Truncate(time.Second)}}
}

// run writes until ctx ends. It fails only on a local error, such as an unwritable ledger.
func (k *worker) run(ctx context.Context) error {
	for k.writer.beginWrite(ctx) { // only waits out a pause; write registers each attempt itself
		k.writer.endWrite()
		o, err := k.choose()
		if err != nil {
			return err
		}
		if err := k.write(ctx, o); err != nil {
			return err
		}
		_ = wait.Sleep(ctx, k.writer.interval())
	}
	return nil
}

// choose returns an object to update, or occasionally a new one.
func (k *worker) choose() (*workerObject, error) {
	if n := len(k.objects); n > 0 && (n >= 200 || k.random.IntN(8) != 0) {
		return k.objects[k.random.IntN(n)], nil
	}
	i := k.index*1_000_000 + len(k.objects)
	name := fmt.Sprintf("writer-%d-%d", k.index, len(k.objects))
	var build func(step int) runtime.Object
	switch len(k.objects) % 3 {
	case 0:
		build = func(step int) runtime.Object { return k.configMap(name, i, step) }
	case 1:
		build = func(step int) runtime.Object { return k.generator.lease(demoNamespace, name, name, 15, i, step) }
	default:
		build = func(step int) runtime.Object { return k.pod(name, i, step) }
	}
	key, err := k.writer.codec.Key(build(0))
	if err != nil {
		return nil, err
	}
	o := &workerObject{key: key, build: build}
	k.objects = append(k.objects, o)
	return o, nil
}

func (k *worker) configMap(name string, i, step int) runtime.Object {
	return &corev1.ConfigMap{
		ObjectMeta: k.generator.objectMeta("configmap", demoNamespace, name, i, step, "salvor-demo", `{"f:data":{}}`),
		Data:       map[string]string{"app.properties": configText(fmt.Sprint(name, step), 700)},
	}
}

func (k *worker) pod(name string, i, step int) runtime.Object {
	meta := k.generator.objectMeta("pod", demoNamespace, name, i, step, "kubelet", podFields)
	return &corev1.Pod{ObjectMeta: meta, Spec: podSpec(i), Status: corev1.PodStatus{Phase: corev1.PodRunning, StartTime: &meta.CreationTimestamp}}
}

// write sends an object's next state until etcd acknowledges it. Every attempt has the same content
// and requires the last seen revision, so the write takes effect at most once.
func (k *worker) write(ctx context.Context, o *workerObject) error {
	o.step++
	value, err := k.writer.codec.Encode(o.build(o.step))
	if err != nil {
		return err
	}
	sha := digest(value)
	for k.writer.beginWrite(ctx) {
		done, err := k.attempt(ctx, o, sha, value)
		k.writer.endWrite()
		if err != nil || done {
			return err
		}
		_ = wait.Sleep(ctx, retryAfter)
	}
	return nil
}

// attempt records a write in the ledger and sends it once. It reports whether the write has taken
// effect. A failed request is only counted; the error is for a ledger that cannot be written.
func (k *worker) attempt(ctx context.Context, o *workerObject, sha string, value []byte) (bool, error) {
	if err := k.writer.ledger.try(o.key, sha); err != nil {
		return false, err
	}
	o.states.try(sha)
	resp, err := k.send(ctx, o, value)
	if err != nil {
		if ctx.Err() == nil {
			k.writer.updateStats(func(s *Stats) { s.Failed++ })
		}
		return false, nil
	}
	if resp.Succeeded {
		return true, k.recordAck(o, sha, resp.Header.Revision)
	}
	return k.handleConflict(o, sha, resp)
}

// send writes an object if its namespace exists and the object is unchanged. Otherwise it reads both.
func (k *worker) send(ctx context.Context, o *workerObject, value []byte) (*clientv3.TxnResponse, error) {
	ctx, cancel := context.WithTimeout(clientv3.WithRequireLeader(ctx), writeTimeout)
	defer cancel()
	return k.writer.client.Txn(ctx).
		If(clientv3.Compare(clientv3.CreateRevision(namespaceKey), ">", 0),
			clientv3.Compare(clientv3.ModRevision(o.key), "=", o.modRevision)).
		Then(clientv3.OpPut(o.key, string(value))).
		Else(clientv3.OpGet(namespaceKey, clientv3.WithKeysOnly()), clientv3.OpGet(o.key)).Commit()
}

func (k *worker) recordAck(o *workerObject, sha string, revision int64) error {
	o.modRevision = revision
	o.states.ack(sha)
	if err := k.writer.ledger.ack(o.key, sha, revision); err != nil {
		return err
	}
	k.writer.countAck(revision)
	return nil
}

// handleConflict handles a failed transaction by examining the key's current value. It may be this very
// write, whose acknowledgement was lost, or an older state, which means that acknowledged writes
// were lost. If the namespace does not exist, the response came from another cluster.
func (k *worker) handleConflict(o *workerObject, sha string, resp *clientv3.TxnResponse) (bool, error) {
	if resp.Responses[0].GetResponseRange().GetCount() == 0 {
		k.writer.updateStats(func(s *Stats) { s.Refused++ })
		return false, nil
	}
	found, modRevision := "", int64(0)
	for _, kv := range resp.Responses[1].GetResponseRange().GetKvs() {
		found, modRevision = digest(kv.Value), kv.ModRevision
	}
	if found == sha {
		return true, k.recordAck(o, sha, modRevision)
	}
	o.modRevision = modRevision
	lost, foreign := o.states.compare(found)
	if lost == 0 && !foreign {
		return false, nil // only the revision changed, as after a restore
	}
	o.states.fallBack(found)
	k.writer.updateStats(func(s *Stats) { s.Lost += lost })
	return false, k.writer.ledger.lost(o.key, found, lost)
}
