package vault

import (
	"context"
	"io"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/policy"
)

// decide asks the policy what may go. It lets older backups go because of the last
// proven one, so that one is read first, each part from whichever copies are right:
// names and sizes do not show a disk that has lost bits. One that cannot be read no
// longer speaks for the others; that is the error, and the decision is safe.
func (v *Vault) decide(ctx context.Context, cat Catalogue, p policy.Policy) (policy.Decision, error) {
	entries := slices.Clone(cat.Entries)
	read := map[string]bool{}
	var unsound error
	for {
		d := policy.Keep(entries, p, v.cfg.Now())
		again := false
		for _, k := range d.Keep {
			speaks := slices.ContainsFunc(k.Reasons, func(n catalog.Note) bool { return n.Code == string(policy.KeepLastProven) })
			if !speaks || read[k.Backup] || ctx.Err() != nil || !slices.ContainsFunc(d.Drop, func(d policy.Verdict) bool { return here(cat, d.Backup) }) {
				continue
			}
			read[k.Backup] = true
			i := slices.IndexFunc(entries, func(e catalog.Entry) bool { return e.Manifest.ID == k.Backup })
			if err := v.sound(ctx, entries[i]); err != nil && ctx.Err() == nil {
				unsound = i18n.Errorf("prune: the last proven backup cannot be read, and what is older is kept because of that; make a new one and prove it (`salvor backup --prove`): %w", err)
				entries[i].Copies = slices.Clone(entries[i].Copies)
				for c := range entries[i].Copies {
					entries[i].Copies[c].State = catalog.Damaged
				}
				again = true
			}
		}
		if !again {
			return d, unsound
		}
	}
}

// here tells whether a copy could be dropped now: none of what only lies on media
// that are away.
func here(cat Catalogue, id string) bool {
	e, _ := cat.Find(id)
	return slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return c.State != catalog.Away })
}

// sound reads a backup whole. One that was read lately is believed.
func (v *Vault) sound(ctx context.Context, e catalog.Entry) error {
	lately := func(at time.Time) bool { ago := v.cfg.Now().Sub(at); return ago >= 0 && ago < v.cfg.Believe }
	if slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return lately(c.ReadBack) }) ||
		slices.ContainsFunc(e.Proofs, func(p catalog.Proof) bool { return p.Passed && lately(p.When) }) {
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
		if closeErr := r.Close(); err == nil {
			err = closeErr
		}
		if err != nil {
			return err
		}
	}
	return nil
}
