package selection_test

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// This file generates the history of a cluster of three. It shares no code with the selection.

// entry is a raft entry, and stands for the data that results from it. The entries of all histories
// form a tree: a restore continues the entry that its snapshot ends with.
type entry struct {
	parent      *entry
	id          uint32
	term, index uint64
	revision    int64
	at          time.Time
	// key is empty if the entry writes nothing.
	key                           string
	byUser, deletes, acknowledged bool
	// failed marks a transaction whose guard did not hold. In a WAL it looks like a write.
	failed bool

	clusterID cluster.ID
	uid       string
	// restored and forced are the indexes of those events in this log, or 0. alone means that only m1 is a member.
	restored, forced uint64
	alone            bool
}

// path returns e and all entries before it, newest first.
func (e *entry) path() (all []*entry) {
	for ; e != nil; e = e.parent {
		all = append(all, e)
	}
	return all
}

func (e *entry) includes(other *entry) bool {
	for e != nil && other != nil && e.id > other.id {
		e = e.parent
	}
	return other == nil || e == other
}

// back returns the entry n before e, but stays after the start of the log.
func (e *entry) back(n int) *entry {
	for ; n > 0 && e.index > max(initialEntries, e.forced); n-- {
		e = e.parent
	}
	return e
}

func (e *entry) userWrites() (n int) {
	for _, x := range e.path() {
		if x.byUser && x.acknowledged {
			n++
		}
	}
	return n
}

func (e *entry) objects() cluster.ObjectDigests {
	all := cluster.ObjectDigests{}
	for _, x := range slices.Backward(e.path()) {
		if old := all[x.key]; x.deletes {
			delete(all, x.key)
		} else if x.key == "kube-system" {
			const key = "/registry/namespaces/kube-system"
			all[key] = cluster.ObjectDigest{Key: key, UID: x.uid, Created: x.revision, Modified: x.revision, Sum: uint64(x.id)}
		} else if x.key != "" {
			all[x.key] = cluster.ObjectDigest{Key: x.key, UID: cmp.Or(old.UID, fmt.Sprint(x.id)), Created: cmp.Or(old.Created, x.revision),
				Modified: x.revision, Sum: uint64(x.id), Automatic: !x.byUser}
		}
	}
	return all
}

func (e *entry) String() string {
	if e == nil {
		return "-"
	}
	return fmt.Sprintf("#%d(%d/%d r%d u%d)", e.id, e.term, e.index, e.revision, e.userWrites())
}

// initialEntries is the number of entries that add the members at the start of a log.
const initialEntries = 3

// disk is a member's files. A missing file has a nil entry.
type disk struct {
	wal, commit, db *entry
	// purged is the number of entries that are gone from the start of the WAL.
	purged uint64
	damage []cluster.DamageKind
	// rotten means that the db has silently lost a write.
	serving, unreachable, rotten bool
	// restarted means that the member runs, but does not respond.
	restarted, unreadWAL, unreadDB bool
}

// model is a cluster with everything that was saved from it, and the truth about its writes.
type model struct {
	*rand.Rand
	now     time.Time
	entries []*entry
	disks   [3]disk
	// running are the members that served last.
	running            []int
	movedAside         []disk
	snapshots, backups []*entry
	ships, hasIdentity bool
	shipped, witnessed *entry
	witnessIsFinal     bool
	// incident is the event that broke raft's assumptions, if any.
	incident string
	// hasEmptyEntries adds lease grants and failed transactions, which create no revision.
	hasEmptyEntries bool
	// hasAuth prevents the forecast of a WAL's revisions, as an alarm or a long tail does.
	hasAuth bool
	// snapshotHost is the member whose host has the snapshots. Above 2, it is a host without a member.
	snapshotHost int
	// outlived is the data of a copy that was given up months ago. It is in oldDir or in a snapshot.
	outlived       *entry
	oldDir         disk
	wasCopiedToday bool
	unreadSnapshot *entry
}

func (m *model) oneIn(n int) bool { return m.IntN(n) == 0 }

func (m *model) add(e entry) *entry {
	m.now = m.now.Add(2 * time.Minute)
	e.id, e.at = uint32(len(m.entries)+1), m.now
	m.entries = append(m.entries, &e)
	return &e
}

func (m *model) next(parent *entry, key string) *entry {
	e := *parent
	e.parent, e.index, e.key, e.byUser, e.deletes, e.failed, e.acknowledged = parent, e.index+1, key, false, false, false, key != ""
	if key != "" {
		e.revision++
	}
	return m.add(e)
}

func (m *model) install(e *entry, members ...int) {
	for _, i := range members {
		m.disks[i] = disk{wal: e, commit: e, db: e}
	}
	m.running = members
}

