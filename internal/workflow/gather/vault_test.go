package gather

import (
	"context"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

func TestVaultIsListedAgainAfterALongDownload(t *testing.T) {
	world := objectstest.New(t)
	world.Backup()
	fleet, err := world.Fleet(world.Config)
	if err != nil {
		t.Fatal(err)
	}
	defer fleet.Close()
	g, end := &gathering{w: &workflow.Workflow{Timeout: 3 * time.Minute}, fleet: fleet}, cluster.VaultSource(pitr.Newest)
	g.observe(t.Context())
	defer g.vault.close()
	g.vault.Listing = backup.Listing{} // as if the backup arrived during the download
	download := func(context.Context, cluster.Source) (cluster.StagedFile, error) {
		g.Facts.At = g.Facts.At.Add(-time.Hour)
		return cluster.StagedFile{Host: "h", Path: world.Snapshot()}, nil
	}
	for kept := range 2 { // the first copy is outdated
		g.Tried = []needs.Need{{Kind: needs.Copy, Source: end}}
		if err := g.stage(t.Context(), end, download); err != nil {
			t.Fatal(err)
		}
		if len(g.vault.Ends()) != 1 || len(g.staged) != kept || len(g.Tried) != kept {
			t.Errorf("got ends %v, staged %v and tried %v; want the backup and %d copies", g.vault.Ends(), g.staged, g.Tried, kept)
		}
	}
}
