package demo

import (
	"cmp"
	"context"
	"errors"
	"os"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// Scenario is one way to break a running cluster.
type Scenario struct {
	// Name is the value of the demo's --scenario flag.
	Name string
	// Tune configures the members before they start. It is nil if etcd's defaults are used.
	Tune func(c *Cluster) error
	// Do breaks the cluster while the writer is running. When it returns, the failure is complete and
	// has been checked, and the writer is still running.
	Do func(ctx context.Context, c *Cluster, w *Writer) (Aftermath, error)
}

// Aftermath records what a scenario did. It is the ground truth that a diagnosis is compared with.
type Aftermath struct {
	Scenario string
	// Gone are the members whose data dir was deleted.
	Gone []string
	// Damaged lists the byte ranges that were overwritten.
	Damaged []Damaged
	// Survivor is the member whose files are intact and have every acknowledged write, if there is
	// only one.
	Survivor string
	// Snapshot is the file that was saved before the failure, SnapshotRevision is its last revision, and
	// Newer is the number of acknowledged writes that it lacks.
	Snapshot         string
	SnapshotRevision int64
	Newer            int
	// Acknowledged and Revision are the writer's totals at the time of the failure.
	Acknowledged int
	Revision     int64
	// Notes describe what was done and checked.
	Notes []i18n.Text
}

// Scenarios returns all scenarios, in the order in which the demo presents them.
func Scenarios() []Scenario {
	return []Scenario{
		{Name: "stopped", Do: stopped},
		{Name: "member-lost", Do: memberLost},
		{Name: "majority-lost", Tune: tuneMajorityLost, Do: majorityLost},
		{Name: "power-cut", Tune: tunePowerCut, Do: powerCut},
		{Name: "all-lost", Do: allLost},
		{Name: "no-space", Do: noSpace},
		{Name: "certs-expired", Do: certsExpired},
		{Name: "impostor", Do: impostor},
	}
}

// FindScenario returns the scenario with the given name.
func FindScenario(name string) (Scenario, error) {
	var names []string
	for _, scenario := range Scenarios() {
		if scenario.Name == name {
			return scenario, nil
		}
		names = append(names, scenario.Name)
	}
	return Scenario{}, i18n.Errorf("unknown scenario %q: choose one of %q", name, names)
}

func (a *Aftermath) note(format string, args ...any) {
	a.Notes = append(a.Notes, i18n.Textf(format, args...))
}

// finish adds the writer's totals to a, and wraps err with the scenario's name.
func (a Aftermath) finish(w *Writer, err error) (Aftermath, error) {
	s := w.Stats()
	a.Acknowledged, a.Revision = s.Acked, s.MaxRevision
	if err != nil {
		return a, i18n.Errorf("simulate failure %s: %w", a.Scenario, err)
	}
	return a, nil
}

// destroy kills the named members and deletes their data dirs.
func (a *Aftermath) destroy(c *Cluster, names ...string) error {
	for _, name := range names {
		if err := c.Kill(name); err != nil {
			return err
		}
	}
	for _, name := range names {
		if err := os.RemoveAll(c.DataDir(name)); err != nil {
			return i18n.Errorf("delete data dir of %s: %w", name, err)
		}
		a.Gone = append(a.Gone, name)
	}
	a.note("killed etcd and deleted its data dir on %s", strings.Join(names, ", "))
	return nil
}

func stopped(_ context.Context, c *Cluster, w *Writer) (Aftermath, error) {
	a := Aftermath{Scenario: "stopped"}
	err := c.KillAll()
	a.note("killed all members")
	return a.finish(w, err)
}

// memberLost deletes m3's data dir, while m1 and m2 keep serving.
func memberLost(ctx context.Context, c *Cluster, w *Writer) (Aftermath, error) {
	a := Aftermath{Scenario: "member-lost"}
	err := a.destroy(c, "m3")
	if err == nil {
		err = w.WaitAcked(ctx, 5) // the cluster still has quorum, so writes continue
	}
	return a.finish(w, err)
}

// survivorBatch is how far the survivor's db may lag, so that a recovery has to replay the end of
// its WAL.
const survivorBatch = 10 * time.Second

func tuneMajorityLost(c *Cluster) error {
	return c.Tune("m1", Tuning{BatchInterval: survivorBatch, BatchLimit: 1 << 20})
}

// majorityLost deletes the data dirs of m2 and m3, and leaves m1 running without quorum. It first
// makes m1 the leader, because a leader's WAL has every acknowledged write. A follower may lag, and
// writes that only the destroyed members had could not be recovered.
func majorityLost(ctx context.Context, c *Cluster, w *Writer) (Aftermath, error) {
	a := Aftermath{Scenario: "majority-lost", Survivor: "m1"}
	err := c.MoveLeader(ctx, "m1")
	if err == nil {
		err = w.WaitAcked(ctx, 100)
	}
	if err == nil {
		err = checkLeader(ctx, c, "m1")
	}
	if err == nil {
		err = a.destroy(c, "m2", "m3")
	}
	a.note("m1 was the leader and is still running without quorum; its db is up to %s behind its WAL", survivorBatch)
	return a.finish(w, err)
}

func checkLeader(ctx context.Context, c *Cluster, name string) error {
	leader, err := c.Leader(ctx)
	if err == nil && leader != name {
		err = i18n.Errorf("%s became the leader instead of %s: try again", leader, name)
	}
	return err
}

// impostor deletes m3's data dir and starts m3 as a new single-member cluster, as happens on the
// first control plane node of a kubeadm cluster.
func impostor(ctx context.Context, c *Cluster, w *Writer) (Aftermath, error) {
	a := Aftermath{Scenario: "impostor"}
	err := a.destroy(c, "m3")
	if err == nil {
		m, _ := c.member("m3")
		err = c.launch("m3", "--initial-cluster", "m3="+m.peerURL(), "--initial-cluster-state", "new")
	}
	if err == nil {
		err = c.readyThrough(ctx, "m3")
	}
	if err == nil {
		err = checkOtherCluster(ctx, c, &a)
	}
	return a.finish(w, err)
}

// checkOtherCluster checks that m3 has a different cluster ID than m1, and notes both in a.
func checkOtherCluster(ctx context.Context, c *Cluster, a *Aftermath) error {
	ids := map[string]uint64{}
	for _, name := range []string{"m1", "m3"} {
		client, err := c.Client(name)
		if err != nil {
			return err
		}
		list, err := client.MemberList(ctx)
		if err := errors.Join(err, client.Close()); err != nil {
			return i18n.Errorf("get the member list from %s: %w", name, err)
		}
		ids[name] = list.Header.ClusterId
		a.note("%s is in cluster %x with %d {member|members}", name, list.Header.ClusterId, len(list.Members))
	}
	if ids["m1"] == ids["m3"] {
		return i18n.Errorf("m3 did not form a separate cluster: it has the same cluster ID as m1 (%x)", ids["m1"])
	}
	return nil
}

// certsExpired restarts all members with expired server and peer certificates. The peers reject each
// other, so no member serves.
func certsExpired(ctx context.Context, c *Cluster, w *Writer) (Aftermath, error) {
	a := Aftermath{Scenario: "certs-expired"}
	err := c.expireCertificates(time.Now())
	if err == nil {
		err = c.KillAll()
	}
	if err == nil {
		err = c.Launch()
	}
	if err == nil {
		err = awaitListening(ctx, c)
	}
	if err == nil {
		err = checkNotServing(ctx, c)
	}
	a.note("restarted all members with server and peer certificates that expired yesterday")
	return a.finish(w, err)
}

// awaitListening waits until each member presents a certificate on its peer port.
func awaitListening(ctx context.Context, c *Cluster) error {
	return c.forEachMember(func(name string) (err error) {
		m, _ := c.member(name)
		for range wait.UpTo(ctx, 3*time.Minute, 50*time.Millisecond) {
			if _, err = pki.Served(ctx, m.peerURL(), "peer"); err == nil {
				return nil
			}
		}
		return cmp.Or(ctx.Err(), err)
	})
}

// checkNotServing checks that all members are running but none serves, after waiting two election
// timeouts.
func checkNotServing(ctx context.Context, c *Cluster) error {
	ctx, cancel := context.WithTimeout(ctx, 2*electionTimeout)
	defer cancel()
	return c.forEachMember(func(name string) error {
		if c.readyThrough(ctx, name) == nil {
			return i18n.Errorf("%s is serving although its certificates have expired", name)
		}
		if pids, err := c.findProcesses(name); err != nil || len(pids) == 0 {
			return errors.Join(i18n.Errorf("%s is not running; its log is %s", name, c.LogPath(name)), err)
		}
		return nil
	})
}