// run elects the most advanced of the members, and lets them acknowledge up to the given numbers of writes.
func (m *model) run(byUsers, renewals int, members ...int) {
	head := m.disks[slices.MaxFunc(members, func(a, b int) int {
		x, y := m.disks[a].wal, m.disks[b].wal
		return cmp.Or(cmp.Compare(x.term, y.term), cmp.Compare(x.index, y.index))
	})].wal
	head = m.next(head, "")
	head.term += 1 + m.Uint64N(2)
	for range m.IntN(byUsers + 1) {
		key, deletes := fmt.Sprint("object-", len(m.entries)), false
		// Each initial object is edited or deleted at most once in all histories, so every write counts.
		if old := fmt.Sprint("initial-", m.IntN(12)); m.writesTo(old) == 1 && head.uid == "original" {
			key, deletes = old, m.oneIn(2)
		}
		head = m.next(head, key)
		head.byUser, head.deletes = true, deletes
	}
	if m.hasEmptyEntries {
		for range m.IntN(12) {
			head = m.next(head, "")
			head.failed = m.oneIn(2)
		}
	}
	for range 1 + m.IntN(renewals) {
		head = m.next(head, "lease")
	}
	m.install(head, members...)
	for _, i := range members {
		d := &m.disks[i]
		d.commit = head.back(m.IntN(2))
		d.db = d.commit.back(m.IntN(3))
	}
	m.save(head)
}

func (m *model) writesTo(key string) (n int) {
	for _, e := range m.entries {
		if e.key == key {
			n++
		}
	}
	return n
}

// save lets the cron job and the agents copy the data of the running cluster.
func (m *model) save(head *entry) {
	if m.oneIn(4) {
		m.snapshots = append(m.snapshots, head)
	}
	if head.uid != "original" { // the agents refuse another cluster
		return
	}
	if m.oneIn(6) {
		m.backups = append(m.backups, head)
	}
	if m.ships && head.includes(m.shipped) && head.restored == 0 {
		m.shipped = head.back(m.IntN(2))
	}
}

func (m *model) anyQuorum() []int { return m.Perm(3)[:2+m.IntN(2)] }

func (m *model) bootstrap(uid string, alone bool) *entry {
	return m.next(m.add(entry{term: 1, index: initialEntries, revision: 1, clusterID: 0xc1, uid: uid, alone: alone}), "kube-system")
}

