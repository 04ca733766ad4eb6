package audit

import (
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// warnings takes in what is in the way of something, if that is known.
func (i *Item) warnings(about string, all cluster.Known[[]i18n.Text]) {
	if !all.OK {
		i.unknown(about + all.Why)
	}
	for _, t := range all.Value {
		i.note(Warn, t)
	}
}

// drill wants one each quarter, give or take a week.
func (s Seen) drill(i *Item) {
	d := s.Drill
	if i.warnings("", cluster.Known[[]i18n.Text]{OK: d.OK, Why: d.Why, Value: d.Value.Findings}); d.OK && s.Facts.At.Sub(d.Value.At) > 100*24*time.Hour {
		i.note(Warn, i18n.New("audit.no-drill"))
	}
}

func (s Seen) heal(i *Item) {
	for _, host := range slices.Sorted(maps.Keys(s.Healers)) {
		i.warnings(host+": ", s.Healers[host])
	}
}

func (s Seen) standby(i *Item) { i.warnings("", s.Standby) }

func (s Seen) power(i *Item) {
	if len(s.Facts.Config.Hooks.PowerOn) == 0 {
		i.note(Warn, i18n.New("audit.no-power-on"))
	}
}
