package vault

import (
	"cmp"
	"context"
	"io"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// decide applies the retention policy. Older backups may only be dropped because a newer one is
// proven, so decide first reads that backup in full, from any intact copies: names and sizes do not
// reveal bit rot. If it is unreadable, decide treats it as damaged and applies the policy again. It
// then returns an error together with a decision that is still safe to carry out.
func (v *Vault) decide(ctx context.Context, cat Catalogue, p retention.Policy) (retention.Decision, error) {
	entries := slices.Clone(cat.Entries)
	verified := map[string]bool{}
	var unreadable error
	for {
		d := retention.Keep(entries, p, v.cfg.Now())
		wouldDelete := slices.ContainsFunc(d.Drop, func(drop retention.Verdict) bool { return hasReachableCopy(cat, drop.Backup) })
		again := false
		for _, k := range d.Keep {
			isLastProven := slices.ContainsFunc(k.Reasons, func(n catalog.Note) bool { return n.Code == string(retention.KeepLastProven) })
			if !isLastProven || !wouldDelete || verified[k.Backup] || ctx.Err() != nil {
				continue
			}
			verified[k.Backup] = true
			i := slices.IndexFunc(entries, func(e catalog.Entry) bool { return e.Manifest.ID == k.Backup })
			if err := v.verifyReadable(ctx, entries[i]); err != nil && ctx.Err() == nil {
				unreadable = i18n.Errorf("prune: the last proven backup is unreadable, so older backups are kept; take a new backup and test-restore it (`salvor backup --prove`): %w", err)
				entries[i].Copies = slices.Clone(entries[i].Copies)
				for c := range entries[i].Copies {
					entries[i].Copies[c].State = catalog.Damaged
				}
				again = true
			}
		}
		if !again {
			return d, unreadable
		}
	}
}

// hasReachableCopy reports whether a backup has a copy that could be deleted now, rather than only
// copies on unavailable targets or media.
func hasReachableCopy(cat Catalogue, id string) bool {
	e, _ := cat.Find(id)
	return slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return c.State != catalog.Unavailable })
}

// verifyReadable reads a backup in full, unless it was verified within Config.ReverifyAfter.
func (v *Vault) verifyReadable(ctx context.Context, e catalog.Entry) error {
	isRecent := func(at time.Time) bool { ago := v.cfg.Now().Sub(at); return ago >= 0 && ago < v.cfg.ReverifyAfter }
	if slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return isRecent(c.ReadBack) }) ||
		slices.ContainsFunc(e.Proofs, func(p catalog.Proof) bool { return p.Passed && isRecent(p.When) }) {
		return nil
	}
	o, err := v.Open(e, nil)
	if err != nil {
		return err
	}
	for _, p := range e.Manifest.Parts {
		r, err := o.Sealed(ctx, p.Name)
		if err != nil {
			return err
		}
		_, err = io.Copy(io.Discard, r)
		if err = cmp.Or(err, r.Close()); err != nil {
			return err
		}
	}
	return nil
}
