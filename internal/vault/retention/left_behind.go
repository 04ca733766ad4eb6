package retention

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// LastCompared returns the latest backup that was compared with its predecessors. Its manifest lists the
// histories that the cluster has left behind.
func LastCompared(entries []catalog.Entry) (last catalog.Manifest, found bool) {
	for _, e := range entries {
		if m := e.Manifest; m.Compared() && m.Order().After(last.Order()) {
			last, found = m, true
		}
	}
	return last, found
}

// LeftBehind returns the last backup of each history that a cluster has left behind without Salvor, until
// an operator accepts that or restores the cluster. The log after such a backup is needed too.
func LeftBehind(all []catalog.Entry, now time.Time) []catalog.Entry {
	needed := map[string]bool{}
	for _, m := range recordsOfLeftBehind(all, now) {
		for _, h := range m.History.LeftBehind {
			needed[h.Backup] = true
		}
	}
	return slices.DeleteFunc(slices.Clone(all), func(e catalog.Entry) bool { return !needed[e.Manifest.ID] })
}

// recordsOfLeftBehind returns the manifests that currently record such histories.
func recordsOfLeftBehind(all []catalog.Entry, now time.Time) (records []catalog.Manifest) {
	for _, group := range Groups(all, now) {
		if m, _ := LastCompared(group); len(m.History.LeftBehind) > 0 {
			records = append(records, m)
		}
	}
	return records
}

// addLeftBehindReasons keeps the histories that were left behind, and the backups that record them.
func addLeftBehindReasons(all []catalog.Entry, now time.Time, reasons map[string][]catalog.Note) {
	for _, e := range LeftBehind(all, now) {
		reasons[e.Manifest.ID] = append(reasons[e.Manifest.ID], note(KeepLeftBehind))
	}
	for _, m := range recordsOfLeftBehind(all, now) {
		reasons[m.ID] = append(reasons[m.ID], note(KeepRecord))
	}
}
