package history

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// ErrNoRewind reports that a case has not replaced newer data.
var ErrNoRewind = i18n.Errorf("it has not replaced a member's data with older data")

// Rewound lists the changes that a restore or a downgrade took away, without those of a kubeadm upgrade. It
// compares the restored data with the data dir that the case moved aside.
func Rewound(ctx context.Context, dir casefile.Directory, o objects.Options, q Query) (List, error) {
	c, err := dir.Load()
	if err != nil {
		return List{}, err
	}
	if c.Plan == nil || c.Facts == nil {
		return List{}, i18n.Errorf("case %s: %w", dir.Name(), ErrNoRewind)
	}
	replaced, found := c.Plan.ReplacedData(*c.Facts)
	if !found {
		return List{}, i18n.Errorf("case %s: %w", dir.Name(), ErrNoRewind)
	}
	o.Scratch = q.Scratch
	newer, err := objects.Open(ctx, replaced.String(), o)
	if err != nil {
		return List{}, i18n.WithHint(err, "the newer data exists only until `salvor case cleanup` or `salvor case rollback`")
	}
	defer newer.Close()
	restored, err := objects.Open(ctx, c.Plan.Source.ID, o)
	if err != nil {
		return List{}, err
	}
	defer restored.Close()
	r := reading{sources: []Source{{Kind: Rewind, Name: replaced.String(), From: restored.Info().At, To: newer.Info().At}}}
	err = r.compare(ctx, restored, newer, "kubeadm")
	return r.list(q), err
}

// RecoveredLeftBehind reports whether a case has restored a history that the cluster had left behind. The
// data that it replaced is then no continuation of the restored data.
func RecoveredLeftBehind(dir casefile.Directory, p plan.Plan) bool {
	var f cluster.Facts
	return dir.Read(casefile.FactsFile, &f) == nil && selection.IsLeftBehind(f, p.Source)
}
