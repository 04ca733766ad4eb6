package pitr

import (
	"context"
	"errors"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
)

// ReadNewest calls read with the data that a query selects, as Vault.Read does. If the query asks for the
// newest data and the shipped log continues after the backup, read also gets that log, and must use its end
// instead of the backup. Otherwise the log is nil.
func ReadNewest(ctx context.Context, v *backup.Vault, q backup.Query, read func(backup.Candidate, *Log) error) error {
	return v.Read(ctx, q, func(c backup.Candidate) error {
		if !q.IsNewest() || q.ID == cluster.LastBackup {
			return read(c, nil)
		}
		l, err := logAfter(ctx, v, c, q.Remark)
		if err != nil {
			return err
		}
		return read(c, l)
	})
}

// logAfter returns the shipped log if it has newer data than a backup, and otherwise nil.
func logAfter(ctx context.Context, v *backup.Vault, newest backup.Candidate, remark func(string, ...any)) (*Log, error) {
	listing, err := v.ListCluster(ctx, newest.Cluster.Name)
	if err != nil {
		return nil, err
	}
	l := Of(v, listing)
	l.Remark = remark
	l.Only(func(c backup.Candidate) bool { // a later backup has been passed over
		return c.Cluster.Match(newest.Cluster) == nil && !c.Created.After(newest.Created)
	})
	end, err := l.End(ctx)
	switch {
	case errors.Is(err, ErrOutOfRange):
		return nil, nil
	case errors.Is(err, raftlog.ErrBad):
		l.remark("the shipped log is newer than the backups, but cannot be read: %s", err)
		return nil, nil
	case err != nil:
		return nil, err
	}
	if _, behind := l.NewerBackup(end); behind || end.Base.Superseded() {
		return nil, nil
	}
	return l, nil
}