func newModel(seed uint64) *model {
	m := &model{Rand: rand.New(rand.NewPCG(seed, 0)), now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	m.hasEmptyEntries = seed%2 == 1
	m.hasAuth, m.snapshotHost = m.oneIn(4), m.IntN(6)
	m.ships, m.hasIdentity = m.oneIn(4), m.oneIn(2)
	past := m.IntN(8)
	if past == 0 {
		m.buryPredecessor()
	}
	head := m.bootstrap("original", false)
	for i := range 4 {
		head = m.next(head, fmt.Sprint("initial-", i))
		head.byUser = true
	}
	head = m.next(m.next(m.next(head, "node"), "lease"), "lease")
	if past == 1 {
		head = m.giveUpFork(head)
	}
	if m.install(head, 0, 1, 2); m.outlived != nil {
		m.outlive()
	}
	m.run(4, 4, 0, 1, 2)
	earlier := m.disks
	for range 1 + m.IntN(2) {
		m.run(6, 6, m.anyQuorum()...)
	}
	m.suffer(earlier)
	if serves := m.incident == "bit rot" || m.oneIn(3); serves {
		for _, i := range m.running {
			d := &m.disks[i]
			d.serving, d.commit, d.db = true, d.wal, d.wal
		}
	} else if len(m.running) > 0 && m.oneIn(4) { // the leader stops with a write that no other member has
		d := &m.disks[m.running[0]]
		d.wal = m.next(d.wal, "lease")
		d.wal.acknowledged = false
	}
	for i := range m.disks {
		if d := &m.disks[i]; !d.serving && d.wal != nil && d.damage == nil {
			m.purge(d)
			m.damage(d)
		} else if d.serving {
			m.purge(d)
		}
	}
	m.hideFiles()
	m.restartSurvivor()
	return m
}

// suffer applies at most one incident. earlier is the state that disks are reverted or restored to.
func (m *model) suffer(earlier [3]disk) {
	incidents := []string{"", "", "bumped restore", "revert", "revert", "restore", "restore", "force", "wipe", "bit rot", "mixed files", "stale db"}
	m.incident = incidents[m.IntN(len(incidents))]
	affected, last := m.anyQuorum(), m.disks[m.running[0]]
	switch m.incident {
	case "":
		if m.oneIn(3) {
			m.witnessed, m.witnessIsFinal = last.wal, m.oneIn(2)
			if !m.witnessIsFinal && earlier[1].wal != nil { // it lags
				m.witnessed = earlier[1].wal
			}
		}
	case "revert":
		for _, i := range affected {
			m.disks[i] = earlier[i]
		}
		if m.running = nil; !m.oneIn(3) {
			m.run(6, 30, affected...)
		}
	case "restore":
		if m.oneIn(2) {
			m.movedAside = append(m.movedAside, m.disks[affected[0]])
		}
		m.install(m.restore(earlier[0].wal), affected...)
		m.run(6, 30, affected...)
	case "bumped restore": // only the bump makes the revision higher than that of the old data dir
		e := m.restore(earlier[0].wal)
		e.revision += cluster.RevisionBump
		m.install(e, 0, 1, 2)
		m.run(0, 1, 0, 1, 2)
		m.movedAside, m.running = []disk{last}, nil
	case "force":
		e := m.next(m.disks[0].commit, "")
		e.forced, e.alone = e.index, true
		m.run(8, 10, 1, 2)
		m.install(e, 0)
		m.run(4, 40, 0)
	case "wipe": // with kubeadm's flags, m1 starts alone and m2 cannot join it; with a fixed list it can
		if m.oneIn(2) {
			m.disks[1] = disk{}
		}
		members := []int{0, 1}[:1+m.IntN(2)]
		m.install(m.bootstrap("new", len(members) == 1), members...)
		m.run(0, 60, members...)
	case "stale db": // the only db is from before a revert, and the only WALs from after it
		m.disks = [3]disk{earlier[0], earlier[1], {db: last.db, damage: []cluster.DamageKind{cluster.DamageWALMissing}}}
		m.run(6, 30, 0, 1)
		for _, i := range m.running {
			m.disks[i].db, m.disks[i].damage = nil, []cluster.DamageKind{cluster.DamageDB}
		}
		m.running = nil
	case "bit rot":
		m.run(1, 1, 0, 1, 2)
		m.disks[affected[0]].rotten = true
	case "mixed files": // the db of a restored cluster is copied beside the old WALs
		db := m.next(m.restore(earlier[0].wal), "object-after-restore")
		db.byUser, m.running = true, nil
		for _, i := range affected {
			m.disks[i].db, m.disks[i].damage = db, []cluster.DamageKind{cluster.DamageOtherLog}
		}
	}
}

// restore starts a new log, with the old cluster token or a new one, and sometimes with a revision bump.
func (m *model) restore(snapshot *entry) *entry {
	e := m.next(snapshot, "")
	e.term, e.index, e.restored, e.clusterID = 1, initialEntries, initialEntries, e.clusterID+cluster.ID(m.IntN(2))
	if m.incident == "restore" && m.oneIn(4) {
		e.revision += cluster.RevisionBump
	}
	return e
}

// purge may remove the start of a WAL, and with it the restore or the election that began a fork.
func (m *model) purge(d *disk) {
	isMonthsOld := m.outlived != nil && d.wal.uid == "original" && d.wal.restored == 0
	if isMonthsOld || m.oneIn(3) {
		d.purged = d.db.back(4 + m.IntN(4)).index
	}
}

// damage applies a random failure to the files of a stopped member.
func (m *model) damage(d *disk) {
	cut := func(kind cluster.DamageKind, end *entry) {
		d.wal, d.damage = end, append(d.damage, kind)
		if !end.includes(d.commit) {
			d.commit = end
		}
	}
	switch fate := m.IntN(14); fate {
	case 0, 1:
		*d = disk{}
	case 2:
		*d = disk{unreachable: true}
	case 3, 4, 5:
		if fate != 3 {
			cut(cluster.DamageWAL, d.wal.back(1+m.IntN(3)))
		}
		if fate != 4 {
			d.db, d.damage = nil, append(d.damage, cluster.DamageDB)
		}
	case 6:
		if end := d.db.back(2); end != d.db {
			cut(cluster.DamageBehind, end)
		}
	case 7:
		cut(cluster.DamageWALMissing, nil)
	}
}

func (m *model) String() string {
	text := fmt.Sprintf("snapshots %v, backups %v, shipped %v, identity %t", m.snapshots, m.backups, m.shipped, m.hasIdentity)
	text += fmt.Sprintf(", unread %v, outlived %v, copied today %t", m.unreadSnapshot, m.outlived, m.wasCopiedToday)
	for i, d := range slices.Concat(m.disks[:], m.movedAside) {
		text += fmt.Sprintf("\ndisk %d: WAL %d..%v, commit %v, db %v %v, serving %t", i+1, d.purged, d.wal, d.commit, d.db, d.damage, d.serving)
		text += fmt.Sprintf(", restarted %t, unread WAL %t, unread db %t", d.restarted, d.unreadWAL, d.unreadDB)
	}
	return text
}
