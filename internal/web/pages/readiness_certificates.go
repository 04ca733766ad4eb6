package pages

import (
	"fmt"
	"maps"
	"math"
	"path"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow/readiness"
)

// maxExpiryBars applies to certificates and CAs separately, so that many kubelets cannot hide a CA.
const maxExpiryBars = 8

type expiryView struct {
	page.Reading[readiness.Expiries]
	Bars   excerpt[expiryBar]
	Ticks  []chartTick
	Unread excerpt[i18n.Text]
}

type expiryBar struct {
	ID      string
	CA      bool
	State   page.State
	Expires time.Time
	Left    i18n.Text
	Width   chartPercent
	Names   excerpt[string]
	Files   excerpt[certificateFile]
}

type certificateFile struct {
	Source string
	Hosts  excerpt[string]
}

func newExpiryView(r page.Reading[readiness.Expiries], now time.Time) expiryView {
	v := expiryView{Reading: r, Unread: firstOf(3, r.Value.Unread), Ticks: []chartTick{{expiryScale(0), i18n.Textf("now")},
		{expiryScale(7), i18n.Textf("%d {day|days}", 7)}, {expiryScale(30), i18n.Textf("%d {day|days}", 30)},
		{expiryScale(365), i18n.Textf("1 year")}, {expiryScale(3650), i18n.Textf("10 years")}}}
	count := map[bool]int{}
	for _, g := range r.Value.Groups {
		// A certificate that is not valid yet sorts late, but is a problem now.
		if count[g.CA]++; count[g.CA] > maxExpiryBars && g.State != pki.NotYetValid {
			v.Bars.More++
		} else {
			v.Bars.Items = append(v.Bars.Items, newExpiryBar(g, now))
		}
	}
	return v
}

// expiryScale is logarithmic up to ten years, so that a week can be told from a month.
func expiryScale(days float64) chartPercent {
	return chartPercent(100 * min(1, math.Log1p(max(days, 0))/math.Log1p(3650)))
}

func newExpiryBar(g readiness.ExpiryGroup, now time.Time) expiryBar {
	left := max(g.Expires.Sub(now), 0)
	b := expiryBar{ID: fmt.Sprint(g.Expires.Unix(), "-", g.CA, "-", g.State == pki.NotYetValid), CA: g.CA, State: page.OK, Expires: g.Expires.UTC(),
		Left: page.Duration(left), Width: max(1, expiryScale(left.Hours()/24))}
	switch g.State {
	case pki.Expired:
		b.State, b.Left = page.Problem, i18n.Textf("expired")
	case pki.NotYetValid:
		b.State, b.Left = page.Problem, i18n.Textf("not valid yet")
	case pki.Expiring:
		b.State = page.Warning
	}
	var names []string
	var all []certificateFile
	for _, source := range slices.Sorted(maps.Keys(g.Hosts)) {
		name := path.Base(source)
		if path.Base(path.Dir(source)) == "etcd" { // kubeadm has two files named ca.crt
			name = "etcd/" + name
		}
		names, all = append(names, name), append(all, certificateFile{source, firstOf(5, g.Hosts[source])})
	}
	b.Names, b.Files = firstOf(1, names), firstOf(25, all)
	return b
}
