package cli

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/salvor-project/salvor/internal/backup/timeline"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// deleteNamespace writes what an API server does: the mark, an update that loses its
// conflict with that, the objects, the namespace. It gives the revision and a time before.
func (s *shipping) deleteNamespace() (before int64, at time.Time) {
	const key, namespace = "/registry/namespaces/till", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"till"%s}}`
	made := s.put(key, fmt.Sprintf(namespace, ""))
	for i := range 3 {
		before = s.put(fmt.Sprint("/registry/configmaps/till/c", i), fmt.Sprintf(`{"apiVersion":"v1","kind":"ConfigMap","metadata":{"namespace":"till","name":"c%d",`+
			`"managedFields":[{"manager":"helm","time":"2026-01-01T00:00:00Z"}]}}`, i))
	}
	s.current()
	at = time.Now()
	for _, more := range []string{`,"deletionTimestamp":"2026-01-01T00:00:00Z"`, ""} {
		_, err := s.client.Txn(s.t.Context()).If(clientv3.Compare(clientv3.ModRevision(key), "=", made)).Then(clientv3.OpPut(key, fmt.Sprintf(namespace, more))).Commit()
		check(s.t, err)
	}
	for _, gone := range []string{"/registry/configmaps/till/c0", "/registry/configmaps/till/c1", "/registry/configmaps/till/c2", key} {
		_, err := s.client.Delete(s.t.Context(), gone)
		check(s.t, err)
	}
	return before, at
}

// quiet waits until the agent's first backups have ended, and with them its own writes.
func (s *shipping) quiet() {
	s.current()
	s.eventually(func() error {
		r, err := s.client.Get(s.t.Context(), "/salvor/agent")
		if err == nil && r.Count > 0 {
			err = os.ErrExist
		}
		return err
	})
}

// TestIntegrationAnyMoment finds the moment before a mistake, names it in every way, and puts a
// healthy cluster back to it; then it takes that back, and loses everything.
func TestIntegrationAnyMoment(t *testing.T) {
	s := newShipping(newKeeping(t))
	s.must(codeNoCandidate, "recover", "--at", "1m").says(t, "holds no backup")
	s.run(0)
	s.quiet()
	before, at := s.deleteNamespace()
	end := s.put("later", "work")
	s.current()

	var d timelineDocument
	s.document(codeOK, &d, "timeline")
	if len(d.Events) != 1 || d.Events[0].Kind != timeline.NamespaceDeleted || d.Events[0].Count != 3 || d.Events[0].RevisionBefore != before ||
		!slices.Contains(d.Writers, timeline.Writer{Manager: "helm", Resource: "configmaps", Writes: 3}) {
		t.Errorf("the timeline is %+v, want one deletion behind revision %d", d, before)
	}
	s.must(codeOK, "timeline").prints(t, fmt.Sprint(before, " delete/namespaces/till"))
	s.restores("newest@"+at.Format(time.RFC3339Nano), before)
	s.restores(fmt.Sprint("newest@", before-1), before-1)
	s.restores("newest@delete/configmaps/till/c1", before+2)
	s.restores("newest@end", end)
	s.must(codeOK, "snapshot", "ls", "vault:newest@delete/ns/till", "/registry/configmaps/till/").prints(t, "c0", "c2")

	s.must(codeUsage, "recover", "--at", "noon").says(t, "15:04")
	s.must(codeUsage, "recover", "--at", "1m", "--revision", "5").says(t, "exclude")
	s.must(codeUsage, "recover", "--before", "delete/pods/web").says(t, "delete/pods/NAMESPACE/NAME")
	s.must(codeNoCandidate, "recover", "--at", "2h").says(t, "its log covers")
	s.must(codeNoCandidate, "recover", "--revision", "99999999").says(t, fmt.Sprint("is ", end))
	s.must(codeNoCandidate, "recover", "--before", "delete/namespaces/tilt").says(t, "no deletion")
	s.must(codeStopped, "recover", "--before", "delete/namespaces/till", "--accept-loss", "1000").prints(t, "The whole cluster goes back")
	rewind := s.folder().Dir
	s.must(codeOK, "apply", rewind, "--accept-loss", "unknown")
	s.connect()
	s.has("later", "")
	if got := s.load().Plan.Source.Revision.Value; got != before {
		t.Errorf("it went back to revision %d, want %d", got, before)
	}
	if n := s.current()[0].Timeline.Number(); n != 2 {
		t.Errorf("timeline %d after a restore", n)
	}
	s.restores(fmt.Sprint("newest@", end), end) // the old timeline is kept
	abandoned := s.put("in", "the second timeline")
	s.current()

	s.must(codeOK, "rollback", rewind, "--accept-loss", "unknown")
	check(t, s.cluster.KillAll())
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	s.put("after", "the rollback")
	s.current()
	s.restores(fmt.Sprint("newest@", abandoned), abandoned)
	s.lose(allMembers...)
	s.recovered() // not from the second timeline, whose revisions are the highest
	s.has("later", "work")
	s.has("after", "the rollback")
}

// TestIntegrationLogJoinsSurvivors: whichever of a disk and the shipped log goes further counts, and
// a log without a db goes on from the vault's.
func TestIntegrationLogJoinsSurvivors(t *testing.T) {
	s := newShipping(newKeeping(t))
	s.run(0)
	s.current()
	check(t, s.cluster.Kill("m3"))
	s.put("only", "in the vault")
	s.current()
	s.lose("m1", "m2")
	_, e := s.recovered()
	e.prints(t, "goes further than every surviving disk")
	s.has("only", "in the vault")
	s.must(codeOK, "cleanup", s.folder().Name(), "--yes")

	s.current()
	s.kill(0)
	s.connect("m3")
	s.put("only", "on the disk")
	s.put("and", "committed there")
	s.lose("m1", "m2")
	s.must(codeOK, "plan")
	if c := s.load().Plan.Source; c.ID != "survivor:m3" || c.Base != nil {
		t.Errorf("a survivor that is ahead: %+v", c)
	}
	check(t, os.Remove(filepath.Join(s.cluster.DataDir("m3"), "member", "snap", "db")))
	s.recovered()
	s.has("only", "on the disk")
}

// TestIntegrationGapIsToldAnsweredAndClosed has a follower ship that got a snapshot while no agent ran.
func TestIntegrationGapIsToldAnsweredAndClosed(t *testing.T) {
	s := newShipping(newKeeping(t))
	check(t, s.cluster.KillAll())
	for _, m := range allMembers {
		check(t, s.cluster.Tune(m, demo.Tuning{SnapshotCount: 500}))
	}
	check(t, s.cluster.Start(t.Context()))
	s.run(0)
	s.quiet()
	s.kill(0)
	check(t, s.cluster.Kill("m3"))
	s.connect("m1")
	inGap := s.put("in", "the gap")
	var wg sync.WaitGroup
	for range 100 {
		wg.Go(func() {
			for range 62 {
				s.put("filler", "x")
			}
		})
	}
	wg.Wait()
	check(t, s.cluster.KillAll())
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	s.run(2)
	s.hears("log-gap disk1")
	if g := s.current()[0].Gap; g == nil || g.To-g.From < 1000 || !strings.Contains(g.Why, "member m3") {
		t.Fatalf("the gap is %+v", g)
	}
	s.must(codeNoCandidate, "plan", "--revision", fmt.Sprint(inGap)).says(t, "the nearest revision")
	s.run(1)
	s.eventually(func() error {
		if g := s.current()[0].Gap; g != nil {
			return fmt.Errorf("%+v is still open", g)
		}
		return nil
	})
	s.restores(fmt.Sprint("newest@", inGap), inGap)
}

// TestIntegrationTargetAwayAndClockBack: a disk that is unmounted stops nobody, gets nothing, is
// told of, and catches up. A clock that is set back meanwhile loses nothing.
func TestIntegrationTargetAwayAndClockBack(t *testing.T) {
	s := newShipping(newKeeping(t))
	s.run(0)
	s.quiet()
	check(t, os.Rename(s.path("disk2"), s.path("unmounted")))
	check(t, os.MkdirAll(s.path("disk2"), 0o700))
	s.put("while", "it is away")
	s.current("disk1")
	twice := time.Now()
	s.put("before", "the clock is set")
	s.current("disk1")
	check(t, os.WriteFile(s.orders.ClockBack, nil, 0o600))
	back := s.put("an hour", "ago")
	s.current("disk1")
	s.restores("newest@end", back)
	s.hears("log-behind disk2")
	check(t, s.agents[0].shows(`salvor_log_state{target="disk2",state="behind"} 1`))
	s.must(codeFindings, "vault", "status").prints(t, "target disk1 is current", "target disk2 has stopped")
	if written, _ := filepath.Glob(s.path("disk2", "log", "*", "*", "*", "*")); len(written) > 1 { // one may have been on its way
		t.Errorf("written into an empty mount point: %v", written)
	}
	check(t, os.RemoveAll(s.path("disk2")))
	check(t, os.Rename(s.path("unmounted"), s.path("disk2")))
	s.hears("log-current disk2")
	s.restores(fmt.Sprint("newest@", back), back, "--target", s.path("disk2"))
	check(t, os.Remove(s.orders.ClockBack))
	s.put("the clock", "is right again")
	s.current()
	s.must(codeError, "plan", "--at", twice.Format(time.RFC3339Nano)).says(t, "came 2 times")

	s.kill(0)
	s.put("with", "no agent")
	var d statusDocument
	if s.document(codeFindings, &d, "vault", "status"); d.Log[0].State != raftlog.Behind || d.Log[0].BehindSeconds < 10 {
		t.Errorf("without an agent: %+v", d.Log)
	}
}

// TestIntegrationDisksPutBackBehindTheLog puts all disks back in time. While they stand still the
// log tells on them; started, they begin a new timeline under their old cluster ID, and
// the old one goes when its time is over.
func TestIntegrationDisksPutBackBehindTheLog(t *testing.T) {
	s := newShipping(newKeeping(t))
	s.run(0)
	s.quiet()
	check(t, s.cluster.KillAll())
	for _, m := range allMembers {
		check(t, os.CopyFS(s.path("volume", m), os.DirFS(s.cluster.DataDir(m))))
	}
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	for range 50 {
		s.put("history", "first")
	}
	old := s.current()[0].Timeline
	s.kill(0)
	s.lose(allMembers...)
	for _, m := range allMembers {
		check(t, os.Rename(s.path("volume", m), s.cluster.DataDir(m)))
	}
	s.must(codeFindings, "diagnose").prints(t, "two histories", "--source vault:newest@end")
	check(t, s.cluster.Start(t.Context()))
	s.connect()
	for range 80 {
		s.put("history", "second")
	}
	s.run(0)
	if now := s.current()[0].Timeline; now.Number() != 2 {
		t.Fatalf("another history goes on in timeline %s", now)
	}
	s.quiet()
	end := s.put("history", "second, to its end")
	s.current()
	s.kill(0)
	s.must(codeOK, "vault", "prune")
	kept := exists(s.path("disk1", "log", "demo", string(old)))
	s.configure(func(c *cluster.Config) { c.Vault.Log.Keep = cluster.Span(time.Millisecond) })
	s.must(codeOK, "vault", "prune")
	if !kept || exists(s.path("disk1", "log", "demo", string(old))) {
		t.Errorf("the old timeline was kept in its time: %v; and has to be gone now", kept)
	}
	s.restores("newest@end", end)
}
