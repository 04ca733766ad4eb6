package vault

import (
	"bytes"
	"context"
	"errors"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Dropped is the result of deleting one copy.
type Dropped struct {
	Backup, Target string
	Err            error
}

// Prune deletes the backups that the policy does not keep, unless dry is true. It deletes nothing
// while a non-removable target is unreachable, because that target may have a hold or a proof.
func (v *Vault) Prune(ctx context.Context, p retention.Policy, dry bool) (retention.Decision, []Dropped, error) {
	cat, err := v.List(ctx)
	if err != nil {
		return retention.Decision{}, nil, err
	}
	decision, unreadable := v.decide(ctx, cat, p)
	if dry || ctx.Err() != nil {
		return decision, nil, errors.Join(unreadable, ctx.Err())
	}
	for _, t := range cat.Targets {
		if t.Err != nil && !t.Properties.Absent {
			return decision, nil, i18n.Errorf("prune: nothing was deleted, because target %s is unreachable and may have a hold or proof: %w", t.Name, t.Err)
		}
	}
	for _, p := range cat.Problems {
		if p.Code == KeysFromVault {
			return decision, nil, i18n.Errorf("prune: nothing was deleted, because the backups are verified only by keys stored in the vault, and anyone who can write there could add fake backups that displace the real ones; set vault.trusted")
		}
		if p.Code == DocumentBad {
			return decision, nil, i18n.Errorf("prune: nothing was deleted, because %s of backup %s on target %s is unreadable and may be a hold or a proof; run `salvor vault complete` to repair it from another target, or inspect and remove it: %w", p.Object, p.Backup, p.Target, p.Err)
		}
	}
	for _, verdict := range decision.Keep {
		e, _ := cat.Find(verdict.Backup)
		for _, name := range cat.dropping[verdict.Backup] {
			// An earlier prune marked this backup, but it is now kept, so remove the marker. If that
			// prune already deleted the manifest, the marker must stay: it identifies the remaining
			// parts as leftovers.
			if t, ok := v.target(name); ok && hasManifestOn(e, name) {
				if err := t.Delete(ctx, key(verdict.Backup, dropName)); err != nil {
					return decision, nil, i18n.Errorf("prune: %w", err)
				}
			}
		}
	}
	var done []Dropped
	for _, verdict := range slices.Backward(decision.Drop) { // oldest first
		e, _ := cat.Find(verdict.Backup)
		done = append(done, v.dropAll(ctx, e, verdict)...)
	}
	return decision, done, errors.Join(unreadable, ctx.Err())
}

func hasManifestOn(e catalog.Entry, targetName string) bool {
	return slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool {
		return c.Target == targetName && (c.State == catalog.Complete || c.State == catalog.Damaged)
	})
}

// dropAll deletes all reachable copies of a backup. It marks every copy first, so that a prune
// interrupted between two targets is not mistaken for a lost copy.
func (v *Vault) dropAll(ctx context.Context, e catalog.Entry, verdict retention.Verdict) []Dropped {
	markerText := marker{Why: string(verdict.Code), At: v.cfg.Now().UTC()}.bytes()
	var done []Dropped
	var marked, full []target.Target
	for _, c := range e.Copies {
		t, ok := v.target(c.Target)
		if !ok || c.State == catalog.Unavailable {
			continue
		}
		err := markDrop(ctx, t, verdict.Backup, markerText)
		switch {
		case errors.Is(err, target.ErrFull):
			full = append(full, t)
		case err != nil:
			done = append(done, Dropped{verdict.Backup, t.Name(), err})
		default:
			marked = append(marked, t)
		}
	}
	for _, t := range full {
		done = append(done, Dropped{verdict.Backup, t.Name(), v.dropFull(ctx, t, e, markerText)})
	}
	for _, t := range marked {
		done = append(done, Dropped{verdict.Backup, t.Name(), v.dropMarked(ctx, t, e)})
	}
	return done
}

// markDrop writes a backup's deletion marker to a target. Only the marker's name matters, so on a
// full disk it falls back to an empty file, which usually still fits.
func markDrop(ctx context.Context, t target.Target, id string, text []byte) error {
	put := func(b []byte) error {
		err := t.Put(ctx, key(id, dropName), bytes.NewReader(b), target.PutOptions{Temporary: true})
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

// dropFull deletes a copy from a target that is too full for a marker. It deletes the parts first to
// free space, and keeps the manifest until then. An interruption therefore leaves a damaged copy,
// which the next prune reconsiders, and never orphaned parts.
func (v *Vault) dropFull(ctx context.Context, t target.Target, e catalog.Entry, markerText []byte) error {
	id := e.Manifest.ID
	for _, p := range e.Manifest.Parts {
		if err := t.Delete(ctx, key(id, p.Object)); err != nil {
			return err
		}
	}
	err := markDrop(ctx, t, id, markerText)
	if err == nil {
		return v.dropMarked(ctx, t, e)
	}
	if !errors.Is(err, target.ErrFull) {
		return err
	}
	names, err := listBackupObjects(ctx, t, id) // still full: quota usage can take hours to update
	if err != nil {
		return err
	}
	if slices.Contains(names, manifestName) { // delete the manifest last
		names = append(slices.DeleteFunc(names, func(n string) bool { return n == manifestName }), manifestName)
	}
	_, err = deleteObjects(ctx, t, id, names)
	return err
}

// dropMarked deletes a marked copy: first the manifest, which ends the copy's existence, then the other
// objects, and the marker last. If the copy is under object lock and other targets had copies, it
// keeps its marker, which shows that those copies were pruned rather than lost.
func (v *Vault) dropMarked(ctx context.Context, t target.Target, e catalog.Entry) error {
	id := e.Manifest.ID
	hadOtherCopies := slices.ContainsFunc(e.Receipts, func(r catalog.Receipt) bool {
		_, configured := v.target(r.Target)
		return configured && r.Target != t.Name()
	})
	err := t.Delete(ctx, key(id, manifestName))
	if hadOtherCopies && errors.Is(err, target.ErrLocked) {
		return err
	}
	if err != nil {
		return errors.Join(err, t.Delete(ctx, key(id, dropName)))
	}
	names, err := listBackupObjects(ctx, t, id)
	if err != nil {
		return err
	}
	_, err = deleteObjects(ctx, t, id, names)
	return err
}

// listBackupObjects returns a backup's complete and partial objects on a target, markers last.
func listBackupObjects(ctx context.Context, t target.Target, id string) ([]string, error) {
	objects, err := t.List(ctx, key(id, ""))
	if err != nil {
		return nil, err
	}
	var marks, rest []string
	for _, o := range objects {
		_, name, ok := splitKey(o.Key)
		switch {
		case ok && isMarker(name):
			marks = append(marks, name)
		case ok:
			rest = append(rest, name)
		}
	}
	return append(rest, marks...), nil
}
