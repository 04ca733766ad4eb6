package gather

import (
	"context"
	"encoding/json"
	"sync/atomic"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube/hazard"
	"github.com/salvor-project/salvor/internal/workflow"
)

// withHost adds an in-process host that reports facts, and counts its observations.
func withHost(t *testing.T, fleet *rpc.Fleet, facts cluster.HostFacts) (*rpc.Fleet, *atomic.Int32) {
	var asked atomic.Int32
	facts.Reached = cluster.Is(cluster.HostInfo{})
	server := transport.Command{Version: "test", Methods: func(string) transport.Methods {
		return transport.Methods{"observe": func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
			asked.Add(1)
			return facts, nil
		}}
	}}
	h := rpc.New(cluster.Host{Name: facts.Name, StateDir: t.TempDir()}, transport.Local{Run: server.Run}, "test")
	t.Cleanup(func() { h.Close() })
	return fleet.With([]*rpc.Host{h}, []cluster.Node{{Host: h.Name}}), &asked
}

func TestListedHostsAreObservedAgainOnlyIfAWorkerHasData(t *testing.T) {
	for _, worker := range []cluster.HostFacts{
		{Name: "plain"},
		{Name: "snapshot", Snapshots: []cluster.SnapshotFacts{{Path: "/etcd.db"}}},
		{Name: "copy", Copies: []cluster.CopyFacts{{}}},
	} {
		w := &workflow.Workflow{Cases: t.TempDir()}
		empty, err := w.Fleet(cluster.Config{})
		if err != nil {
			t.Fatal(err)
		}
		fleet, asked := withHost(t, empty, cluster.HostFacts{Name: "cp"})
		before := workflow.Observe(t.Context(), fleet, workflow.DefaultTimeout, "")
		wider, _ := withHost(t, fleet, worker)
		g := planning(w, wider, "case", needs.State{Facts: before.Facts})
		g.observeAdded(t.Context())
		f := g.Facts
		if h, _ := f.Host(worker.Name); !h.Reached.OK || len(f.Hosts) != 2 || len(f.Config.Hosts) != 2 {
			t.Errorf("%s: got %+v, want the facts and settings of both hosts", worker.Name, f)
		}
		if reuse := worker.Name == "plain"; (asked.Load() == 1) != reuse || f.At.Equal(before.Facts.At) != reuse {
			t.Errorf("%s: cp was observed %d times and the time moved by %s, want reuse: %t", worker.Name, asked.Load(), f.At.Sub(before.Facts.At), reuse)
		}
	}
}

// The data is scanned before the workers are found. If the scan left out their pods, the plan would
// report all of them as missing from the data.
func TestScanRecordsPodsOfUnlistedWorkers(t *testing.T) {
	scan := hazard.New(hazard.Inputs{Inventory: []string{"cp"}})
	scan.Add("/registry/pods/default/web", []byte(`{"apiVersion":"v1","kind":"Pod","metadata":{"name":"web","namespace":"default","uid":"12345678"},"spec":{"nodeName":"worker"}}`))
	if got := scan.Done().Pods; len(got["worker"]) != 1 {
		t.Errorf("got the pods %v, want one on worker", got)
	}
}
