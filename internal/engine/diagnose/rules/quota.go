package rules

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for the size of a db.
const (
	NoSpaceAlarm    Code = "etcd-nospace-alarm"
	QuotaFullOfData Code = "etcd-quota-full-of-data"
	NearQuota       Code = "etcd-db-near-quota"
	Fragmented      Code = "etcd-db-fragmented"
)

// quotaRules detects a db that is too large for its quota, or fragmented.
func quotaRules() []rule {
	return []rule{
		{
			code: NoSpaceAlarm, severity: Critical, needs: []Need{NeedAlarms, NeedHealth},
			find: findAlarm("NOSPACE"), params: []string{"members"},
			title:      "A NOSPACE alarm blocks writes",
			finding:    "etcd rejects writes because of a NOSPACE alarm on {members}. No data is lost, and /readyz may still report ok.",
			repair:     "`salvor recover` takes a snapshot, compacts, defragments one member at a time (the leader last), and disarms the alarm. Then raise the quota, or delete what fills it.",
			wrong:      "Restoring an old snapshot because of a quota. Disarming first: the next write raises the alarm again.",
			messages:   []string{"etcdserver: mvcc: database space exceeded", "{\"health\":\"false\",\"reason\":\"ALARM NOSPACE\"}", "unable to sync kubernetes service"},
			references: []string{"kubernetes/kubernetes#45037", "kubernetes/kubernetes#94029", "etcd-io/etcd#14595"},
		},
		{
			code: QuotaFullOfData, severity: Critical, needs: []Need{NeedAlarms, NeedLive},
			find: findFullOfData, params: []string{"used", "quota"},
			title:   "Defragmentation alone cannot free the quota",
			finding: "{subject}: {used} {byte|bytes} of a quota of {quota} are in use, by current objects and by their old revisions. Only a compaction frees the old revisions.",
			repair:  "`salvor recover` compacts first. If the db is still full, raise --quota-backend-bytes (etcd recommends 8 GiB at most) and restart the members one at a time. Then find and delete the objects that keep growing, such as events, Jobs or custom resources. Deleting still works during the alarm.",
			wrong:   "Defragmenting repeatedly.",
		},
		{
			code: NearQuota, severity: Warning, needs: []Need{NeedLive},
			causes: []Code{NoSpaceAlarm},
			find:   findNearQuota, params: []string{"size", "quota", "used"},
			transient: true,
			title:     "db is close to its quota",
			finding:   "{subject}: the db is {size} {byte|bytes} ({used} in use), and its quota is {quota} {byte|bytes}. At the quota, etcd rejects every write.",
			repair:    "Compact, then defragment one member at a time, or raise the quota before it is reached.",
			wrong:     "Waiting for the alarm: Kubernetes' own compaction does not work during the alarm.",
		},
		{
			code: Fragmented, severity: Info, needs: []Need{NeedLive},
			find: findFragmented, params: []string{"size", "used"},
			transient:  true,
			title:      "db is mostly free pages",
			finding:    "{subject}: only {used} of the db's {size} {byte is|bytes are} in use.",
			repair:     "Defragment at a quiet time, one member at a time and the leader last.",
			wrong:      "Running `etcdctl defrag --cluster` under load: each member stops for seconds per GB.",
			references: []string{"etcd-io/etcd#7551"},
		},
	}
}

// fullOfDataRatio is the fraction of the quota above which revisions, and not free pages, fill the db.
const fullOfDataRatio = 0.8

// quotaOf returns a member's quota from its status (etcd 3.6 and later), its metrics or its command
// line, or else etcd's default. A negative value disables the quota (server/storage/quota.go,
// NewBackendQuota), and is returned as math.MaxInt64.
func quotaOf(m view.Member) int64 {
	for _, q := range []int64{m.Facts.Live.Value.DBQuota, m.Facts.Metrics.Value.Quota} {
		switch {
		case q > 0:
			return q
		case q < 0:
			return math.MaxInt64
		}
	}
	var n int64
	flag, _ := cluster.StaticPod{Command: m.Facts.Process.Value.Command}.Flag("quota-backend-bytes")
	if _, err := fmt.Sscan(flag, &n); err == nil && n < 0 {
		return math.MaxInt64
	} else if err == nil && n > 0 {
		return n
	}
	return defaultQuota
}

// findFullOfData finds members with a NOSPACE alarm whose quota is filled by current and old revisions.
func findFullOfData(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		l := m.Facts.Live
		if !l.OK || !v.SameLineage(m) || l.Value.DBInUse == 0 {
			continue
		}
		noSpace := slices.ContainsFunc(l.Value.Alarms.Value, func(a cluster.Alarm) bool { return a.Type == "NOSPACE" })
		if noSpace && float64(l.Value.DBInUse) > fullOfDataRatio*float64(quotaOf(m)) {
			out = append(out, occurrenceOf(m.Config.Name, []any{l.Value.DBInUse, quotaOf(m)},
				i18n.Textf("%s: %d {byte|bytes} in use of a quota of %d", m.Config.Name, l.Value.DBInUse, quotaOf(m))))
		}
	}
	return out
}

