package plan

import (
	"fmt"
	"time"

	"github.com/salvor-project/salvor/internal/cluster"
	"github.com/salvor-project/salvor/internal/diagnose"
)

// rewindRefusal says why a cluster whose data is intact cannot be put back in time.
func rewindRefusal(f cluster.Facts, d diagnose.Diagnosis) error {
	for _, m := range d.Members {
		if m.State == diagnose.StateUnknown && !f.GivenUp(m.Host) {
			return fmt.Errorf("%w: member %s cannot be seen, and would keep today's data: reach %s, or switch it off and name it with --gone", ErrUnseen, m.Name, m.Host)
		}
	}
	if d.Scenario == diagnose.CertsExpired || d.Scenario == diagnose.Blocked {
		return fmt.Errorf("%w: %s", ErrRefused, d.Summary)
	}
	return nil
}

// rewind says what going back to a moment costs. A cluster that serves goes on writing
// until it is stopped: no number would hold.
func (b *builder) rewind() {
	b.warn("rewind", b.plan.Source.At.UTC().Format(time.RFC3339))
	if l := &b.plan.Loss; alive(b.diag) {
		if l.Revisions.OK {
			l.Revisions = cluster.Unknown[int64]("%d revisions so far, and the cluster still takes writes", l.Revisions.Value)
		}
		l.Objects, l.Proven = cluster.Unknown[int64]("the cluster still takes writes"), false
	}
}
