package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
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
	at       time.Time
}

// Status compares the vault with its objectives. It is also not OK if anything in it is damaged or
// forged, or if a copy has disappeared.
func (v *Vault) Status(ctx context.Context, now time.Time) (Status, error) {
	cat, err := v.ListOwn(ctx)
	if err != nil {
		return Status{}, err
	}
	s := Status{OK: true, Problems: cat.Problems, Targets: cat.Targets, at: now}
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

// Metrics renders a status in the Prometheus text format
// (prometheus.io/docs/instrumenting/exposition_formats).
func (s Status) Metrics() string {
	var m metrics
	written := map[string]bool{}
	for _, c := range s.Clusters {
		if written[c.Cluster.Name] {
			continue // Prometheus rejects a second series with the same labels
		}
		written[c.Cluster.Name] = true
		for _, row := range []struct {
			which string
			of    retention.BackupStatus
		}{{"newest", c.Newest}, {"proven", c.Proven}, {"offline", c.LastOffline}} {
			if row.of.Backup == "" {
				continue
			}
			l := []string{"cluster", c.Cluster.Name, "which", row.which}
			m.add("salvor_vault_backup_created_seconds", "Creation time of the backup, in Unix seconds.", float64(row.of.Created.Unix()), l...)
			m.add("salvor_vault_backup_age_seconds", "Age of the backup.", row.of.Age.Seconds(), l...)
			m.add("salvor_vault_backup_copies", "Number of intact copies of the backup.", float64(len(row.of.Copies)), l...)
			m.add("salvor_vault_backup_media", "Number of media that store the backup.", float64(len(row.of.Media)), l...)
			m.add("salvor_vault_backup_offsite", "Number of offsite copies.", float64(row.of.Offsite), l...)
			m.add("salvor_vault_backup_offline", "Number of offline copies.", float64(row.of.Offline), l...)
			m.add("salvor_vault_backup_immutable", "Number of copies with a retention lock.", float64(row.of.Immutable), l...)
		}
		m.add("salvor_vault_missing", "Number of unmet objectives.", float64(len(c.Lacks)+len(c.Newest.Missing)+len(c.Proven.Missing)), "cluster", c.Cluster.Name)
	}
	for _, t := range s.Targets {
		m.add("salvor_vault_target_up", "1 if the target responded.", boolToFloat(t.Err == nil), "target", t.Name)
	}
	counts := map[vault.ProblemCode]int{}
	for _, p := range s.Problems {
		counts[p.Code]++
	}
	for code, n := range counts {
		m.add("salvor_vault_problems", "Number of problems in the vault, by code.", float64(n), "code", string(code))
	}
	m.add("salvor_vault_ok", "1 if every objective is met and there are no problems.", boolToFloat(s.OK))
	m.add("salvor_vault_judged_seconds", "Time of this status check, in Unix seconds.", float64(s.at.Unix()))
	return m.String()
}

func boolToFloat(yes bool) float64 {
	if yes {
		return 1
	}
	return 0
}

// metrics groups samples by metric name.
type metrics struct {
	order   []string
	help    map[string]string
	samples map[string][]string
}

func (m *metrics) add(name, help string, value float64, labels ...string) {
	if m.help == nil {
		m.help, m.samples = map[string]string{}, map[string][]string{}
	}
	if m.help[name] == "" {
		m.order = append(m.order, name)
		m.help[name] = help
	}
	var pairs []string
	for i := 0; i+1 < len(labels); i += 2 {
		pairs = append(pairs, fmt.Sprintf(`%s="%s"`, labels[i], strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(labels[i+1])))
	}
	text := ""
	if len(pairs) > 0 {
		text = "{" + strings.Join(pairs, ",") + "}"
	}
	m.samples[name] = append(m.samples[name], fmt.Sprintf("%s%s %s\n", name, text, strconv.FormatFloat(value, 'f', -1, 64)))
}

func (m *metrics) String() string {
	var b strings.Builder
	for _, name := range m.order {
		fmt.Fprintf(&b, "# HELP %s %s\n# TYPE %s gauge\n", name, m.help[name], name)
		for _, s := range m.samples[name] {
			b.WriteString(s)
		}
	}
	return b.String()
}

// Down returns the targets that did not respond, except removable media that are not inserted. It
// returns an error if no target responded, because nothing is known about the vault then.
func Down(cat vault.Catalogue) ([]string, error) {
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
// It ignores backups dated in the future and, if proven is set, unproven ones. It returns an error if
// no target responds.
func (v *Vault) Newest(ctx context.Context, of catalog.Cluster, now time.Time, proven bool) (time.Time, error) {
	e, err := v.newest(ctx, of, now, func(e catalog.Entry) bool {
		_, ok := e.Proven(v.Objectives.ProofLevel)
		return ok || !proven
	})
	return e.Manifest.Created, err
}

// Untested returns a cluster's newest backup, and whether it was taken at or after since and has never
// been test-restored.
func (v *Vault) Untested(ctx context.Context, of catalog.Cluster, since, now time.Time) (catalog.Entry, bool, error) {
	e, err := v.newest(ctx, of, now, func(catalog.Entry) bool { return true })
	return e, err == nil && e.Manifest.ID != "" && !e.Manifest.Created.Before(since) && len(e.Proofs) == 0, err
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
	if _, err := Down(cat); err != nil {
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
	if m.Cluster.Name != c.Name {
		return false
	}
	return c.KubeSystemUID == "" && c.ID == "" || m.Cluster.Match(c) == nil
}
