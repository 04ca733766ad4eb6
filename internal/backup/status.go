package backup

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// Status is the health of a vault.
type Status struct {
	OK       bool
	Clusters []retention.Status
	Problems []vault.Problem
	Targets  []vault.TargetState
	// At is when the vault was checked.
	At time.Time
}

// Status compares the vault with its objectives. It is also not OK if anything in it is damaged or
// forged, or if a copy has disappeared.
func (v *Vault) Status(ctx context.Context, now time.Time) (Status, error) {
	cat, err := v.ListOwn(ctx)
	if err != nil {
		return Status{}, err
	}
	s := Status{OK: true, Problems: cat.Problems, Targets: cat.Targets, At: now}
	var places []retention.TargetInfo
	for _, t := range cat.Targets {
		places = append(places, retention.TargetInfo{Name: t.Name, Properties: t.Properties, Down: t.Err != nil && !t.Properties.Absent})
	}
	s.Clusters = judgeIdentities(retention.Evaluate(cat.Entries, places, v.Objectives, now), cat.Entries, now)
	for _, c := range s.Clusters {
		s.OK = s.OK && c.OK
		explainDownTargets(c.Lacks, cat.Targets)
	}
	for _, p := range cat.Problems {
		switch p.Code {
		case vault.TargetDown, vault.KeysFromVault, vault.Leftover: // covered above, or harmless
		default:
			s.OK = false
		}
	}
	return s, nil
}

// explainDownTargets adds the cause to each note about a target that is down. It sets the argument
// "why", and also "unprepared" if the target was never initialized.
func explainDownTargets(lacks []catalog.Note, targets []vault.TargetState) {
	for _, n := range lacks {
		i := slices.IndexFunc(targets, func(t vault.TargetState) bool { return t.Name == n.Args["target"] && t.Err != nil })
		if retention.Code(n.Code) != retention.LackTarget || i < 0 {
			continue
		}
		n.Args["why"] = targets[i].Err.Error()
		if errors.Is(targets[i].Err, vault.ErrUnprepared) {
			n.Args["unprepared"] = "true"
		}
	}
}

// DownTargets returns the targets that did not respond, except removable media that are not inserted. It
// returns an error if no target responded, because nothing is known about the vault then.
func DownTargets(cat vault.Catalogue) ([]string, error) {
	var down []string
	var failed []error
	for _, t := range cat.Targets {
		if t.Err == nil {
			continue
		}
		failed = append(failed, t.Err)
		if !t.Properties.Absent {
			down = append(down, t.Name)
		}
	}
	if len(failed) > 0 && len(failed) == len(cat.Targets) {
		return down, i18n.Errorf("list vault: no target responded: %w", errors.Join(failed...))
	}
	return down, nil
}

// Newest returns the creation time of a cluster's newest recoverable backup, or zero if there is none.
// It ignores incomplete backups, those dated in the future and, if onlyProven is set, unproven ones. It returns an error if
// no target responds.
func (v *Vault) Newest(ctx context.Context, of catalog.Cluster, now time.Time, onlyProven bool) (time.Time, error) {
	e, err := v.newest(ctx, of, now, func(e catalog.Entry) bool {
		_, ok := e.Proven(v.Objectives.ProofLevel)
		return (ok || !onlyProven) && len(e.Manifest.Unread()) == 0
	})
	return e.Manifest.Created, err
}

// Untested returns a cluster's newest backup, and whether it was taken at or after since and has never
// been test-restored, although it could be proven.
func (v *Vault) Untested(ctx context.Context, of catalog.Cluster, since, now time.Time) (catalog.Entry, bool, error) {
	e, err := v.newest(ctx, of, now, func(catalog.Entry) bool { return true })
	return e, err == nil && e.Manifest.ID != "" && !e.Manifest.Created.Before(since) && len(e.Proofs) == 0 && !e.Manifest.Unconfirmed(), err
}

// Lacking returns a cluster's newest backup, and the targets that should have a copy but do not, each
// with the reason. It skips removable media that are not inserted, and targets of later tiers.
func (v *Vault) Lacking(ctx context.Context, of catalog.Cluster, now time.Time) (id string, lacking map[string]i18n.Text, err error) {
	cat, err := v.ListOwn(ctx)
	if err != nil {
		return "", nil, err
	}
	e, err := newest(cat, of, now, func(catalog.Entry) bool { return true })
	if err != nil || e.Manifest.ID == "" {
		return "", nil, err
	}
	lacking = map[string]i18n.Text{}
	for _, t := range cat.Targets {
		held := slices.ContainsFunc(e.Copies, func(c catalog.Copy) bool { return c.Target == t.Name && c.State == catalog.Complete })
		switch {
		case held || t.Properties.Absent || v.laterTier[t.Name]:
		case t.Err != nil:
			lacking[t.Name] = i18n.ErrorText(t.Err)
		default:
			lacking[t.Name] = i18n.Textf("the target has no intact copy")
		}
	}
	return e.Manifest.ID, lacking, nil
}

// newest returns a cluster's newest recoverable backup that is not dated in the future and satisfies
// fit, or the zero entry.
func (v *Vault) newest(ctx context.Context, of catalog.Cluster, now time.Time, fit func(catalog.Entry) bool) (catalog.Entry, error) {
	cat, err := v.ListOwn(ctx)
	if err != nil {
		return catalog.Entry{}, err
	}
	return newest(cat, of, now, fit)
}

func newest(cat vault.Catalogue, of catalog.Cluster, now time.Time, fit func(catalog.Entry) bool) (catalog.Entry, error) {
	if _, err := DownTargets(cat); err != nil {
		return catalog.Entry{}, err
	}
	for _, e := range cat.Entries {
		if e.Recoverable() && BelongsTo(e.Manifest, of) && !e.Manifest.Created.After(now.Add(time.Minute)) && fit(e) {
			return e, nil
		}
	}
	return catalog.Entry{}, nil
}

// BelongsTo reports whether a backup belongs to a cluster. The name must match, and so must the
// identity as far as it is known, because a rebuilt cluster keeps the old name.
func BelongsTo(m catalog.Manifest, c catalog.Cluster) bool {
	identityUnknown := c.KubeSystemUID == "" && c.ID == ""
	return m.Cluster.Name == c.Name && (identityUnknown || m.Cluster.Match(c) == nil)
}
