package verify

import (
	"cmp"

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
	for _, m := range v.live {
		f, _ := v.Facts.Member(m.Name)
		quota := cmp.Or(m.DBQuota, f.Metrics.Value.Quota)
		if quota <= 0 { // it has none, or does not report it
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
	return []casefile.Check{passed("quota", v.ofMembers("live"), "verify.quota", "No db takes more than %d%% of its quota.", fullest)}
}
