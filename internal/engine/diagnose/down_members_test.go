package diagnose_test

import (
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// withHungMembers returns a cluster whose members all run, and do not respond.
func withHungMembers(change func(w *stories.World, member string)) *stories.World {
	w := stories.HealthyControlPlane().NoEtcd()
	for _, name := range []string{"m1", "m2", "m3"} {
		w.Member(name).Live = cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[cluster.LiveMember]("no answer in time"))
		change(w, name)
	}
	return w
}

func TestWhyMembersAreDown(t *testing.T) {
	fixed := stories.HealthyControlPlane().FailedToStart("m2", time.Minute)
	fixed.Member("m2").Start.Value.Changed = fixed.Facts.At
	for name, c := range map[string]struct {
		world *stories.World
		cause rules.Code
		says  string
		// starts is true if starting or restarting the members is advised.
		starts bool
	}{
		"no known cause": {withHungMembers(func(*stories.World, string) {}), rules.MemberStuck, "is running on m1, m2, m3", true},
		"slow fsyncs in the log": {withHungMembers(func(w *stories.World, m string) {
			w.Logged(m, "etcd", cluster.CauseSlowDisk, 3)
		}), rules.DiskSlow, "too slow", false},
		"slow fsyncs in the metrics": {withHungMembers(func(w *stories.World, m string) {
			w.NoLog(m, "etcd").Member(m).Metrics.Value.FsyncP99 = 8
		}), rules.DiskSlow, "is 8 s", false},
		"a disk that was slow earlier": {withHungMembers(func(w *stories.World, m string) {
			w.Member(m).Metrics.Value.FsyncP99 = 8
			for i := range w.Node(m).Logs {
				w.Node(m).Logs[i].Newest = w.Facts.At
			}
		}), rules.MemberStuck, "is running", true},
		"a start has just failed":     {stories.HealthyControlPlane().FailedToStart("m2", time.Minute), rules.StartFailed, "something new", false},
		"a start failed earlier":      {stories.HealthyControlPlane().FailedToStart("m2", time.Hour), rules.MemberStopped, "something new", true},
		"its setup has changed since": {fixed, rules.MemberStopped, "something new", true},
	} {
		d := diagnose.Diagnose(c.world.Facts)
		if d.Cause.Code != c.cause || !strings.Contains(d.Summary.String(), c.says) || allows(d, diagnose.ActStart) != c.starts {
			t.Errorf("%s: got %s, %s, %q; want %s, %q, start = %t", name, d.Scenario, d.Cause.Code, d.Summary, c.cause, c.says, c.starts)
		}
	}
}
