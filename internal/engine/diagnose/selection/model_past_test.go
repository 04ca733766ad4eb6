package selection_test

import (
	"fmt"
	"slices"
	"time"
)

// This file gives a model a distant past, and files that cannot be read.

const month = 30 * 24 * time.Hour

// giveUp continues a history with writes that the operator has given up, and keeps a snapshot or a data dir of it.
func (m *model) giveUp(head *entry, writes int, asDataDir bool) *entry {
	for i := range writes {
		head = m.next(head, fmt.Sprint("given-up-", i))
		head.byUser, head.acknowledged = true, false
	}
	head = m.next(head, "lease")
	head.acknowledged = false
	if m.outlived = head; asDataDir {
		m.oldDir = disk{wal: head, commit: head, db: head.back(m.IntN(3))}
	} else {
		m.snapshots = append(m.snapshots, head)
	}
	m.wasCopiedToday = m.oneIn(2)
	return head
}

// buryPredecessor leaves a copy of an earlier cluster on the same hosts, which had more objects than its successor.
func (m *model) buryPredecessor() {
	first := m.bootstrap("earlier", false)
	first.acknowledged = false
	m.giveUp(first, 8+m.IntN(6), m.oneIn(3))
	m.now = m.now.Add(month)
}

// giveUpFork leaves a copy of a history that split from head. It returns an entry of the cluster that has passed that copy.
func (m *model) giveUpFork(head *entry) *entry {
	fork := m.next(head, "")
	fork.term += 1 + m.Uint64N(8)
	old := m.giveUp(fork, 1+m.IntN(8), m.oneIn(2))
	for head = m.next(head, "lease"); head.revision < old.revision; {
		head = m.next(head, "lease")
	}
	return head
}

// outlive lets months pass, and then takes a backup, which shows that the cluster has gone on.
func (m *model) outlive() {
	m.now = m.now.Add(2 * month)
	m.run(0, 2, 0, 1, 2)
	if head := m.disks[0].wal; m.oneIn(3) {
		m.backups = addOnce(m.backups, head)
	} else {
		m.snapshots = addOnce(m.snapshots, head)
	}
}

func addOnce(all []*entry, e *entry) []*entry {
	if slices.Contains(all, e) {
		return all
	}
	return append(all, e)
}

// fileTime returns the modification time of a file whose data ends with e.
func (m *model) fileTime(e *entry) time.Time {
	if e == m.outlived && m.wasCopiedToday {
		return m.now
	}
	return e.at
}

// hideFiles makes some intact files unreadable, as a timeout or a missing permission does.
func (m *model) hideFiles() {
	for i := range m.disks {
		if d := &m.disks[i]; d.wal != nil && d.damage == nil && m.oneIn(10) {
			d.unreadWAL = m.oneIn(2)
			d.unreadDB = !d.unreadWAL || m.oneIn(4)
		}
	}
	if len(m.snapshots) > 0 && m.oneIn(8) {
		m.unreadSnapshot = m.snapshots[m.IntN(len(m.snapshots))]
	}
}

// restartSurvivor may start one member of a stopped cluster. It waits for a quorum, locks its db and does not respond.
func (m *model) restartSurvivor() {
	isServing := slices.ContainsFunc(m.disks[:], func(d disk) bool { return d.serving })
	if d := &m.disks[m.IntN(3)]; !isServing && d.wal != nil && !d.wal.alone && d.damage == nil && m.oneIn(3) {
		d.restarted = true
	}
}

// readable returns the files that an observation can read.
func (d disk) readable() disk {
	if d.unreadWAL {
		d.wal, d.commit = nil, nil
	}
	if d.unreadDB {
		d.db = nil
	}
	return d
}

func (d disk) isPartlyUnread() bool { return d.unreadWAL || d.unreadDB }
