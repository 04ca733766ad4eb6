package failures

import (
	"context"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/wait"
)

// divergedUnderWrites diagnoses the cluster while a client writes. It leaves the hashes out, as
// Salvor does for a large database.
func (l *lab) divergedUnderWrites() bool {
	ctx, cancel := context.WithCancel(wait.Context(l.t))
	defer cancel()
	c, err := etcd.Dial(ctx, l.member("m1").ClientURLs, l.cfg.Client)
	l.must(err)
	defer c.Close()
	l.must(c.Put(ctx, "busy", "x"))
	var writers sync.WaitGroup
	for range 4 {
		writers.Go(func() {
			for i := 0; i < 5000 && ctx.Err() == nil; i++ {
				_ = c.Put(ctx, "busy", "x") // only the load matters
			}
		})
	}
	f := l.facts()
	cancel()
	writers.Wait()
	for _, h := range f.Hosts {
		for i := range h.Members {
			live := &h.Members[i].Live.Value
			live.Idle = false // in case the writers were slow
			live.HashKV, live.CommonHash = cluster.Known[cluster.HashKV]{}, cluster.Known[cluster.HashKV]{}
		}
	}
	for _, finding := range diagnose.Diagnose(f).Findings {
		if finding.Code == rules.Diverged {
			return true
		}
	}
	return false
}

func TestIntegrationBusyMembersThatWereRestoredAtDifferentRevisions(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	snapshot := l.saveSnapshot("s.db", 1)
	if l.divergedUnderWrites() {
		t.Error("a healthy cluster is reported as diverged")
	}
	l.kill("m1", "m2", "m3")
	l.restore("m1", snapshot, l.restoreFlags("m1")...)
	l.restore("m2", snapshot, l.restoreFlags("m2")...)
	l.restore("m3", snapshot, append(l.restoreFlags("m3"), "--bump-revision=100000", "--mark-compacted")...)
	if !l.up().divergedUnderWrites() {
		t.Error("members that are 100,000 revisions apart are not reported as diverged")
	}
}
