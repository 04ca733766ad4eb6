package rules

import (
	"fmt"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// HazardQuota is the finding code for data that nearly fills the quota.
const HazardQuota Code = "hazard-db-near-quota"

// hazardQuotaRules detects data that nearly fills the quota.
func hazardQuotaRules() []rule {
	return []rule{
		{
			code: HazardQuota, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardQuota, params: []string{"size", "quota", "from"},
			rate: rateQuota, transient: true,
			title:      "Data nearly fills the quota",
			finding:    "{subject}: the db is {size} MiB and the quota is {quota} MiB ({from}). etcd may reject writes soon after the restore.",
			repair:     "Raise --quota-backend-bytes on all members before they start, or defragment them right after.",
			wrong:      "Responding to the NOSPACE alarm with another restore.",
			references: []string{"etcd-io/etcd#16779"},
		},
	}
}

// defaultQuota is etcd's default for --quota-backend-bytes
// (etcd/server/storage/quota.go: DefaultQuotaBytes).
const defaultQuota = 2 << 30

// nearQuotaRatio is the fraction of the quota at which a restored db is too close to the alarm. A
// rebuild adds writes, and a compaction needs free space.
const nearQuotaRatio = 0.9

// hazardQuota finds a db that would raise the NOSPACE alarm soon after it is restored.
func hazardQuota(v view.Cluster, data restoreData) []occurrence {
	quota, from, _ := lowestQuota(v)
	if data.db.OK && float64(data.db.Value.Size) >= nearQuotaRatio*float64(quota) {
		return data.report([]any{data.db.Value.Size >> 20, quota >> 20, from},
			i18n.Textf("the db is %d {byte|bytes}, %d in use; the quota is %d (%s)", data.db.Value.Size, data.db.Value.InUse, quota, from))
	}
	return nil
}

// lowestQuota returns the lowest quota of any member and where it was found. If none was observed, it
// returns etcd's default.
func lowestQuota(v view.Cluster) (bytes int64, from i18n.Text, observed bool) {
	note := func(n int64, who i18n.Text) {
		if n > 0 && (bytes == 0 || n < bytes) {
			bytes, from = n, who
		}
	}
	for _, m := range v.Members {
		note(m.Facts.Live.Value.DBQuota, i18n.Textf("reported by %s", m.Config.Name))
		note(m.Facts.Metrics.Value.Quota, i18n.Textf("reported by %s", m.Config.Name))
		commands := [][]string{m.Facts.Process.Value.Command}
		if p := m.Config.Run.Process; p != nil {
			commands = append(commands, p.Command)
		}
		if k, ok := kubeHostNamed(v, m.Config.Host); ok {
			for _, f := range slices.Concat(k.facts.Manifests.Value, k.facts.DisabledManifests.Value) {
				if f.Pod.Value.Name == "etcd" {
					commands = append(commands, f.Pod.Value.Command)
				}
			}
		}
		for _, c := range commands {
			if flag, ok := (cluster.StaticPod{Command: c}).Flag("quota-backend-bytes"); ok {
				var n int64
				if _, err := fmt.Sscan(flag, &n); err == nil {
					note(n, i18n.Textf("--quota-backend-bytes of %s", m.Config.Name))
				}
			}
		}
	}
	if bytes == 0 {
		return defaultQuota, i18n.Textf("etcd's default; no flag was found"), false
	}
	return bytes, from, true
}

// rateQuota is certain only if a quota was observed.
func rateQuota(v view.Cluster, _ occurrence) (Confidence, []i18n.Text) {
	if _, _, observed := lowestQuota(v); !observed {
		return Likely, []i18n.Text{i18n.Textf("no quota was found on the members, but a unit or an environment file may set one")}
	}
	return Certain, nil
}
