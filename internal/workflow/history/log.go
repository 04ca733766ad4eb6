package history

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/backup/pitr"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/etcd/datadir/walstream"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/repair/changes"
)

// shippedLog is a cluster's log with its vault.
type shippedLog struct {
	*pitr.Log
	vault *backup.Vault
}

// openLog returns nil if there is no shipped log.
func (r *reading) openLog(ctx context.Context, cfg cluster.Config) (_ *shippedLog, closeVault func()) {
	if cfg.Vault == nil {
		return nil, func() {}
	}
	v, err := backup.OpenVault(cfg, backup.Options{})
	if err != nil {
		r.note("cannot read the shipped log: %s", err)
		return nil, func() {}
	}
	closeVault = func() { _ = v.Close() } // it was only read
	log, err := pitr.Open(ctx, v, cfg.Cluster)
	if err != nil {
		if !errors.Is(err, pitr.ErrOutOfRange) {
			r.note("cannot read the shipped log: %s", err)
		}
		return nil, closeVault
	}
	for _, name := range log.Down {
		r.note("target %s does not respond: it may have more of the shipped log", name)
	}
	return &shippedLog{log, v}, closeVault
}

func (r *reading) readLog(ctx context.Context, log *shippedLog, q Query, hostKeys func() kube.Encryption) {
	all := log.Stretches(q.Since)
	if len(all) == 0 {
		return
	}
	recovery := lastRecovery(log, all, q.Scratch)
	defer recovery.base.close()
	for i, s := range all {
		if i > 0 && s.Timeline != all[i-1].Timeline {
			r.note("the cluster was recovered at about %s, which may have taken away earlier changes", formatTime(s.From, time.UTC))
		}
		b := &base{vault: log.vault, backup: s.Base, scratch: q.Scratch}
		if s.Timeline != all[len(all)-1].Timeline {
			b.successor = recovery
		}
		first := len(r.changes)
		end, known, err := r.readStretch(ctx, s, b, q, hostKeys)
		if r.shipped = (changes.Shipped{}); err == nil && isComplete(s, r.changes[first:]) {
			r.shipped = shippedFrom(ctx, s, known)
		}
		r.distrust(first, s.Base.UntrustedSigner())
		if b.close(); err != nil {
			r.note("cannot read the shipped log: %s", err)
		} else {
			end = s.To
		}
		if !end.IsZero() {
			r.sources = append(r.sources, Source{Kind: ShippedLog, From: s.From.UTC(), To: end.UTC()})
		}
	}
	if mayHaveRewind := len(all) > 1; mayHaveRewind { // otherwise the IDs must still match the member's
		if recovery.err != nil {
			r.note("cannot read the first backup after the recovery, so the changes that the recovery took away may be listed: %s", recovery.err)
		}
		changes.Distinguish(r.changes)
	}
}

// isComplete reports whether a member could add neither content nor trust to the changes of a stretch.
func isComplete(s pitr.Stretch, all []changes.Change) bool {
	return s.Base.UntrustedSigner() == "" && !slices.ContainsFunc(all, func(c changes.Change) bool { return !c.Unknown.IsZero() })
}

// shippedFrom returns the entries of a stretch from an index on. After an error it returns none, and the member sends them.
func shippedFrom(ctx context.Context, s pitr.Stretch, first uint64) changes.Shipped {
	last, sum, err := s.LastEntry(ctx)
	if err != nil {
		return changes.Shipped{}
	}
	return changes.Shipped{First: first, Last: last, Sum: sum, At: s.To}
}

// readStretch adds the changes in a part of the log. It returns the time of the last write that it has read, and the
// entry from which on it has left out no change, or 0. The backup may already include the first writes.
func (r *reading) readStretch(ctx context.Context, s pitr.Stretch, b *base, q Query, hostKeys func() kube.Encryption) (end time.Time, known uint64, _ error) {
	backupKeys := sync.OnceValue(func() kube.Encryption {
		files, _ := b.vault.Bundle(ctx, b.backup) // without keys, the change says that it is unreadable
		return files.Encryption()
	})
	decrypt := func(key string, value []byte) ([]byte, error) {
		if plain, err := backupKeys().Decrypt(key, value); err == nil {
			return plain, nil
		}
		return hostKeys().Merge(backupKeys()).Decrypt(key, value)
	}
	tracker := changes.NewTracker(q.Scope, func(w walstream.Write) (changes.Prior, error) { return b.prior(ctx, w) })
	pending := batch{query: q, into: r, decrypt: decrypt}
	defer pending.flush()
	var hasObjects, hasRoot bool
	err := s.Each(ctx, func(c pitr.Change) error {
		hasObjects, hasRoot = hasObjects || kube.IsObjectKey(c.Key), hasRoot || bytes.HasPrefix(c.Key, []byte(kube.Root))
		ranges := tracker.Ranges
		w, tookEffect, err := tracker.Add(c.Write, c.At.UTC())
		if err != nil || c.At.Before(q.Since) {
			return err
		}
		if end = c.At; tracker.Ranges > ranges {
			r.noteRanges()
		}
		if known == 0 && c.RevisionBefore >= s.Base.Revision {
			pending.flush()
			known, r.beforeShipped = c.Index, len(r.changes)
		}
		if kube.IsEncrypted(w.Before) || kube.IsEncrypted(w.After) {
			backupKeys() // here, so that only this goroutine uses the vault
		}
		if tookEffect && !b.successor.lacks(ctx, w) && pending.add(w) {
			pending.start()
		}
		return nil
	})
	if hasObjects && !hasRoot {
		return time.Time{}, 0, i18n.Errorf("its objects are under another --etcd-prefix than %s", kube.Root)
	}
	return end, known, err
}

func (r *reading) add(c changes.Change, isChange bool) {
	if isChange {
		r.changes = append(r.changes, c)
	}
}

// distrust marks the changes from an index on, if their source has an untrusted signer.
func (r *reading) distrust(first int, signer string) {
	if signer == "" || first == len(r.changes) {
		return
	}
	for i := first; i < len(r.changes); i++ {
		r.changes[i].UntrustedSigner = signer
	}
	r.notes = append(r.notes, plan.UntrustedWarning(signer))
}
