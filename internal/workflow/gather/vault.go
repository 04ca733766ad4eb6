package gather

import (
	"context"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// addListing adds what the listing shows without further reads.
func (g *gathering) addListing() {
	g.Facts.Identity, g.HasBackups = g.vault.identity(g.choices.Case), len(g.vault.Catalogue.Entries) > 0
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
	if compared := len(g.Facts.LeftBehind.Value) > 0; !compared {
		g.relist(ctx, g.w.ObserveTimeout())
	}
	g.Facts.Backups, g.Facts.BackupsDown = g.vault.backupFacts(ctx, g.State), g.vault.Down
}

// relist lists the vault once more with a longer limit, if a target ran out of time.
func (g *gathering) relist(ctx context.Context, limit time.Duration) {
	if g.vault.timedOut {
		g.replaceListing(listVault(ctx, g.w, g.vault.cfg, limit))
		g.Tried = slices.DeleteFunc(g.Tried, func(n needs.Need) bool { return n.Kind == needs.LeftBehind })
	}
}

// refreshListing lists the vault again, and reports whether it has newer data. It does so only once, because
// a log can keep growing. It keeps the old listing if a target has failed since.
func (g *gathering) refreshListing(ctx context.Context) (advanced bool) {
	if g.refreshed || g.vault == nil {
		return false
	}
	g.refreshed = true
	l := *g.vault
	again := listVault(ctx, g.w, l.cfg, g.w.ObserveTimeout()/4)
	if again.err != nil || slices.ContainsFunc(again.Down, func(t string) bool { return !slices.Contains(l.Down, t) }) {
		again.close()
		return false
	}
	g.replaceListing(again)
	advanced = !maps.Equal(l.Ends(), g.vault.Ends())
	if !advanced && slices.Equal(l.Down, again.Down) && len(l.Segments) == len(again.Segments) {
		g.vault.logEnds = l.logEnds // finding them again would download the log
		maps.DeleteFunc(g.vault.logEnds, func(_ logKey, found []cluster.BackupFacts) bool { return len(found) == 0 })
	}
	return advanced
}

func (g *gathering) replaceListing(again *listedVault) {
	g.vault.close()
	again.readableLog = g.vault.readableLog
	again.timedOut = false // a slow target gets no further attempt
	*g.vault = *again
	g.addListing()
}

// shippedRevision returns the highest revision in the shipped log, whether or not the diagnosis has read it.
func (g *gathering) shippedRevision(ctx context.Context) int64 {
	if g.vault == nil {
		return 0
	}
	ctx, cancel := context.WithTimeout(ctx, g.w.ObserveTimeout()/4)
	defer cancel()
	return plan.HighestPlausible(backup.ShippedRevisions(ctx, g.vault.Listing, HomeOf(g.observation()))...)
}
