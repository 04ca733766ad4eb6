package workflow

import (
	"context"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
)

// ErrNoBackup tells that a vault lacks the backup that was asked for.
var ErrNoBackup = i18n.Errorf("there is no backup")

// PickBackup gives the backup that was named, "newest", or the newest one.
func PickBackup(cat vault.Catalogue, name string) (catalog.Entry, error) {
	if name == "" || name == "newest" {
		for _, e := range cat.Entries {
			if e.Recoverable() {
				return e, nil
			}
		}
		return catalog.Entry{}, i18n.WithHint(i18n.Errorf("%w in the vault that can be reached", ErrNoBackup), "`salvor vault ls` lists what there is and what is wrong")
	}
	if e, ok := cat.Find(name); ok {
		return e, nil
	}
	return catalog.Entry{}, i18n.WithHint(i18n.Errorf("%w %q", ErrNoBackup, name), "`salvor vault ls` lists what there is")
}

// Choice says which backup of a vault is meant.
type Choice struct {
	// Name is its ID; empty is the newest that is proven.
	Name string
	// Of is the cluster that it must be of, as far as it is known; Any takes one of whatever cluster.
	Of  catalog.Cluster
	Any bool
}

// ChooseBackup finds the backup that is meant, of one cluster only.
func (w *Workflow) ChooseBackup(ctx context.Context, v *backup.Vault, want Choice) (backup.Candidate, error) {
	all, foreign, cat, err := v.Named(ctx, want.Name, want.Of, time.Now())
	if err != nil {
		return backup.Candidate{}, err
	}
	for _, f := range foreign {
		if f.ID == want.Name && !want.Any {
			return backup.Candidate{}, i18n.WithHint(i18n.Errorf("backup %s is refused: %w", want.Name, f.Err), "--any-cluster takes it nevertheless")
		}
	}
	if want.Name == "" {
		if all, err = backup.Own(preferName(all, want.Of.Name)); err != nil {
			return backup.Candidate{}, err
		}
	}
	clusters := map[string]bool{}
	for _, c := range all {
		clusters[c.Cluster.Key()] = true
	}
	if want.Name == "" && len(clusters) > 1 && !want.Any {
		return backup.Candidate{}, i18n.WithHint(i18n.Errorf("the vault holds backups of several clusters"), "say which with --of, or name the backup; `salvor vault ls -o json` tells their identities")
	}
	for _, c := range all {
		if (want.Name == "" || c.ID == want.Name) && len(c.Here) > 0 {
			if want.Name == "" {
				w.noteFurther(c, all)
			}
			return c, nil
		}
	}
	for _, p := range cat.Problems {
		w.remark("%s", backup.ProblemText(p))
	}
	for _, c := range all {
		if (want.Name == "" || c.ID == want.Name) && len(c.Away) > 0 {
			return c, i18n.WithHint(i18n.Errorf("backup %s lies on media that are not in: %v", c.ID, c.Away), "put one in")
		}
	}
	if down, _ := backup.Down(cat); len(down) > 0 && want.Name != "" {
		return backup.Candidate{}, i18n.WithHint(i18n.Errorf("%w %q on the targets that responded", ErrNoBackup, want.Name), "`salvor vault ls` lists what there is and what is wrong")
	}
	_, err = PickBackup(vault.Catalogue{}, want.Name)
	return backup.Candidate{}, err
}

// preferName returns the backups under a cluster name, or all if it has none. A rehearsal
// under another name has the same kube-system UID.
func preferName(all []backup.Candidate, name string) []backup.Candidate {
	named := slices.DeleteFunc(slices.Clone(all), func(c backup.Candidate) bool { return c.Cluster.Name != name })
	if name == "" || len(named) == 0 {
		return all
	}
	return named
}

// noteFurther names the backup whose data goes furthest beyond that of the chosen
// one: it is not proven, or it was made after a clock had been set back.
func (w *Workflow) noteFurther(chosen backup.Candidate, all []backup.Candidate) {
	best := chosen
	for _, c := range all {
		if c.Cluster.ID != "" && c.Cluster.ID == chosen.Cluster.ID && c.Revision > best.Revision && !c.Failed && len(c.Here) > 0 {
			best = c
		}
	}
	if best.ID == chosen.ID {
		return
	}
	why := i18n.Textf("is not proven")
	if best.Proven != nil {
		why = i18n.Textf("is proven and bears an older time: a clock was set back")
	}
	w.remark("backup %s holds more, up to revision %d and not only %d; it %s. To take it, name it.", best.ID, best.Revision, chosen.Revision, why)
}