func findNearQuota(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if l := m.Facts.Live; l.OK && float64(l.Value.DBSize) > 0.8*float64(quotaOf(m)) {
			out = append(out, occurrenceOf(m.Config.Name, []any{l.Value.DBSize, quotaOf(m), l.Value.DBInUse},
				dbSizes(m)))
		}
	}
	return out
}

// findFragmented finds dbs that are larger than 100 MiB and less than half in use, like the alert in
// etcd's contrib/mixin.
func findFragmented(v view.Cluster) []occurrence {
	var out []occurrence
	for _, m := range v.Members {
		if l := m.Facts.Live; l.OK && l.Value.DBSize > 100<<20 && l.Value.DBInUse > 0 && l.Value.DBInUse*2 < l.Value.DBSize {
			out = append(out, occurrenceOf(m.Config.Name, []any{l.Value.DBSize, l.Value.DBInUse},
				i18n.Textf("%s: db %d {byte|bytes}, %d in use", m.Config.Name, l.Value.DBSize, l.Value.DBInUse)))
		}
	}
	return out
}

// findAlarm returns a detector for an alarm in any member's alarm list. For a member that does not
// respond, it reads the alarms from the db.
func findAlarm(kind string) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		holders := map[cluster.ID]bool{}
		for _, m := range v.Members {
			if !v.SameLineage(m) {
				continue
			}
			for _, a := range alarmsOf(m) {
				if a.Type == kind {
					holders[a.MemberID] = true
				}
			}
		}
		if len(holders) == 0 {
			return findAlarmByHealth(v, kind)
		}
		var ids []string
		for id := range holders {
			ids = append(ids, nameOf(v, id))
		}
		sort.Strings(ids)
		s := occurrence{subject: "etcd", args: []any{strings.Join(ids, ", ")}}
		for _, id := range ids {
			s.evidence = append(s.evidence, i18n.Textf("%s alarm on member %s", kind, id))
		}
		return []occurrence{withSizes(v, s)}
	}
}

// findAlarmByHealth finds an alarm through the health endpoints on the members' metrics URLs. It is the
// fallback for members that do not let Salvor list their alarms.
func findAlarmByHealth(v view.Cluster, kind string) []occurrence {
	s := occurrence{subject: "etcd", args: []any{"?"}}
	for _, m := range v.Members {
		if !v.SameLineage(m) || m.Facts.Live.OK && m.Facts.Live.Value.Alarms.OK {
			continue
		}
		for _, h := range m.Facts.Health {
			reported := h.Health.OK && h.Health.Value.Reason == "ALARM "+kind
			failed := kind == "CORRUPT" && h.Ready.OK && slices.Contains(h.Ready.Value.Failed, "data_corruption")
			if reported || failed {
				s.evidence = append(s.evidence, healthFailures(m)...)
				break
			}
		}
	}
	if len(s.evidence) == 0 {
		return nil
	}
	return []occurrence{s}
}

// nameOf returns the name of the configured member with the given ID, or else the ID itself.
func nameOf(v view.Cluster, id cluster.ID) string {
	for _, m := range v.Members {
		if own := m.ID(); own.OK && own.Value == id && v.SameLineage(m) {
			return m.Config.Name
		}
	}
	return id.String()
}

func alarmsOf(m view.Member) []cluster.Alarm {
	if m.Facts.Live.OK {
		return m.Facts.Live.Value.Alarms.Value
	}
	if m.Facts.Disk.OK && m.Facts.Disk.Value.DB.OK {
		return m.Facts.Disk.Value.DB.Value.Alarms
	}
	return nil
}

// dbSizes describes the size and the quota of a member's db.
func dbSizes(m view.Member) i18n.Text {
	l := m.Facts.Live.Value
	if q := quotaOf(m); q != math.MaxInt64 {
		return i18n.Textf("%s: db %d {byte|bytes}, %d in use, quota %d", m.Config.Name, l.DBSize, l.DBInUse, q)
	}
	return i18n.Textf("%s: db %d {byte|bytes}, %d in use, no quota", m.Config.Name, l.DBSize, l.DBInUse)
}

// withSizes adds each running member's db sizes, which distinguish real data from fragmentation.
func withSizes(v view.Cluster, s occurrence) occurrence {
	for _, m := range v.Members {
		if m.Facts.Live.OK && v.SameLineage(m) {
			s.evidence = append(s.evidence, dbSizes(m))
		}
	}
	return s
}

// QuotaPercent returns how much of its quota the fullest db takes. It reports false if no member has responded.
func QuotaPercent(v view.Cluster) (percent int64, known bool) {
	for _, m := range v.Members {
		if size := m.Facts.Live.Value.DBSize; size > 0 && v.SameLineage(m) {
			percent, known = max(percent, size*100/quotaOf(m)), true
		}
	}
	return percent, known
}
