package backups

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Points describes what a cluster can be restored to.
type Points struct {
	// ListedAt is when the listing of the vault began.
	ListedAt time.Time
	// Backups are those under the cluster's name, newest first.
	Backups []backup.Candidate
	// Covered are the periods that the shipped log covers, oldest first. They do not overlap.
	Covered []Period
	// ShipEvery is the configured interval of WAL shipping, or zero if it is off.
	ShipEvery time.Duration
	// Problems include the targets that did not respond.
	Problems []i18n.Text
	// KeyErr is why the data cannot be decrypted, or nil if there is a private key.
	KeyErr error
	// Managed is true if the cluster's etcd cannot be restored, but only its objects.
	Managed bool

	catalogue vault.Catalogue
}

// ListPoints lists the vault. It needs no private key, and downloads neither a backup nor the log.
// It fails if no target responds, and with backup.ErrNoVault if there is none.
func ListPoints(ctx context.Context, w *workflow.Workflow) (Points, error) {
	cfg, err := w.Config()
	if err != nil {
		return Points{}, err
	}
	v, err := backup.OpenVault(cfg, backup.Options{ListWithin: w.ObserveTimeout()})
	if err != nil {
		return Points{}, err
	}
	defer v.Close()
	p := Points{ListedAt: time.Now(), ShipEvery: time.Duration(v.Config.Log.Every), Managed: cfg.Managed != nil}
	listing, err := v.ListCluster(ctx, cfg.Cluster)
	if err != nil {
		return Points{}, err
	}
	p.catalogue, p.Problems = listing.Catalogue, problemsOf(listing)
	log := pitr.Of(v, listing)
	p.Backups, p.Covered = listing.Candidates(v.Home), mergeReaches(log.Reaches())
	if n := len(p.Covered); n > 0 && p.LogBehind() && hasEveryWrite(ctx, w, cfg, log) {
		p.Covered[n-1].To = p.ListedAt
	}
	slices.SortStableFunc(p.Backups, func(a, b backup.Candidate) int { return b.Created.Compare(a.Created) })
	_, p.KeyErr = v.Identities()
	return p, nil
}

// idleCheckTimeout limits how long unreachable hosts delay the listing.
const idleCheckTimeout = 5 * time.Second

// hasEveryWrite reports whether the live cluster confirms that it has been idle since the end of the log.
func hasEveryWrite(ctx context.Context, w *workflow.Workflow, cfg cluster.Config, log *pitr.Log) bool {
	ctx, cancel := timelimit.WithTimeout(ctx, idleCheckTimeout)
	defer cancel()
	end, err := log.End(ctx)
	if err != nil || end.Superseded {
		return false
	}
	live, err := liveMember(ctx, w, cfg)
	return err == nil && live.Linearizable.Value && end.Base.Timeline().Of(live.ClusterID.String()) && live.AppliedIndex == end.Index
}

// problemsOf leaves out what is normal: interrupted uploads, and removable media that are not inserted.
func problemsOf(l backup.Listing) (all []i18n.Text) {
	explained := map[string]bool{}
	for _, p := range l.Catalogue.Problems {
		down := p.Code == vault.TargetDown
		if absent := down && !slices.Contains(l.Down, p.Target); absent || p.Code == vault.Leftover {
			continue
		}
		explained[p.Target] = explained[p.Target] || down
		all = append(all, backup.ProblemText(p))
	}
	for _, name := range l.Down {
		if !explained[name] {
			all = append(all, i18n.Textf("target %s is not responding, and may have more of the log", name))
		}
	}
	return all
}

// LogBehind reports whether WAL shipping is on, but nothing recent is covered.
func (p Points) LogBehind() bool {
	return p.ShipEvery > 0 && (len(p.Covered) == 0 || p.ListedAt.Sub(p.Covered[len(p.Covered)-1].To) > p.ShipEvery+raftlog.Slack)
}
