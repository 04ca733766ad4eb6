package datadir

import (
	"context"
	"errors"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// bootTimeout is how long the embedded etcd may take to start on a copy. One second is added for
// every 20 MiB of db.
const bootTimeout = time.Minute

// checkBoot runs level L4. It requires all lower levels to have passed, because damage could make
// etcd's code terminate the process.
func (c *levelChecker) checkBoot(ctx context.Context) error {
	if c.opts.Level < L4 {
		return nil
	}
	if !c.report.Passed {
		c.skip(L4, i18n.Textf("a lower level failed"))
		return nil
	}
	want, err := HashKVOf(ctx, c.report.DB, 0)
	if err != nil {
		return err
	}
	c.report.HashKV = &want
	got, err := c.bootCopy(ctx, want.Revision)
	if ctx.Err() != nil {
		return ctx.Err()
	}
	var refused *BootError
	var damage []cluster.Damage
	if errors.As(err, &refused) {
		damage = append(damage, cluster.NewDamage(cluster.DamageDB, c.report.DB, -1, refused.Text()))
	} else if err != nil {
		return err
	} else if got != want {
		damage = append(damage, cluster.NewDamage(cluster.DamageDB, c.report.DB, -1,
			i18n.Textf("HashKV mismatch: etcd returns %+v, but the file has %+v", got, want)))
	}
	c.addResult(L4, i18n.Textf("HashKV %08x at revision %d (compacted %d), %d {key|keys}", want.Hash, want.Revision, want.CompactRevision, want.Keys), damage)
	return nil
}

// BootError reports that etcd does not start on a copy, which fails level L4.
type BootError struct{ Why string }

func (e *BootError) Error() string { return e.Text().String() }

// Text returns the error as a translatable message.
func (e *BootError) Text() i18n.Text { return i18n.Textf("etcd fails to start on a copy: %s", e.Why) }

// bootCopy restores the db into a temporary directory, starts the embedded etcd there as
// a single member on a random local port, and returns its HashKV. It removes the directory afterwards.
func (c *levelChecker) bootCopy(ctx context.Context, revision int64) (KVHash, error) {
	dir, remove, err := durable.MakeTempDir(c.opts.Scratch, "salvor-check-")
	if err != nil {
		return KVHash{}, err
	}
	defer remove()
	const peer = "http://127.0.0.1:1"
	member := RestoreMember{Name: "check", Dir: filepath.Join(dir, "etcd")}
	restore, begin := Restore, time.Now()
	if c.opts.Disposable {
		restore = restoreInPlace
	}
	r, err := restore(ctx, RestoreOptions{
		Source: c.report.DB, SkipHashCheck: true, Members: []RestoreMember{member},
		InitialCluster: member.Name + "=" + peer, Token: filepath.Base(dir), Target: Target37,
	}, nil)
	if err != nil {
		return KVHash{}, i18n.Errorf("%w: %w", ErrNotRestored, err)
	}
	c.report.RestoreTime = time.Since(begin)
	timeout := bootTimeout + time.Duration(r.Bytes/(20<<20))*time.Second
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	return c.opts.Boot(ctx, member, peer, revision)
}
