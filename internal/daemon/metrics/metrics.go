// Package metrics renders observations of a cluster in the Prometheus text format 0.0.4, in a stable
// order.
package metrics

import (
	"cmp"
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func head(b *strings.Builder, name, help string) {
	fmt.Fprintf(b, "# HELP %s %s\n# TYPE %s gauge\n", name, help, name)
}

// label quotes a label's value: backslash, quote and line feed are escaped.
func label(s string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`).Replace(strings.ToValidUTF8(s, "?")) + `"`
}

// Margins renders how close the etcd members are to their limits. Unknown values are omitted.
func Margins(f cluster.Facts) string {
	var b strings.Builder
	for _, m := range []struct {
		name, help string
		of         func(cluster.MemberFacts) (any, bool)
	}{
		{"db_bytes", "Size of the db.", func(m cluster.MemberFacts) (any, bool) { return m.Live.Value.DBSize, m.Live.OK }},
		{"quota_bytes", "Size of the db at which etcd rejects writes.", func(m cluster.MemberFacts) (any, bool) {
			quota := cmp.Or(m.Live.Value.DBQuota, m.Metrics.Value.Quota)
			return quota, quota > 0
		}},
		{"term", "The raft term, which increases with each election.", func(m cluster.MemberFacts) (any, bool) { return m.Live.Value.Term, m.Live.OK }},
		{"fsync_p99_seconds", "99th percentile of the WAL fsync duration since the member started.", func(m cluster.MemberFacts) (any, bool) { return m.Metrics.Value.FsyncP99, m.Metrics.OK }},
	} {
		head(&b, "salvor_etcd_"+m.name, m.help)
		for _, member := range f.Config.Members {
			seen, _ := f.Member(member.Name)
			if value, known := m.of(seen); known {
				fmt.Fprintf(&b, "salvor_etcd_%s{member=%s} %v\n", m.name, label(member.Name), value)
			}
		}
	}
	return b.String()
}
