package datadir

import (
	"context"
	"errors"
	"os"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/wal"
)

type brokenDBError struct {
	error
	// applied is the db's consistent index, or 0 if it could not be read.
	applied uint64
}

func (e *brokenDBError) Unwrap() error { return e.error }

// replayFromBootstrap builds the image from the WAL alone, as an etcd without a db would. The WAL
// must start at the cluster's bootstrap and reach at least as far as the broken db did. Otherwise
// the result is dbErr.
func replayFromBootstrap(ctx context.Context, src cluster.MemberFiles, dbErr *brokenDBError, draft string, progress func(done, total int64)) (Report, error) {
	if src.WALDir == "" {
		return Report{}, dbErr
	}
	walLog, err := wal.Read(ctx, src.WALDir, false)
	if ctx.Err() != nil {
		return Report{}, ctx.Err()
	}
	if err != nil || !walLog.StartsAtBootstrap() {
		return Report{}, dbErr
	}
	if entries, _ := walLog.After(0); entries.Last() < dbErr.applied {
		return Report{}, dbErr
	}
	empty := draft + ".empty"
	defer os.Remove(empty)
	if err := writeEmptyDB(ctx, empty); err != nil {
		return Report{}, err
	}
	r, err := buildImage(ctx, cluster.MemberFiles{DB: empty, WALDir: src.WALDir}, draft, progress)
	r.LogAlone, r.LogAloneText = dbErr.Error(), i18n.ErrorText(dbErr)
	return r, err
}

// writeEmptyDB writes the db of a newly bootstrapped etcd to path.
func writeEmptyDB(ctx context.Context, path string) error {
	f, err := os.OpenFile(path, os.O_RDWR|os.O_CREATE|os.O_TRUNC, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(finishDB(bolt.NewWriter(ctx, f, os.Getpagesize(), nil), nil, 1), f.Close())
}
