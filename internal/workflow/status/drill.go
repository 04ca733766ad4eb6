package status

import (
	"context"
	"encoding/json"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/drill"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

// drillInterval expects a drill every quarter with about a week of slack, as the audit does.
const drillInterval = 100 * 24 * time.Hour

// readDrill returns the last drill, or the zero value if there has been none.
func readDrill(ctx context.Context, v *backup.Vault, name string) (last drill.Record, err error) {
	found, unverified, err := v.Drills(ctx, name, 1)
	switch {
	case err != nil:
	case len(unverified) > 0:
		err = i18n.Errorf("the last record is unreadable or not trusted")
	case len(found) > 0:
		err = json.Unmarshal(found[0], &last)
	}
	return last, err
}

func checkDrill(last cluster.Known[drill.Record], down []string, now time.Time) Drill {
	const history = "salvor backup drill --history"
	r, known := last.Get()
	if !known {
		return Drill{Check: unknown(last.Explain(), history)}
	}
	d, ago := Drill{At: r.At}, age(r.At, now)
	switch {
	case r.At.IsZero() && len(down) > 0:
		d.Check = unknownOn(down)
	case r.At.IsZero():
		d.Check = remark(i18n.Textf("none yet"), nextDrill)
	case r.Failed():
		d.Check = problem(i18n.Textf("failed %s ago", ago), history)
	case !r.Succeeded():
		d.Check = unknown(i18n.Textf("the last one tested nothing"), nextDrill)
	case len(r.Findings) > 0:
		d.Check = remark(i18n.Textf("%s ago: %s", ago, r.Findings[0].Text), history)
	case now.Sub(r.At) > drillInterval:
		d.Check = remark(i18n.Textf("passed %s ago; the next one is due", ago), nextDrill)
	default:
		d.Check = Passed(verdict.Observed("vault: last drill", last), i18n.Textf("passed %s ago", ago))
	}
	return d
}

// withDrillPrograms completes the suggestion of a drill for a managed cluster, if this machine has no
// API server to run it with.
func withDrillPrograms(c Check, cfg cluster.Config) Check {
	if _, err := drill.Binaries(backup.Expand(cfg.Drill.Programs), cluster.Node{}, drill.Spec{FromObjects: true}); err != nil && c.Next == nextDrill {
		c.Text, c.Next = i18n.Textf("%s; needs a directory with kube-apiserver", c.Text), nextDrill+" --programs DIR"
	}
	return c
}
