package workflow

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/engine/needs"
)

// addListing adds what the listing shows without further reads.
func (g *gathering) addListing() {
	l := g.vault
	g.Facts.Identity = l.identity(g.choices.Case)
	g.Vault = needs.Vault{Ends: map[string]needs.End{}, AcceptedID: l.ClusterIDOf(g.Facts.Identity.Value.Backup)}
	for _, e := range l.Catalogue.Entries {
		id := e.Manifest.Cluster.ID
		if _, known := g.Vault.Ends[id]; !known {
			revision, index := l.End(id)
			g.Vault.Ends[id] = needs.End{Revision: revision, Index: index}
		}
	}
}

// checkSetBack asks the members again, because the vault may have been written after they were observed.
func (g *gathering) checkSetBack(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, g.w.ObserveTimeout()/4)
	defer cancel()
	if _, _, live, err := backup.BestLiveMember(ctx, g.fleet); err == nil && g.MayBeSetBack(live) {
		g.AddSetBack(live, g.vault.backupFacts(ctx, g.State).Value)
	}
}

func (g *gathering) addNewestBackup(ctx context.Context) {
	if g.AwaitsSlowVault() {
		g.relist(ctx, g.w.ObserveTimeout()/2)
	}
	if outageOmitted := g.AddNewest(g.vault.backupFacts(ctx, g.State), g.vault.Down); outageOmitted {
		g.w.Progress.Print("some vault targets did not respond, so the data dirs were not compared with the newest backup")
	}
}

func (g *gathering) addAllBackups(ctx context.Context) {
	// A serving cluster has been compared with this listing, and would be behind any later one.
	if compared := g.Facts.Identity.Value.Revision > 0; !compared {
		g.relist(ctx, g.w.ObserveTimeout())
	}
	g.Facts.Backups, g.Facts.BackupsDown = g.vault.backupFacts(ctx, g.State), g.vault.Down
}

// relist lists the vault once more with a longer limit, if a target ran out of time.
func (g *gathering) relist(ctx context.Context, limit time.Duration) {
	l := g.vault
	if !l.timedOut {
		return
	}
	l.close()
	again := listVault(ctx, g.w, l.cfg, limit)
	again.readableLog = l.readableLog
	*l = *again
	l.timedOut = false // there is no third attempt
	g.addListing()
}
