package verify

import (
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// maxQuotaPercent is how full a db may be after its alarm was disarmed. Above it, the next few writes raise the alarm again.
const maxQuotaPercent = 90

// quota checks that a plan that disarms an alarm has made room. The canary cannot show that, because it is tiny.
func (v verifier) quota() []casefile.Check {
	if !v.Plan.HasStep(action.KindDisarmAlarm) {
		return nil
	}
	var fullest int64
	var unread []string
	for _, m := range v.live {
		quota, known := v.quotaOf(m)
		if !known {
			unread = append(unread, m.Name)
			continue
		}
		if quota <= 0 { // it has none
			continue
		}
		percent := m.DBSize * 100 / quota
		if percent > maxQuotaPercent {
			return []casefile.Check{failed("quota", "verify.quota-full",
				"Live data takes %d%% of the quota of %s, so writes will soon fail again.", percent, m.Name)}
		}
		fullest = max(fullest, percent, 1)
	}
	if fullest == 0 {
		return []casefile.Check{unchecked("quota", i18n.Textf("no member reports a quota"))}
	}
	if len(unread) > 0 {
		return []casefile.Check{unchecked("quota", i18n.Textf("the quota of %s could not be read", shortList(unread)))}
	}
	return []casefile.Check{passed("quota", v.ofMembers("live"), "verify.quota", "No db takes more than %d%% of its quota.", fullest)}
}

// quotaOf returns a member's quota, and whether it is known. Older versions of etcd report it only as a metric.
func (v verifier) quotaOf(m liveMember) (int64, bool) {
	if m.DBQuota != 0 {
		return m.DBQuota, true
	}
	f, _ := v.Facts.Member(m.Name)
	metrics, known := f.Metrics.Get()
	return metrics.Quota, known
}
