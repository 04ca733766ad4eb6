package selection_test

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// This file turns a model into what an observation would find.

func memberName(i int) string { return fmt.Sprint("m", i+1) }

func memberID(e *entry, i int) cluster.ID { return e.clusterID<<8 + cluster.ID(i) }

func (e *entry) members() (list []cluster.MemberEntry) {
	for i := range 3 {
		if i == 0 || !e.alone {
			list = append(list, cluster.MemberEntry{ID: memberID(e, i), Name: memberName(i), PeerURLs: []string{"https://" + memberName(i) + ":2380"}})
		}
	}
	return list
}

func (e *entry) dbFacts() (cluster.Known[cluster.DB], cluster.Known[cluster.Hazards]) {
	if e == nil {
		return cluster.Unknown[cluster.DB]("bad page"), cluster.Known[cluster.Hazards]{}
	}
	db, objects := cluster.DB{ConsistentIndex: e.index, Term: e.term, Revision: e.revision, Members: e.members()}, cluster.Hazards{}
	if e.forced > 0 {
		db.RemovedMembers = []cluster.ID{memberID(e, 1), memberID(e, 2)}
	}
	for _, x := range slices.Backward(e.path()) {
		switch {
		case x.key == "":
			continue
		case x.key == "kube-system":
			objects.Founded, objects.Objects = x.at, 1
		case x.byUser && !x.deletes:
			objects.Objects++
		}
		objects.System, objects.Renewed = x.uid, x.at
	}
	return cluster.Is(db), cluster.Is(objects)
}

// logged returns the entries in the WAL, oldest first.
func (d disk) logged() (all []*entry) {
	for _, e := range slices.Backward(d.wal.path()) {
		if e.restored == d.wal.restored && e.index > d.purged {
			all = append(all, e)
		}
	}
	return all
}

func (d disk) has(kind cluster.DamageKind) bool { return slices.Contains(d.damage, kind) }

func (d disk) logFacts(hasAuth bool) cluster.Log {
	log := cluster.Log{Term: d.wal.term, Commit: d.commit.index, FirstIndex: d.purged + 1, LastIndex: d.wal.index, LastTerm: d.wal.term,
		ReachIndex: d.wal.index, ReachTerm: d.wal.term, Intact: !d.has(cluster.DamageWAL), Exact: d.damage == nil && !hasAuth,
		FromBootstrap: d.purged+d.wal.restored == 0}
	if d.purged == 0 {
		log.Restored = d.wal.restored
	}
	if d.wal.forced > d.purged {
		log.Forced = []uint64{d.wal.forced}
	}
	if d.db.includes(d.wal) && !d.has(cluster.DamageOtherLog) {
		log.ReachIndex, log.ReachTerm = d.db.index, d.db.term
	}
	for _, e := range d.logged() {
		if log.TermAt(e.index) != e.term {
			log.Terms = append(log.Terms, cluster.TermStart{Term: e.term, From: e.index})
		}
		if e.key == "" && !e.failed {
			if !log.Intact && !d.db.includes(e) {
				log.EntriesWithoutWrites++
			}
			continue
		}
		log.Writes++
		if !d.db.includes(e) && !d.has(cluster.DamageOtherLog) && (!e.failed || !log.Exact) {
			log.RevisionsBeyondDB++
		}
		if term := &log.Terms[len(log.Terms)-1]; term.Sum == 0 && d.commit.includes(e) {
			term.Sum = e.id
		}
	}
	return log
}

func (d disk) facts(member int, hasAuth bool) (cluster.Known[cluster.DataDir], cluster.Known[cluster.Hazards]) {
	dir, objects := cluster.DataDir{State: cluster.DirAbsent}, cluster.Known[cluster.Hazards]{}
	if newest := cmp.Or(d.wal, d.db); newest != nil {
		dir.State, dir.Modified = cluster.DirData, newest.at
		d = d.readable()
		dir.DB, objects = d.db.dbFacts()
	}
	if d.wal != nil {
		dir.ClusterID, dir.MemberID, dir.Log = cluster.Is(d.wal.clusterID), cluster.Is(memberID(d.wal, member)), cluster.Is(d.logFacts(hasAuth))
	}
	for _, kind := range d.damage {
		dir.Damage = append(dir.Damage, cluster.Damage{Kind: kind})
	}
	return cluster.Is(dir), objects
}

