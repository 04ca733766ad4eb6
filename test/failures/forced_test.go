package failures

import (
	"slices"
	"testing"

	"github.com/salvor-project/salvor/internal/diagnose"
)

// TestForcedAlone starts one member with --force-new-cluster: it lacks the last write that
// the others have acknowledged, and has more than they have soon after.
func TestForcedAlone(t *testing.T) {
	t.Parallel()
	l := newLab(t).up()
	l.put("m1", 5)
	alone := ""
	for _, h := range l.facts().Hosts {
		if m := h.Members[0]; m.Live.Value.Leader != m.Live.Value.MemberID {
			alone = m.Name
		}
	}
	others := slices.DeleteFunc([]string{"m1", "m2", "m3"}, func(n string) bool { return n == alone })
	l.kill(alone)
	l.put(others[0], 1)
	l.kill(others...)
	l.start(alone, "--force-new-cluster")
	l.await(alone)
	l.put(alone, 20)
	l.kill(alone)
	if d := l.diagnose(); d.Scenario != diagnose.Rewound || d.Level.Data != diagnose.DUnknown {
		t.Errorf("all stopped: %s %s, %+v", d.Scenario, d.Level, d.Members)
	}
	l.start(alone) // without the flag
	l.await(alone)
	d := l.diagnose()
	if c, _ := d.Chosen(); d.Scenario != diagnose.Degraded || c.Loss.NoneKnown() {
		t.Errorf("it serves: %s %s, loss %+v, %+v", d.Scenario, d.Level, c.Loss, d.Members)
	}
}
