package datadir

import (
	"context"
	"errors"
	"os"
)

// brokenDB is the error of a db that is missing or damaged.
type brokenDB struct {
	error
	// applied is the last entry that it had applied, as far as it tells.
	applied uint64
}

func (e *brokenDB) Unwrap() error { return e.error }

// fromBirth tells that a log holds the entries of a cluster from the first on, and
// that the cluster began empty. A restore (etcdutl/snapshot/v3_snapshot.go,
// saveWALAndSnap) writes a log that begins with entry 1 too: a snapshot record
// stands behind the entries that add the members. Those alone have the first term,
// since an election begins the next, and no etcd takes a snapshot before one.
func (l *walLog) fromBirth() bool {
	r, ok := l.from(0)
	if !ok || r.at(r.last()).term <= firstTerm {
		return false
	}
	for _, index := range l.snapshots {
		if term, ok := r.term(index); ok && term <= firstTerm {
			return false
		}
	}
	return true
}

// replayAll makes the image from a log that goes back to the birth of its cluster,
// as an etcd would that finds no db. It has to reach at least as far as the broken
// db did.
func replayAll(ctx context.Context, s Source, why *brokenDB, out string, progress func(done, total int64)) (Report, error) {
	if s.WALDir == "" {
		return Report{}, why
	}
	l, err := readWAL(ctx, s.WALDir, false)
	if ctx.Err() != nil {
		return Report{}, ctx.Err()
	}
	if err != nil || !l.fromBirth() {
		return Report{}, why
	}
	if r, _ := l.from(0); r.last() < why.applied {
		return Report{}, why
	}
	empty := out + ".empty"
	defer os.Remove(empty)
	if err := emptyDB(ctx, empty); err != nil {
		return Report{}, err
	}
	r, err := extract(ctx, Source{DB: empty, WALDir: s.WALDir}, out, progress)
	r.LogAlone = why.Error()
	return r, err
}

// emptyDB writes what an etcd begins with.
func emptyDB(ctx context.Context, path string) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(finishDB(newPageWriter(ctx, f, os.Getpagesize(), 2, nil), map[string][]byte{}, nil, 1), f.Close())
}
