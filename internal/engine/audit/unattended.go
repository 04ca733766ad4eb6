package audit

import (
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// addWarnings adds each problem as a warning, or marks the item unknown if the problems could not be
// determined. host may be empty.
func (i *Item) addWarnings(host string, all cluster.Known[[]i18n.Text]) {
	problems, known := all.Get()
	if !known {
		why := all.Explain()
		if host != "" {
			why = about(host, why)
		}
		i.unknown(why)
		return
	}
	for _, t := range problems {
		i.note(Warn, t)
	}
}

// gradesDrill reports whether drills are expected, or one may have run anyway. A record that cannot be read may be of a failure.
func (s Input) gradesDrill() bool {
	cfg := s.Facts.Config
	expected := cfg.Vault != nil && len(cfg.APIServers()) > 0
	if d, known := s.Drill.Get(); known {
		return expected || !d.At.IsZero()
	}
	return expected || cfg.Vault != nil && s.Drill.Why != ""
}

// drill expects a drill every quarter, with about a week of slack.
func (s Input) drill(i *Item) {
	d, known := s.Drill.Get()
	if !known {
		i.unknown(s.Drill.Explain())
		return
	}
	if d.Failed {
		i.note(Fail, i18n.New("audit.drill-failed", "The last drill, on %s, failed. Fix the cause, then run `salvor backup drill`.", d.At.UTC().Format(time.DateOnly)))
		i.suggest("salvor backup drill")
	}
	for _, t := range d.Findings {
		i.note(Warn, t)
	}
	if s.Facts.At.Sub(d.At) > 100*24*time.Hour {
		i.note(Warn, i18n.New("audit.no-drill", "No drill has run in the last 100 days. Run `salvor backup drill`."))
		i.suggest("salvor backup drill")
	}
}

func (s Input) checkHealers(i *Item) {
	for _, host := range slices.Sorted(maps.Keys(s.Healers)) {
		i.addWarnings(host, s.Healers[host])
	}
}

func (s Input) checkStandby(i *Item) { i.addWarnings("", s.Standby) }

func (s Input) checkPower(i *Item) {
	if len(s.Facts.Config.Hooks.PowerOn) == 0 {
		i.note(Warn, i18n.New("audit.no-power-on",
			"hooks.powerOn is not set in salvor.yaml. If mains power returns before the battery is empty, the hosts stay off."))
	}
}
