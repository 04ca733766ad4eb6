package retention_test

import (
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

func TestThin(t *testing.T) {
	now := time.Date(2026, 6, 1, 12, 0, 0, 0, time.UTC)
	// A backup's index and ID are its age in hours.
	for name, c := range map[string]struct {
		change func(e []catalog.Entry)
		want   string // the anchors, and the spare copies in order
	}{
		"gaps grow with age":   {func([]catalog.Entry) {}, "0: 5 4 3 2 1 6"},
		"held":                 {func(e []catalog.Entry) { e[3].Holds = []catalog.Hold{{}} }, "0: 5 4 2 1 6"},
		"held for a time":      {func(e []catalog.Entry) { e[3].Holds = []catalog.Hold{{Until: now.Add(time.Hour)}} }, "0: 5 4 2 1 6"},
		"the hold has expired": {func(e []catalog.Entry) { e[3].Holds = []catalog.Hold{{Until: now.Add(-time.Hour)}} }, "0: 5 4 3 2 1 6"},
		"the oldest is locked": {func(e []catalog.Entry) { e[6].Copies[0].LockedUntil = now.Add(time.Hour) }, "0: 5 4 3 2 1"},
		"expired goes first":   {func(e []catalog.Entry) { e[6].Manifest.Created = now.AddDate(-9, 0, 0) }, "0: 6 4 3 2 1 5"},
		"newest are unproven":  {func(e []catalog.Entry) { e[0].Proofs, e[1].Proofs = nil, nil }, "2: 5 4 3 1 6"},
		"proven elsewhere":     {func(e []catalog.Entry) { e[0].Copies[0].Target, e[1].Proofs = "s3", nil }, "2: 5 4 3 6"},
		"damaged":              {func(e []catalog.Entry) { e[0].Copies[0].State = catalog.Damaged }, "1: 5 4 3 2 6"},
		"set back":             {func(e []catalog.Entry) { e[3].Manifest.Revision = 101 }, "0: 5 4 2 1 6"},
		"left behind": {func(e []catalog.Entry) {
			e[0].Manifest.History.LeftBehind = []cluster.LeftHistory{{Backup: e[3].Manifest.ID}}
		}, "0: 5 4 2 1 6"},
		"its loss was accepted": {func(e []catalog.Entry) {
			e[1].Manifest.History.LeftBehind = []cluster.LeftHistory{{Backup: e[3].Manifest.ID}}
			e[0].Manifest.History.Accepted = e[0].Manifest.Created
		}, "0: 5 4 3 2 1 6"},
		"idle":     {func(e []catalog.Entry) { e[3].Manifest.Revision = 100 }, "0: 5 4 3 2 1 6"},
		"replaced": {func(e []catalog.Entry) { e[0].Manifest.Cluster.KubeSystemUID = "new" }, "0 1: 5 4 3 2 6"},
		"close neighbors go first": {func(e []catalog.Entry) {
			for i, hours := range []time.Duration{40, 41, 100} {
				e[4+i].Manifest.Created = now.Add(-hours * time.Hour)
			}
		}, "0: 5 2 4 3 1 6"},
		"none is proven": {func(e []catalog.Entry) {
			for i := range e {
				e[i].Proofs = nil
			}
		}, "0: 5 4 3 2 1 6"},
	} {
		var all []catalog.Entry
		for age := range 7 {
			all = append(all, catalog.Entry{
				Manifest: catalog.Manifest{ID: strconv.Itoa(age), Created: now.Add(-time.Duration(age) * time.Hour), Revision: int64(100 - age),
					Cluster: catalog.Cluster{Name: "prod", ID: "1", KubeSystemUID: "old"}},
				Copies: []catalog.Copy{{Target: "disk", State: catalog.Complete}}, Proofs: []catalog.Proof{{Passed: true, Level: 4}},
			})
		}
		c.change(all)
		slices.Reverse(all)
		ranked := retention.Thin(all, "disk", retention.Default(), now)
		if got := joinIDs(ranked.Anchors) + ": " + joinIDs(ranked.Spare); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func joinIDs(all []catalog.Entry) string {
	var ids []string
	for _, e := range all {
		ids = append(ids, e.Manifest.ID)
	}
	return strings.Join(ids, " ")
}
