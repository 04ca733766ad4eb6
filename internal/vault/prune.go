package vault

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/policy"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Dropped is what Prune did with one copy.
type Dropped struct {
	Backup, Target string
	Err            error
}

// Prune asks the policy what to keep and drops the rest, unless dry. It drops
// nothing while a target that should be there does not answer: a hold or a
// proof may lie on it.
func (v *Vault) Prune(ctx context.Context, p policy.Policy, dry bool) (policy.Decision, []Dropped, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return policy.Decision{}, nil, err
	}
	d, unsound := v.decide(ctx, cat, p)
	if dry || ctx.Err() != nil {
		return d, nil, errors.Join(unsound, ctx.Err())
	}
	for _, t := range cat.Targets {
		if t.Err != nil && !t.Properties.Absent {
			return d, nil, i18n.Errorf("prune: target %s does not answer, and a hold or proof may lie on it; nothing is dropped: %w", t.Name, t.Err)
		}
	}
	for _, p := range cat.Problems {
		if p.Code == KeysFromVault {
			return d, nil, i18n.Errorf("prune: only keys that lie in the vault itself speak for its backups, and who wrote them there may have written newer ones, for the true ones to be dropped; nothing is dropped: set vault.trusted")
		}
		if p.Code == DocumentBad {
			return d, nil, i18n.Errorf("prune: %s of backup %s on target %s is not readable, and may be a hold or a proof; nothing is dropped until `salvor vault complete` has written it anew from another target, or somebody has looked at it and removed it: %w", p.Object, p.Backup, p.Target, p.Err)
		}
	}
	for _, verdict := range d.Keep {
		e, _ := cat.Find(verdict.Backup)
		for _, name := range cat.dropping[verdict.Backup] {
			// An older prune's mark, and it is kept now. Where that prune has
			// removed the manifest already, the mark has to stay: it tells what
			// the parts beside it are.
			if t, ok := v.target(name); ok && heldBy(e, name) {
				if err := t.Delete(ctx, key(verdict.Backup, dropName)); err != nil {
					return d, nil, i18n.Errorf("prune: %w", err)
				}
			}
		}
	}
	var done []Dropped
	for _, verdict := range slices.Backward(d.Drop) { // the oldest first
		e, _ := cat.Find(verdict.Backup)
		done = append(done, v.dropAll(ctx, e, verdict)...)
	}
	return d, done, errors.Join(unsound, ctx.Err())
}

// heldBy tells whether a target holds the backup with its manifest.
func heldBy(e catalog.Entry, targetName string) bool {
	return slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool {
		return c.Target == targetName && (c.State == catalog.Whole || c.State == catalog.Damaged)
	})
}

// dropAll removes all copies that can be reached: first every copy is marked,
// so that a prune that is interrupted between two targets is known as one.
func (v *Vault) dropAll(ctx context.Context, e catalog.Entry, why policy.Verdict) []Dropped {
	text := mark{Why: string(why.Code), At: v.cfg.Now().UTC()}.bytes()
	var done []Dropped
	var marked, full []target.Target
	for _, c := range e.Copies {
		t, ok := v.target(c.Target)
		if !ok || c.State == catalog.Away {
			continue
		}
		switch err := markDrop(ctx, t, why.Backup, text); {
		case errors.Is(err, target.ErrFull):
			full = append(full, t)
		case err != nil:
			done = append(done, Dropped{why.Backup, t.Name(), err})
		default:
			marked = append(marked, t)
		}
	}
	for _, t := range full {
		done = append(done, Dropped{why.Backup, t.Name(), v.dropFull(ctx, t, e, text)})
	}
	for _, t := range marked {
		done = append(done, Dropped{why.Backup, t.Name(), v.drop(ctx, t, e)})
	}
	return done
}

// markDrop says on a target that a backup may go. The name is what counts: a file
// without content fits on most disks that are full.
func markDrop(ctx context.Context, t target.Target, id string, text []byte) error {
	put := func(b []byte) error {
		err := t.Put(ctx, key(id, dropName), bytes.NewReader(b), target.PutOptions{Passing: true})
		if errors.Is(err, target.ErrExists) {
			return nil
		}
		return err
	}
	err := put(text)
	if errors.Is(err, target.ErrFull) {
		err = put(nil)
	}
	return err
}

// dropFull removes a copy from a target that takes no mark. Its parts go first and
// make room for one. Until then the manifest stays: what an interruption leaves is
// a damaged copy, about which the next prune decides again, and never parts that
// nobody can explain.
func (v *Vault) dropFull(ctx context.Context, t target.Target, e catalog.Entry, text []byte) error {
	id := e.Manifest.ID
	for _, p := range e.Manifest.Parts {
		if err := t.Delete(ctx, key(id, p.Object)); err != nil {
			return err
		}
	}
	err := markDrop(ctx, t, id, text)
	if err == nil {
		return v.drop(ctx, t, e)
	}
	if !errors.Is(err, target.ErrFull) {
		return err
	}
	names, err := inFolder(ctx, t, id) // a quota may be counted anew only in hours
	if err != nil {
		return err
	}
	last := slices.DeleteFunc(slices.Clone(names), func(n string) bool { return n != manifestName })
	_, err = remove(ctx, t, id, append(slices.DeleteFunc(names, func(n string) bool { return n == manifestName }), last...))
	return err
}

// drop removes a copy that is marked: the manifest (from then on it does not
// exist), the rest, the mark. A copy that is locked keeps its mark where there were
// others: it tells that those were not lost.
func (v *Vault) drop(ctx context.Context, t target.Target, e catalog.Entry) error {
	id := e.Manifest.ID
	others := slices.ContainsFunc(e.Receipts, func(r catalog.Receipt) bool {
		_, configured := v.target(r.Target)
		return configured && r.Target != t.Name()
	})
	if err := t.Delete(ctx, key(id, manifestName)); others && errors.Is(err, target.ErrLocked) {
		return err
	} else if err != nil {
		return errors.Join(err, t.Delete(ctx, key(id, dropName)))
	}
	names, err := inFolder(ctx, t, id)
	if err != nil {
		return err
	}
	_, err = remove(ctx, t, id, names)
	return err
}

// inFolder lists what a target has of a backup, partial or whole, marks last.
func inFolder(ctx context.Context, t target.Target, id string) ([]string, error) {
	objects, err := t.List(ctx, backupsKey+id+"/")
	if err != nil {
		return nil, err
	}
	var marks, rest []string
	for _, o := range objects {
		switch _, name, ok := split(o.Key); {
		case ok && isMark(name):
			marks = append(marks, name)
		case ok:
			rest = append(rest, name)
		}
	}
	return append(rest, marks...), nil
}
