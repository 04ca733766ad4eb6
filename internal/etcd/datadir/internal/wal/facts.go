package wal

import (
	"slices"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Facts summarizes the log, and how far it reaches beyond db.
func (l *Log) Facts(db cluster.Known[cluster.DB]) cluster.Log {
	first := l.runs[0]
	log := cluster.Log{
		Segments: l.Segments, Intact: l.Intact,
		Term: l.hardState.GetTerm(), Vote: cluster.ID(l.hardState.GetVote()), Commit: l.hardState.GetCommit(),
		SnapshotIndex: l.Snapshot(), LastIndex: first.last(), LastTerm: first.baseTerm, FromBootstrap: l.StartsAtBootstrap(), Restored: l.RestoredAt(), Forced: l.forced,
	}
	if first.count() > 0 {
		log.FirstIndex, log.LastTerm = first.base+1, first.at(first.last()).Term
	}
	log.ReachIndex, log.ReachTerm = log.LastIndex, log.LastTerm
	var applied uint64
	replayed := first
	if db.OK {
		applied = db.Value.ConsistentIndex
		log.ReachIndex, log.ReachTerm = applied, db.Value.Term
		if r, ok := l.runFrom(applied); ok && r.last() > applied {
			log.ReachIndex, log.ReachTerm = r.last(), r.at(r.last()).Term
			replayed = r
		}
	}
	for i := max(applied, replayed.base) + 1; !l.Intact && i <= log.ReachIndex; i++ {
		if !replayed.at(i).Writes {
			log.EntriesWithoutWrites++
		}
	}
	log.Terms = first.terms(max(log.Commit, applied))
	log.Samples = first.committedSamples(first.commit) // damage can hide that a later request was overwritten
	for _, r := range l.runs {
		for i := r.base + 1; i <= r.last(); i++ {
			if !r.at(i).Writes {
				continue
			}
			if log.Writes++; i > applied {
				log.RevisionsBeyondDB++
			}
		}
	}
	return log
}

// Snapshot returns the index of the last committed snapshot record, which etcd would start from, or 0.
func (l *Log) Snapshot() uint64 {
	for _, index := range slices.Backward(l.snapshots) {
		if index <= l.hardState.GetCommit() {
			return index
		}
	}
	return 0
}

// IDs returns the cluster and member IDs from the metadata record.
func (l *Log) IDs() (clusterID, memberID cluster.ID, err error) {
	if l.metadata == nil {
		return 0, 0, i18n.Errorf("the WAL has no readable metadata record")
	}
	var m etcdserverpb.Metadata
	if err := proto.Unmarshal(l.metadata, &m); err != nil {
		return 0, 0, i18n.Errorf("the WAL's metadata record cannot be decoded: %w", err)
	}
	return cluster.ID(m.GetClusterID()), cluster.ID(m.GetNodeID()), nil
}

// Commit returns the commit index of the last HardState.
func (l *Log) Commit() uint64 { return l.hardState.GetCommit() }