func (m *model) observeMember(w *stories.World, i int) {
	d, f := m.disks[i], w.Member(memberName(i))
	f.Disk, f.Hazards = d.facts(i, m.hasAuth || d.restarted) // a locked db allows no forecast
	if d.restarted {
		f.Live = cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[cluster.LiveMember]("timed out"))
		return
	}
	if !d.serving {
		f.Process, f.Live = cluster.Is(cluster.ProcessFacts{}), cluster.WithReason(cluster.ReasonRefused, cluster.Unknown[cluster.LiveMember]("refused"))
		return
	}
	e, hash := d.wal, d.wal.id
	if d.rotten {
		hash = 0
	}
	f.Hazards = cluster.Known[cluster.Hazards]{}
	f.Live = cluster.Is(cluster.LiveMember{ClusterID: e.clusterID, MemberID: memberID(e, i), Leader: memberID(e, m.running[0]), Term: e.term,
		Index: e.index, AppliedIndex: e.index, Revision: e.revision, Idle: true, Linearizable: cluster.Is(true), KubeSystemUID: cluster.Is(e.uid),
		Members: cluster.Is(e.members()), Alarms: cluster.Is[[]cluster.Alarm](nil), HashKV: cluster.Is(cluster.HashKV{Revision: e.revision, Hash: hash})})
	if e.forced > 0 {
		f.Process.Value.Command = []string{"etcd", "--force-new-cluster"}
	}
}

// observeSnapshot describes a file, which is compared only with the WAL of the member on its host.
func (m *model) observeSnapshot(e *entry, member int) cluster.SnapshotFacts {
	s := cluster.SnapshotFacts{Path: fmt.Sprintf("/b/%d.db", e.id), Modified: m.fileTime(e), Trailer: cluster.TrailerGood}
	s.DB, s.Hazards = e.dbFacts()
	for i, d := range m.disks {
		switch log := d.readable().logged(); {
		case i != member || d.serving || len(log) == 0 || e.restored != d.wal.restored || e.index <= log[0].index:
		case d.wal.includes(e) || e.includes(d.wal):
			s.SameHistoryAs = append(s.SameHistoryAs, memberName(i))
		case e.index <= d.wal.index:
			s.ForkedFromLogs = append(s.ForkedFromLogs, memberName(i))
		}
	}
	return s
}

// observe returns the facts, and the true data of each stored source by its ID.
func (m *model) observe() (cluster.Facts, map[string]*entry) {
	w, stored := stories.Serving(), map[string]*entry{}
	w.Facts.At = m.now.Add(10 * time.Minute)
	for i, d := range m.disks {
		w.Facts.Hosts[i].Reached.Value.Clock = w.Facts.At
		if m.observeMember(w, i); d.unreachable {
			w.Unreached(memberName(i))
		}
	}
	if m.hasIdentity {
		w.Facts.Config.Identity.KubeSystemUID = "original"
	}
	host := cluster.HostFacts{Name: "nas", Reached: cluster.Is(cluster.HostInfo{Clock: w.Facts.At})}
	for _, e := range m.snapshots {
		s := m.observeSnapshot(e, m.snapshotHost)
		if e == m.unreadSnapshot {
			s = cluster.SnapshotFacts{Path: s.Path, Modified: s.Modified, DB: cluster.Unknown[cluster.DB]("timed out")}
		}
		host.Snapshots, stored["snapshot:nas:"+s.Path] = append(host.Snapshots, s), e
	}
	for _, d := range m.movedAside {
		c := cluster.CopyFacts{Path: "/old"}
		c.Disk, c.Hazards = d.facts(0, m.hasAuth)
		host.Copies, stored["copy:nas:/old"] = append(host.Copies, c), d.wal
	}
	if d := m.oldDir; d.wal != nil {
		c := cluster.CopyFacts{Path: "/given-up"}
		c.Disk, c.Hazards = d.facts(0, m.hasAuth)
		c.Disk.Value.Modified = m.fileTime(d.wal)
		host.Copies, stored["copy:nas:/given-up"] = append(host.Copies, c), d.wal
	}
	if e := m.witnessed; e != nil && !m.disks[1].unreachable {
		w.Facts.Hosts[1].Witnesses = []cluster.WitnessFacts{{Path: "/w", Revision: cluster.Is(e.revision), At: e.at, Final: m.witnessIsFinal}}
	}
	w.Facts.Hosts = append(w.Facts.Hosts, host)
	addBackup := func(b cluster.BackupFacts, e *entry) {
		b.Created, b.Revision, b.ClusterID, b.KubeSystemUID, b.OnlineTargets = e.at, e.revision, e.clusterID.String(), e.uid, []string{"nas"}
		if b.IsLogEnd() { // the last mark can be from before the last entry
			b.Revision = e.back(1).revision
		} else {
			b.SHA256 = b.ID
		}
		w.Facts.Backups, stored["vault:"+b.ID] = cluster.Is(slices.Insert(w.Facts.Backups.Value, 0, b)), e
		w.Facts.Identity = cluster.Is(cluster.Identity{KubeSystemUID: e.uid, Backup: b.ID})
	}
	for _, e := range m.backups {
		addBackup(cluster.BackupFacts{ID: fmt.Sprint(e.id)}, e)
	}
	if e := m.shipped; e != nil {
		addBackup(cluster.BackupFacts{ID: "newest@end", LastTerm: e.term, LastIndex: e.index}, e)
	}
	return w.Facts, stored
}
