package vault

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/raftlog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Thinned is what Thin has deleted from a target.
type Thinned struct {
	Backups []string
	// Bytes is the size of those backups and of the deleted log.
	Bytes int64
}

// Thin frees space on one target by deleting a cluster's older copies and the start of its log there.
// goals are numbers of bytes, the largest first. Thin frees the first that it can reach, so that it
// gives up no history in vain, or else as much of the last as it can. See retention.Thin for what it
// keeps. Unlike Prune, it works while other targets are down, because a full disk cannot wait.
func (v *Vault) Thin(ctx context.Context, t target.Target, cluster string, p retention.Policy, goals ...int64) (done Thinned, err error) {
	spare, err := v.findSpare(ctx, t, cluster, p)
	if err != nil {
		return done, err
	}
	goal := goals[len(goals)-1]
	if i := slices.IndexFunc(goals, func(g int64) bool { return g <= spare.backupBytes+spare.logBytes }); i >= 0 {
		goal = goals[i]
	}
	for done.Bytes < goal && len(spare.backups)+len(spare.log) > 0 {
		if len(spare.backups) == 0 || spare.logBytes > spare.backupBytes { // neither displaces the other
			oldest := spare.log[0]
			if err := t.Delete(ctx, oldest.Key); err != nil {
				return done, err
			}
			spare.log, spare.logBytes = spare.log[1:], spare.logBytes-oldest.Size
			done.Bytes += oldest.Size
			continue
		}
		e := spare.backups[0]
		spare.backups, spare.backupBytes = spare.backups[1:], spare.backupBytes-e.Manifest.StoredBytes()
		holds, err := t.List(ctx, key(e.Manifest.ID, holdPrefix)) // reading the anchors has taken a while
		if err != nil {
			return done, err
		}
		if len(holds) > 0 {
			continue
		}
		if err := v.dropCopy(ctx, t, e); err != nil {
			return done, err
		}
		done.Backups, done.Bytes = append(done.Backups, e.Manifest.ID), done.Bytes+e.Manifest.StoredBytes()
	}
	return done, nil
}

// spareData is what a target can give up, in the order of deletion.
type spareData struct {
	backups               []catalog.Entry
	log                   raftlog.Segments
	backupBytes, logBytes int64
}

func (v *Vault) findSpare(ctx context.Context, t target.Target, cluster string, p retention.Policy) (s spareData, err error) {
	if v.cfg.Signer == nil || len(v.cfg.Trusted) == 0 {
		return s, i18n.Errorf("free up space on target %s: no signing key", t.Name())
	}
	cat, err := v.List(ctx)
	if err != nil {
		return s, err
	}
	own := slices.DeleteFunc(cat.Entries, func(e catalog.Entry) bool { return e.Manifest.Cluster.Name != cluster })
	ranked, err := v.rankWithIntactAnchors(ctx, t, own, p)
	if err != nil {
		return s, err
	}
	for _, e := range ranked.Spare {
		mayBeHeld := slices.ContainsFunc(cat.Problems, func(p Problem) bool { return p.Code == DocumentBad && p.Backup == e.Manifest.ID })
		if !mayBeHeld {
			s.backups, s.backupBytes = append(s.backups, e), s.backupBytes+e.Manifest.StoredBytes()
		}
	}
	segments, err := (&raftlog.Store{Cluster: cluster, Prepared: v.checkPrepared}).List(ctx, t)
	bases := slices.Concat(ranked.Anchors, retention.LeftBehind(own, v.cfg.Now()))
	s.log = segments.Where(func(one raftlog.Segment) bool { return precedesAll(one, bases) })
	for _, one := range s.log {
		s.logBytes += one.Size
	}
	return s, errors.Join(err, ctx.Err())
}

// rankWithIntactAnchors reads the copies that are to replace the deleted ones, because names and sizes
// do not reveal bit rot. It marks a damaged one in entries, and ranks again.
func (v *Vault) rankWithIntactAnchors(ctx context.Context, t target.Target, entries []catalog.Entry, p retention.Policy) (retention.Thinning, error) {
	ranked := retention.Thin(entries, t.Name(), p, v.cfg.Now())
	for _, anchor := range ranked.Anchors {
		for _, part := range anchor.Manifest.Parts {
			err := v.readBack(ctx, t, anchor.Manifest.ID, part, func() {})
			if err == nil {
				continue
			}
			if !isDamage(ctx, t, key(anchor.Manifest.ID, part.Object), part.Sealed.Size, err) {
				return retention.Thinning{}, err
			}
			for i, c := range anchor.Copies { // shared with entries
				if c.Target == t.Name() {
					anchor.Copies[i].State = catalog.Damaged
				}
			}
			return v.rankWithIntactAnchors(ctx, t, entries, p)
		}
	}
	return ranked, nil
}

// precedesAll reports whether a segment is of no use for a replay on any of the backups: it ends before
// those on its timeline or, if there are none, one is on a later timeline.
func precedesAll(one raftlog.Segment, backups []catalog.Entry) (precedes bool) {
	for _, e := range backups {
		base := e.Manifest.Log
		if base.Timeline == string(one.Timeline) && one.Last >= base.Index {
			return false
		}
		precedes = precedes || base.Timeline >= string(one.Timeline)
	}
	return precedes
}

// dropCopy deletes one copy of a backup. It first withdraws the copy's receipts on the other targets,
// so that the copy is not reported as lost.
func (v *Vault) dropCopy(ctx context.Context, t target.Target, e catalog.Entry) error {
	id := e.Manifest.ID
	withdrawal := catalog.Receipt{Backup: id, Target: t.Name(), Thinned: true}
	for _, r := range e.Receipts {
		if r.Target == t.Name() {
			withdrawal.When = later(withdrawal.When, r.When)
		}
	}
	signed, err := catalog.Sign(catalog.KindReceipts, []catalog.Receipt{withdrawal}, v.cfg.Signer)
	if err != nil {
		return err
	}
	name := key(id, receiptsName+v.uniqueSuffix()+".json")
	// A failure must not keep the disk full. At worst, the copy is reported as lost.
	v.eachTarget(ctx, func(ctx context.Context, other target.Target) error {
		if other.Name() == t.Name() || !hasManifestOn(e, other.Name()) {
			return nil
		}
		return putDoc(ctx, other, name, signed, time.Time{})
	})
	e.Copies = []catalog.Copy{{Target: t.Name(), State: catalog.Complete}}
	return v.dropAll(ctx, e, retention.Verdict{Backup: id, Code: "no-space"})[0].Err
}
