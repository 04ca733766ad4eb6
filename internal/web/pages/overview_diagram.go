package pages

import (
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
)

// diagram shows the path of a request from top to bottom: nodes, load balancer, API servers, etcd.
type diagram struct {
	Nodes nodeSummary
	Tiers []tier
	// Wide is true if a tier needs the whole width of the page.
	Wide bool
}

// tier is a row of boxes of equal width, with the connectors to the row above it.
type tier struct {
	ID    string
	Kind  i18n.Text
	Boxes []box
	Links []connector
}

type box struct {
	State                page.State
	Name, Host, Revision string
	Status, Remark       i18n.Text
	Leader               bool
}

// connector is an SVG path in a square of 100 units. It has the state of the box that it touches.
type connector struct {
	State page.State
	Path  string
}

func newDiagram(o workflow.Observation, members []report.MemberOutline) diagram {
	d := diagram{Nodes: summarizeNodes(nodeBoxes(o))}
	var above []box
	if d.Nodes.Total > 0 {
		above = []box{{}}
	}
	servers, etcd := apiServerBoxes(o), memberBoxes(o, members)
	// With stacked etcd, each API server uses only its own member. External etcd can share their hosts.
	stacked := alignByHost(servers, etcd) && !slices.ContainsFunc(o.Facts.Config.Members, func(m cluster.Member) bool { return m.Run.StaticPod == "" && !m.Embedded() })
	for _, t := range []tier{
		{ID: "balancer", Kind: i18n.Textf("Load balancer"), Boxes: balancerBoxes(o)},
		{ID: "api", Kind: i18n.Textf("API server"), Boxes: servers},
		{ID: "etcd", Kind: i18n.Verbatim("etcd"), Boxes: etcd},
		{ID: "quorum", Kind: i18n.Textf("Quorum"), Boxes: quorumBoxes(o)},
	} {
		if len(t.Boxes) > 0 {
			t.Links = connect(above, t.Boxes, stacked && t.ID == "etcd")
			d.Tiers, d.Wide, above = append(d.Tiers, t), d.Wide || len(t.Boxes) > 3, t.Boxes
		}
	}
	return d
}

// alignByHost puts the API servers in the order of the members, and reports whether each is then
// above the member on its own host.
func alignByHost(servers, members []box) bool {
	column := func(s box) int { return slices.IndexFunc(members, func(m box) bool { return m.Host == s.Host }) }
	slices.SortStableFunc(servers, func(a, b box) int { return column(a) - column(b) })
	return slices.EqualFunc(servers, members, func(s, m box) bool { return s.Host == m.Host })
}

// connect joins two rows, either column by column or through one point.
func connect(above, below []box, byColumn bool) (out []connector) {
	center := func(i int, row []box) float64 { return (float64(i) + 0.5) * 100 / float64(len(row)) }
	add := func(b box, x1, y1, x2, y2 float64) {
		middle := (y1 + y2) / 2
		out = append(out, connector{b.State, fmt.Sprintf("M%.1f %gC%.1f %g %.1f %g %.1f %g", x1, y1, x1, middle, x2, middle, x2, y2)})
	}
	junction := 50.0
	switch {
	case len(above) == 0:
		return nil
	case len(above) == 1 || byColumn:
		junction = 0
	case len(below) == 1:
		junction = 100
	}
	for i, b := range above {
		if junction > 0 {
			add(b, center(i, above), 0, 50, junction)
		}
	}
	for i, b := range below {
		if x := center(i, below); byColumn {
			add(b, x, 0, x, 100)
		} else if junction < 100 {
			add(b, 50, junction, x, 100)
		}
	}
	return out
}

// withFindings keeps a component that responds from looking healthy if the diagnosis has a finding
// about it, such as an expired certificate. The finding's code must start with one of the prefixes.
func (b box) withFindings(all []rules.Finding, prefixes ...string) box {
	for _, f := range all {
		host, _, _ := strings.Cut(f.Subject, ":") // the subject of a file is HOST:PATH
		concerns := b.Host == "" || f.Subject == b.Name || host == b.Host
		if b.State == page.OK && concerns && f.Severity != rules.Info &&
			slices.ContainsFunc(prefixes, func(p string) bool { return strings.HasPrefix(string(f.Code), p) }) {
			b.State, b.Remark = page.Warning, f.Code.Title()
		}
	}
	return b
}
