package backup

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

func TestAcceptedBackup(t *testing.T) {
	now := time.Now()
	of := func(name, uid string) catalog.Cluster { return catalog.Cluster{Name: name, KubeSystemUID: uid} }
	var entries []catalog.Entry
	for _, m := range []catalog.Manifest{
		{ID: "from the future", Cluster: of("prod", "a"), Created: now.Add(time.Hour)},
		{ID: "marked", Cluster: of("prod", "b"), Missing: []catalog.Note{{Code: catalog.OtherCluster}}},
		{ID: "unchecked", Cluster: of("prod", "c"), Unchecked: true},
		{ID: "other name", Cluster: of("test", "d")},
		{ID: "without a UID", Cluster: of("prod", "")},
		{ID: "accepted", Cluster: of("prod", "e")},
		{ID: "older", Cluster: of("prod", "f")},
	} {
		entries = append(entries, catalog.Entry{Manifest: m})
	}
	if m, _ := acceptedBackup(entries, "prod", now); m.ID != "accepted" {
		t.Errorf("got backup %q, want \"accepted\"", m.ID)
	}
}
