package gather

import (
	"cmp"
	"context"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/vault/replay"
)

// fetchOn returns a function that has a host read a large backup from the vault itself. If that fails, the
// caller fetches the backup, which also handles any damage.
func (g *gathering) fetchOn(to cluster.Host, v *backup.Vault) pitr.Delegate {
	return func(ctx context.Context, c backup.Candidate, log replay.Log) (replay.Result, bool) {
		identities, err := v.Identities()
		if err != nil || !g.w.Rebuild.AvoidsCopies(c.Bytes) {
			return replay.Result{}, false
		}
		var r replay.Result
		h, hostErr := g.fleet.Host(to.Name)
		job, err := v.JobFor(ctx, to, c, log)
		if err = cmp.Or(hostErr, err); err == nil {
			g.w.Progress.Print("%s is reading backup %s (%s) from the vault …", to.Name, c.ID, i18n.Size(c.Fetch))
			r, err = h.Replay(ctx, g.fleet.Config, g.choices.Case, job, func(l crypt.Locks) crypt.FileKeys { return l.Open(identities) }, g.showFetching())
		}
		if err != nil && ctx.Err() == nil {
			g.w.Progress.Print("the data goes through this machine, because %s cannot read it: %s", to.Name, err)
		}
		return r, err == nil
	}
}

// showFetching returns nil if progress is not shown.
func (g *gathering) showFetching() func(transport.Progress) {
	if g.w.Progress.Fetching != nil {
		if show := g.w.Progress.Fetching(); show != nil {
			return func(p transport.Progress) { show(p.Done, p.Total) }
		}
	}
	return nil
}
