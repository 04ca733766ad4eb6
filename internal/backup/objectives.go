package backup

import (
	"cmp"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

const (
	// Grace is how long a backup may take. With hourly backups and an RPO of one hour, the newest one is older
	// than that whenever the next one is being taken.
	Grace = 15 * time.Minute
	// longestDefaultRPO limits what a schedule alone can excuse.
	longestDefaultRPO = 7 * 24 * time.Hour
)

// Objectives returns the objectives of a configuration that has a vault. The defaults are the 3-2-1 rule, and
// an RPO that the backup schedule can meet.
func Objectives(cfg cluster.Config) retention.Objectives {
	o, c, schedule := retention.ThreeTwoOne(), cfg.Vault.Objectives, cmp.Or(cfg.Backup, &cluster.Backup{})
	for _, f := range []struct {
		from *int
		to   *int
	}{{c.Copies, &o.Copies}, {c.Media, &o.Media}, {c.Offsite, &o.Offsite}, {c.Offline, &o.Offline}, {c.Immutable, &o.Immutable}} {
		if f.from != nil {
			*f.to = *f.from
		}
	}
	o.RPO = cmp.Or(max(time.Duration(cfg.Objectives.RPO), 0), min(max(o.RPO, longestPause(schedule.Schedule)), longestDefaultRPO))
	o.Grace = min(o.RPO, Grace) + time.Duration(schedule.Jitter)
	o.ProofAge = cmp.Or(max(time.Duration(c.ProofAge), 0), max(o.ProofAge, 2*o.RPO))
	o.OfflineAge = cmp.Or(max(time.Duration(c.OfflineAge), 0), o.OfflineAge)
	return o
}

// longestPause returns the longest time between two runs of a schedule during a week, or 0 without a schedule.
func longestPause(text string) (longest time.Duration) {
	schedule, err := cron.Parse(text)
	if err != nil {
		return 0
	}
	first := schedule.Next(time.Unix(0, 0))
	for at := first; !at.IsZero() && at.Sub(first) < longestDefaultRPO; {
		next := schedule.Next(at)
		at, longest = next, max(longest, next.Sub(at))
	}
	return longest
}
