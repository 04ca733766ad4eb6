package command

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"strconv"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/caserun"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/crypt"
	"github.com/salvor-project/salvor/internal/workflow/fetch"
)

// restoreFromVault restores a backup, a recovery point or the newest data.
func restoreFromVault(ctx context.Context, sess *session.Session, name string, o snapshotRestoreOptions) error {
	members, err := o.members()
	if err != nil {
		return err
	}
	options := o.datadirOptions(sess, members)
	return o.vault.WithVault(ctx, sess, backup.Options{}, func(ctx context.Context, v *backup.Vault, cfg cluster.Config) error {
		signer, err := v.UntrustedSigner(ctx)
		if err := cmp.Or(err, caserun.ApproveSigner(ctx, sess.UI, signer)); err != nil {
			return err
		}
		if !pitr.IsRecoveryPoint(name) {
			q := backup.Query{ID: name, Remark: sess.Workflow().Progress.Remark}
			return pitr.ReadNewest(ctx, v, q, func(c backup.Candidate, log *pitr.Log) error {
				if log != nil {
					return o.restoreReplayed(ctx, sess, log, pitr.RecoveryPoint{}, options)
				}
				err := o.restoreBackup(ctx, sess, v, c, options)
				if err == nil && q.IsNewest() {
					o.pin(sess, cluster.VaultSource(c.ID))
				}
				return err
			})
		}
		point, err := pitr.Parse(name, time.Now())
		if err != nil {
			return exit.UsageError(err)
		}
		log, err := pitr.Open(ctx, v, cfg.Cluster)
		if err != nil {
			return err
		}
		return o.restoreReplayed(ctx, sess, log, point, options)
	})
}

// restoreBackup restores a backup while fetching it.
func (o *snapshotRestoreOptions) restoreBackup(ctx context.Context, sess *session.Session, v *backup.Vault, c backup.Candidate, options datadir.RestoreOptions) error {
	r, err := v.Restore(ctx, c, options, sess.UI.BytesProgress(i18n.Textf("restoring")))
	if errors.Is(err, vault.ErrChunk) || errors.Is(err, crypt.ErrKey) {
		return fetch.Advise(err)
	}
	if err != nil {
		return err
	}
	sess.UI.Printf("backup      %s, %s from %s in %s\n", r.Backup, i18n.Size(c.Fetch), backup.DescribeSources(r.Targets), i18n.Took(r.Took))
	return o.finish(sess, RestoreDocument{Restored: r.Restored, Token: options.Token, Backup: r.Backup})
}

// restoreReplayed restores a point in the shipped log.
func (o *snapshotRestoreOptions) restoreReplayed(ctx context.Context, sess *session.Session, log *pitr.Log, point pitr.RecoveryPoint, options datadir.RestoreOptions) error {
	img, done, err := fetch.ReplayLog(ctx, sess.Workflow().Progress, log, point, nearestExistingDir(filepath.Dir(filepath.Clean(options.Members[0].Dir))), nil)
	if err != nil {
		return err
	}
	defer done()
	options.Source = img.Image
	// The log may grow between the restores of two members. They must then not form one cluster.
	if o.othersFollow() && !o.newToken {
		options.Token = fmt.Sprintf("%s-%d", options.Token, img.Revision)
	}
	r, err := datadir.Restore(ctx, options, sess.UI.BytesProgress(i18n.Textf("restoring")))
	if err != nil {
		return err
	}
	o.pin(sess, cluster.VaultSource(img.Base.ID).At(strconv.FormatInt(img.Revision, 10)))
	return o.finish(sess, RestoreDocument{Restored: r, Token: options.Token, Backup: img.Base.ID})
}

// pin names the restored data for the other members, because "newest" may soon be something else.
func (o *snapshotRestoreOptions) pin(sess *session.Session, source cluster.Source) {
	if o.othersFollow() {
		sess.UI.Noticef("To give the other members the same data, restore them from %s.", source)
	}
}
