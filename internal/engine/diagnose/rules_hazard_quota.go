package diagnose

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// HazardQuota is the code of data that nearly fills the quota.
const (
	HazardQuota Code = "hazard-db-near-quota"
)

// hazardQuotaRules are data that nearly fills the quota.
func hazardQuotaRules() []rule {
	return []rule{
		{
			code: HazardQuota, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardQuota, gives: []string{"size", "quota", "from"},
			rate: rateQuota, passing: true,
			title: text{"Data nearly fills the quota", "数据几乎占满配额"},
			finding: text{
				"{subject}: the db has {size} MiB, the quota is {quota} MiB ({from}): soon after the restore etcd may refuse writes.",
				"{subject}：db 有 {size} MiB，配额为 {quota} MiB（{from}）：恢复后不久，etcd 可能拒绝写入。",
			},
			repair: text{
				"Raise --quota-backend-bytes of all members before they start, or defragment right after.",
				"在成员启动之前，调高所有成员的 --quota-backend-bytes，或启动后立即 defrag。",
			},
			wrong: text{
				"Answering the NOSPACE alarm with another restore.",
				"出现 NOSPACE 告警后再恢复一次。",
			},
			references: []string{"etcd-io/etcd#16779"},
		},
	}
}

// defaultQuota is etcd's when no --quota-backend-bytes is given
// (etcd/server/storage/quota.go: DefaultQuotaBytes).
const defaultQuota = 2 << 30

// quotaPart is the share of the quota from which on a restored db is too close
// to the alarm: a rebuild writes, and a compaction needs room.
const quotaPart = 0.9

// hazardQuota tells a db that would raise the quota alarm soon after it was put
// back.
func hazardQuota(v view, in []hazardous) []sighting {
	quota, from := v.quota()
	var out []sighting
	for _, h := range in {
		if h.db.OK && float64(h.db.Value.Size) >= quotaPart*float64(quota) {
			out = append(out, sighting{h.subject, []any{h.db.Value.Size >> 20, quota >> 20, from},
				[]string{fmt.Sprintf("the db has %d bytes, %d of them in use; the quota is %d (%s)", h.db.Value.Size, h.db.Value.InUse, quota, from)}})
		}
	}
	return out
}

// quota is the lowest that a member has, or etcd's default, and who says so.
func (v view) quota() (bytes int64, from string) {
	note := func(n int64, who string) {
		if n > 0 && (bytes == 0 || n < bytes) {
			bytes, from = n, who
		}
	}
	for _, m := range v.members {
		note(m.facts.Live.Value.DBQuota, m.cfg.Name+" says so")
		note(m.facts.Metrics.Value.Quota, m.cfg.Name+" says so")
		commands := [][]string{m.facts.Process.Value.Command}
		if p := m.cfg.Run.Process; p != nil {
			commands = append(commands, p.Command)
		}
		if k, ok := v.kube(m.cfg.Host); ok {
			for _, f := range append(append([]cluster.Manifest{}, k.facts.Manifests.Value...), k.facts.DisabledManifests.Value...) {
				if f.Pod.Value.Name == "etcd" {
					commands = append(commands, f.Pod.Value.Command)
				}
			}
		}
		for _, c := range commands {
			if flag, ok := (cluster.StaticPod{Command: c}).Flag("quota-backend-bytes"); ok {
				var n int64
				if _, err := fmt.Sscan(flag, &n); err == nil {
					note(n, "--quota-backend-bytes of "+m.cfg.Name)
				}
			}
		}
	}
	if bytes == 0 {
		return defaultQuota, "etcd's default; no flag was seen"
	}
	return bytes, from
}

// rateQuota is sure only where a quota was seen.
func rateQuota(v view, _ sighting) (Confidence, []string) {
	if _, from := v.quota(); strings.HasPrefix(from, "etcd's default") {
		return Likely, []string{"no quota was seen on the members: a unit or an environment file may set another"}
	}
	return Certain, nil
}
