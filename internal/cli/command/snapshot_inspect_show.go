package command

import (
	"fmt"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/engine/report"
)

// knownRow adds a row with the value of a fact, or with the reason why it is unknown.
func knownRow[T any](s *console.Sheet, label i18n.Text, k cluster.Known[T]) {
	if !k.OK {
		s.Row(label, "unknown: %s", k.Explain())
		return
	}
	s.Row(label, "%v", k.Value)
}

func dataDirRows(s *console.Sheet, d cluster.DataDir) {
	s.Row(i18n.Textf("state"), "%s", d.State)
	s.Row(i18n.Textf("size"), "%s", i18n.Size(d.Bytes))
	knownRow(s, i18n.Textf("cluster ID"), d.ClusterID)
	knownRow(s, i18n.Textf("member ID"), d.MemberID)
	dbRows(s, d.DB)
	walRows(s, d)
	if !d.Modified.IsZero() {
		s.Row(i18n.Textf("modified"), "%s", d.Modified.UTC().Format(time.RFC3339))
	}
}

func dbRows(s *console.Sheet, k cluster.Known[cluster.DB]) {
	if !k.OK {
		s.Row(i18n.Verbatim("db"), "unknown: %s", k.Explain())
		return
	}
	db := k.Value
	s.Row(i18n.Verbatim("revision"), "%d, compacted at %d", db.Revision, db.CompactRevision)
	if db.Term > 0 {
		s.Row(i18n.Textf("applied entry"), "%d of term %d", db.ConsistentIndex, db.Term)
	} else {
		s.Row(i18n.Textf("applied entry"), "%d (etcd 3.4 and older do not record its term)", db.ConsistentIndex)
	}
	if db.InUse > 0 {
		s.Row(i18n.Verbatim("db"), "%s, %s in use, pages of %d {byte|bytes}", i18n.Size(db.Size), i18n.Size(db.InUse), db.PageSize)
	} else {
		s.Row(i18n.Verbatim("db"), "%s, pages of %d {byte|bytes}", i18n.Size(db.Size), db.PageSize)
	}
	s.Row(i18n.Textf("versions"), "cluster %s, storage %s", console.NameOrNone(db.ClusterVersion), console.NameOrNone(db.StorageVersion))
	for _, m := range db.Members {
		kind := "voter"
		if m.Learner {
			kind = "learner"
		}
		s.Row(i18n.Textf("member"), "%s %s %s %s", m.ID, console.NameOrNone(m.Name), kind, strings.Join(m.PeerURLs, ","))
	}
	if n := len(db.RemovedMembers); n > 0 {
		s.Row(i18n.Textf("removed members"), "%d", n)
	}
	for _, al := range db.Alarms {
		s.Row(i18n.Textf("ALARM"), "%s of member %s", al.Type, al.MemberID)
	}
	if db.AuthEnabled {
		s.Row(i18n.Textf("auth"), "enabled")
	}
}

func walRows(s *console.Sheet, d cluster.DataDir) {
	if !d.Log.OK {
		s.Row(i18n.Verbatim("WAL"), "unknown: %s", d.Log.Explain())
		return
	}
	l := d.Log.Value
	s.Row(i18n.Textf("hard state"), "term %d, vote %s, commit %d", l.Term, l.Vote, l.Commit)
	s.Row(i18n.Verbatim("WAL"), "entries %d to %d (term %d) in %d {file|files}", l.FirstIndex, l.LastIndex, l.LastTerm, len(l.Segments))
	for _, g := range l.Segments {
		s.Row(i18n.Text{}, "%s %s, %d {entry|entries}", g.Name, i18n.Size(g.Size), g.Entries)
	}
	s.Row(i18n.Textf("replays to"), "entry %d of term %d; up to %d {revision|revisions} beyond the db", l.ReachIndex, l.ReachTerm, l.RevisionsBeyondDB)
}

// damageRows lists the damage. readWhole says whether every page of the db was read.
func damageRows(s *console.Sheet, list []cluster.Damage, readWhole bool) {
	for _, d := range list {
		if d.Offset >= 0 {
			s.Row(i18n.Textf("DAMAGE"), "%s: %s at byte %d: %s", d.Kind, d.File, d.Offset, d.Explain())
		} else {
			s.Row(i18n.Textf("DAMAGE"), "%s: %s: %s", d.Kind, d.File, d.Explain())
		}
	}
	switch {
	case len(list) > 0:
	case readWhole:
		s.Row(i18n.Textf("damage"), "none found")
	default:
		s.Row(i18n.Textf("damage"), "unknown: the db was not read in full")
	}
}

func inventoryRows(s *console.Sheet, v *dbInventory) {
	if v == nil {
		return
	}
	s.Row(i18n.Textf("live"), "%d {key|keys}, %s; %d with a lease, %d unreadable", v.Keys, i18n.Size(v.LiveBytes), v.Leased, v.Unreadable)
	for _, part := range []struct {
		title i18n.Text
		list  []prefixUsage
	}{{i18n.Textf("RESOURCE"), v.Resources}, {i18n.Textf("LARGEST PREFIXES"), v.Fattest}} {
		fmt.Fprintf(s, "\n  %s %s %s %s\n", report.Pad(part.title.In(s.Lang), 52), report.Pad(i18n.Textf("KEYS").In(s.Lang), -9),
			report.Pad(i18n.Textf("BYTES").In(s.Lang), -11), report.Pad(i18n.Textf("NEWEST").In(s.Lang), -12))
		for _, x := range part.list {
			fmt.Fprintf(s, "  %-52s %9d %11s %12d\n", cluster.PrintableKey(x.Prefix), x.Keys, i18n.Size(x.Bytes), x.NewestRevision)
		}
	}
}
