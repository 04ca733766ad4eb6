package command

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

func TestASeriesCoversOnlyItsOwnTrials(t *testing.T) {
	listed, other := i18n.Verbatim("undo the first change"), i18n.Verbatim("undo another change")
	undo := func(steps ...i18n.Text) diagnose.Outage { return diagnose.Outage{Undoes: true, Repair: steps} }
	s := recoveryScreen{approvedTrials: []string{listed.String()}}
	for name, c := range map[string]struct {
		outages []diagnose.Outage
		want    bool
	}{
		"listed":                  {[]diagnose.Outage{undo(listed), undo(listed)}, true},
		"not listed":              {[]diagnose.Outage{undo(other)}, false},
		"with another step":       {[]diagnose.Outage{undo(listed, other)}, false},
		"with a repair of a host": {[]diagnose.Outage{undo(listed), {Repair: []i18n.Text{other}}}, false},
		"no repair":               {nil, false},
	} {
		if got := s.coversTrial(diagnose.Diagnosis{Outages: c.outages}); got != c.want {
			t.Errorf("%s: covered = %t, want %t", name, got, c.want)
		}
	}
}
