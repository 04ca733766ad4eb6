package demo

import (
	"context"
	"errors"
	"math/rand/v2"
	"sync"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// DefaultObjects is the default size of a demo cluster.
const DefaultObjects = 5000

// fillWorkers is the number of concurrent writes. etcd batches concurrent requests, so many small
// writers are fast.
const fillWorkers = 128

// leaseTTL, in seconds, is longer than any demo run. kube-apiserver uses one hour for events and 15 s
// for its masterleases.
const leaseTTL = 3600

// Filled summarizes what Fill wrote.
type Filled struct {
	Objects   int
	Revision  int64
	Bytes     int64
	Namespace string
}

// Fill writes the objects of a medium-sized Kubernetes cluster, then updates them until the total
// number of writes reaches revisions. As in kube-apiserver, each write is a transaction that
// compares the object's modification revision. Call it only once per cluster.
func Fill(ctx context.Context, client *clientv3.Client, objects, revisions int) (Filled, error) {
	codec, err := typed.NewCodec()
	if err != nil {
		return Filled{}, err
	}
	all, err := population(codec, objects)
	if err != nil {
		return Filled{}, i18n.Errorf("fill cluster: %w", err)
	}
	leases, err := grantLeases(ctx, client)
	if err != nil {
		return Filled{}, i18n.Errorf("fill cluster: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	f := filler{client: client, leases: leases}
	results := make([]Filled, fillWorkers)
	errs := make([]error, fillWorkers)
	var group sync.WaitGroup
	for n := range fillWorkers {
		group.Go(func() {
			objects, updates := workerShare(all, revisions, n)
			results[n], errs[n] = f.work(ctx, n, objects, updates)
			if errs[n] != nil {
				cancel()
			}
		})
	}
	group.Wait()
	total := Filled{Objects: len(all), Namespace: demoNamespace}
	for _, r := range results {
		total.Bytes += r.Bytes
		total.Revision = max(total.Revision, r.Revision)
	}
	if err := errors.Join(errs...); err != nil {
		return total, i18n.Errorf("fill cluster: %w", err)
	}
	return total, nil
}

// grantLeases creates two leases: one shared by all events, as in kube-apiserver, and one for the
// masterleases.
func grantLeases(ctx context.Context, client *clientv3.Client) (map[leaseClass]clientv3.LeaseID, error) {
	leases := map[leaseClass]clientv3.LeaseID{}
	for _, class := range []leaseClass{eventLease, masterLease} {
		l, err := client.Grant(ctx, leaseTTL)
		if err != nil {
			return nil, err
		}
		leases[class] = l.ID
	}
	return leases, nil
}

// workerShare returns the objects and the number of updates assigned to worker n.
func workerShare(all []storedObject, revisions, n int) (objects []storedObject, updates int) {
	for i := n; i < len(all); i += fillWorkers {
		objects = append(objects, all[i])
	}
	total := max(0, revisions-len(all))
	updates = total / fillWorkers
	if n < total%fillWorkers {
		updates++
	}
	return objects, updates
}

type filler struct {
	client *clientv3.Client
	leases map[leaseClass]clientv3.LeaseID
}

// work creates the objects of worker n, and then makes the given number of updates to them.
func (f filler) work(ctx context.Context, n int, objects []storedObject, updates int) (Filled, error) {
	var done Filled
	modRevisions := make([]int64, len(objects))
	steps := make([]int, len(objects))
	put := func(i int) error {
		value, err := objects[i].value(steps[i])
		if err != nil {
			return err
		}
		rev, err := f.put(ctx, objects[i], value, modRevisions[i])
		modRevisions[i], done.Revision, done.Bytes = rev, max(done.Revision, rev), done.Bytes+int64(len(value))
		steps[i]++
		return err
	}
	var weighted []int // each object's index, repeated according to its churn
	for i := range objects {
		if err := put(i); err != nil {
			return done, err
		}
		for range objects[i].churn {
			weighted = append(weighted, i)
		}
	}
	if len(weighted) == 0 {
		weighted = []int{0}
	}
	r := rand.New(rand.NewPCG(1, uint64(n)))
	for k := 0; k < updates && len(objects) > 0; k++ {
		if err := put(weighted[r.IntN(len(weighted))]); err != nil {
			return done, err
		}
	}
	return done, nil
}

// put writes an object if it is still at modRevision, and returns its new modification revision.
func (f filler) put(ctx context.Context, s storedObject, value []byte, modRevision int64) (int64, error) {
	var options []clientv3.OpOption
	if s.lease != noLease {
		options = append(options, clientv3.WithLease(f.leases[s.lease]))
	}
	resp, err := f.client.Txn(ctx).
		If(clientv3.Compare(clientv3.ModRevision(s.key), "=", modRevision)).
		Then(clientv3.OpPut(s.key, string(value), options...)).
		Else(clientv3.OpGet(s.key)).Commit()
	if err != nil {
		return modRevision, i18n.Errorf("write %s: %w", s.key, err)
	}
	if !resp.Succeeded {
		return modRevision, i18n.Errorf("write %s: the key was modified concurrently", s.key)
	}
	return resp.Header.Revision, nil
}
