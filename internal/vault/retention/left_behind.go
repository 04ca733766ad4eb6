package retention

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// Record is a history that a cluster has left behind without Salvor.
type Record struct {
	cluster.LeftHistory
	// In is the ID of the latest backup that records it.
	In string
}

// LastCompared returns the latest backup that was compared with its predecessors, or the zero manifest.
func LastCompared(entries []catalog.Entry) (last catalog.Manifest) {
	for _, e := range entries {
		if m := e.Manifest; m.Compared() && m.Order().After(last.Order()) {
			last = m
		}
	}
	return last
}

// Records returns the histories that one cluster's backups record, and whose loss no operator has accepted.
// Any backup of the present etcd cluster counts, because a later one may not have seen it: a target was
// down, or an earlier release took it.
func Records(entries []catalog.Entry) (all []Record) {
	last := LastCompared(entries)
	var recorders []catalog.Manifest
	var accepted time.Time
	for _, e := range entries {
		if m := e.Manifest; m.Cluster.ID == last.Cluster.ID || m.Order().After(last.Order()) {
			recorders, accepted = append(recorders, m), slices.MaxFunc([]time.Time{accepted, m.History.Accepted}, time.Time.Compare)
		}
	}
	slices.SortStableFunc(recorders, func(a, b catalog.Manifest) int { return b.Order().Compare(a.Order()) })
	for _, m := range recorders {
		for _, h := range m.History.LeftBehind {
			isNew := m.History.Accepted.Equal(accepted) || h.Until.After(accepted) && m.Order().After(accepted)
			if isNew && !slices.ContainsFunc(all, func(r Record) bool { return r.Is(h) }) {
				all = append(all, Record{h, m.ID})
			}
		}
	}
	return all
}

// LeftBehind returns the last backup of each history that a cluster has left behind without Salvor, until
// an operator accepts that or restores the cluster. The log after such a backup is needed too.
func LeftBehind(all []catalog.Entry, now time.Time) []catalog.Entry {
	needed := map[string]bool{}
	for _, r := range recordsOfAll(all, now) {
		needed[r.Backup] = true
	}
	return slices.DeleteFunc(slices.Clone(all), func(e catalog.Entry) bool { return !needed[e.Manifest.ID] })
}

func recordsOfAll(all []catalog.Entry, now time.Time) (records []Record) {
	for _, group := range Groups(all, now) {
		records = append(records, Records(group)...)
	}
	return records
}

// addLeftBehindReasons keeps the histories that were left behind, and the backups that record them.
func addLeftBehindReasons(all []catalog.Entry, now time.Time, reasons map[string][]catalog.Note) {
	add := func(id string, code Code) {
		if !slices.ContainsFunc(reasons[id], func(n catalog.Note) bool { return Code(n.Code) == code }) {
			reasons[id] = append(reasons[id], note(code))
		}
	}
	for _, r := range recordsOfAll(all, now) {
		add(r.Backup, KeepLeftBehind)
		add(r.In, KeepRecord)
	}
}
