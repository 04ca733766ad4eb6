package report

import (
	"fmt"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// Row is one line of a table.
type Row struct {
	Mark  Mark     `json:"mark,omitempty"`
	Cells []string `json:"cells"`
}

// Table is a table with its headings.
type Table struct {
	Head []string `json:"head"`
	Rows []Row    `json:"rows"`
}

// withoutEmptyColumns returns a copy of t without the columns in which no row has a value.
func (t Table) withoutEmptyColumns() Table {
	out := Table{}
	hasValue := make([]bool, len(t.Head))
	for _, r := range t.Rows {
		for i, c := range r.Cells {
			hasValue[i] = hasValue[i] || c != ""
		}
	}
	keep := func(cells []string) []string {
		var kept []string
		for i, c := range cells {
			if hasValue[i] {
				kept = append(kept, c)
			}
		}
		return kept
	}
	out.Head = keep(t.Head)
	for _, r := range t.Rows {
		out.Rows = append(out.Rows, Row{r.Mark, keep(r.Cells)})
	}
	return out
}

func stateMark(s cluster.State) Mark {
	switch s {
	case cluster.StateServing:
		return MarkGood
	case cluster.StateStopped, cluster.StateHeld, cluster.StateStuck, cluster.StateNoQuorum, cluster.StateLearner:
		return MarkWarn
	case cluster.StateDamaged, cluster.StateLost, cluster.StateOtherCluster, cluster.StateRemoved, cluster.StateReverted:
		return MarkBad
	}
	return MarkOpen
}

// memberTable returns the table of configured members. The cluster ID is shown only for a member whose ID
// differs from the cluster's.
func (o Options) memberTable(d diagnose.Diagnosis, f cluster.Facts) Table {
	t := Table{Head: []string{
		o.sayf("member"), o.sayf("host"), o.sayf("state"),
		o.sayf("revision"), o.sayf("term/index"), o.sayf("cluster ID"),
	}}
	for _, m := range d.Members {
		facts, _ := f.Member(m.Name)
		revision, position, id := memberPosition(facts)
		foreign := ""
		if id.OK && (!d.ClusterID.OK || id.Value != d.ClusterID.Value) {
			foreign = id.Value.String()
		}
		t.Rows = append(t.Rows, Row{stateMark(m.State), []string{m.Name, m.Host, o.text(m.State.Text()), revision, position, foreign}})
	}
	return t
}

// unknownCell is shown for a value that could not be observed.
const unknownCell = "?"

// memberPosition returns a member's revision, raft position and cluster ID, from its status if it
// is running and otherwise from its files. They are empty if it has no data, and "?" if its data
// could not be read.
func memberPosition(m cluster.MemberFacts) (revision, position string, id cluster.Known[cluster.ID]) {
	if m.Live.OK {
		l := m.Live.Value
		return fmt.Sprint(l.Revision), fmt.Sprintf("%d/%d", l.Term, l.Index), cluster.Is(l.ClusterID)
	}
	if !m.Disk.OK {
		return unknownCell, unknownCell, cluster.Unknown[cluster.ID]("%s", m.Disk.Explain())
	}
	if m.Disk.Value.State != cluster.DirData {
		return "", "", cluster.Unknown[cluster.ID]("no data dir")
	}
	d := m.Disk.Value
	revision, position = unknownCell, unknownCell
	if d.DB.OK {
		n := d.DB.Value.Revision
		if d.Log.OK {
			n += d.Log.Value.RevisionsBeyondDB
		}
		revision = fmt.Sprint(n)
		position = fmt.Sprintf("%d/%d", d.DB.Value.Term, d.DB.Value.ConsistentIndex)
	}
	if d.Log.OK {
		position = fmt.Sprintf("%d/%d", d.Log.Value.LastTerm, d.Log.Value.LastIndex)
	}
	return revision, position, d.ClusterID
}

func candidateMark(c selection.Candidate) Mark {
	switch {
	case c.Chosen:
		return MarkGood
	case c.Integrity == selection.Unusable:
		return MarkBad
	}
	return MarkNone
}

// candidateCells returns a candidate's revision, age, integrity and loss.
func (o Options) candidateCells(c selection.Candidate, at time.Time) []string {
	revision, age, loss := "", "", ""
	if c.Revision.OK {
		revision = fmt.Sprint(c.Revision.Value)
	}
	switch {
	case c.Kind == selection.FromQuorum:
		age = o.sayf("current")
	case !c.At.IsZero():
		age = o.formatDuration(max(0, at.Sub(c.At)))
	}
	if c.Integrity != selection.Unusable {
		loss = o.lossShort(c.Loss)
	}
	return []string{revision, age, o.text(c.Integrity.Text()), loss}
}

// candidateTable returns the table of possible data sources, and the number of candidates omitted from
// it.
func (o Options) candidateTable(d diagnose.Diagnosis) (t Table, more int) {
	t = Table{Head: []string{
		o.sayf("candidate"), o.sayf("revision"), o.sayf("age"),
		o.sayf("integrity"), o.sayf("loss"), o.sayf("reason"),
	}}
	shown, more := limitCandidates(namedSources(d.Candidates), maxOnPage)
	for _, c := range shown {
		cells := append([]string{c.ID}, o.candidateCells(c, d.At)...)
		t.Rows = append(t.Rows, Row{candidateMark(c), append(cells, o.text(c.Why))})
	}
	return t, more
}

func severityMark(s rules.Severity) Mark {
	switch s {
	case rules.Critical:
		return MarkBad
	case rules.Warning:
		return MarkWarn
	}
	return MarkNone
}

func joinCodes(cs []rules.Code) string {
	var out []string
	for _, c := range cs {
		out = append(out, string(c))
	}
	return strings.Join(out, ", ")
}

// unknowns lists what could not be observed, each with how to find out.
func (o Options) unknowns(d diagnose.Diagnosis) []string {
	var out []string
	for _, u := range d.Unknown {
		out = append(out, o.unknown(u))
	}
	return out
}

func (o Options) unknown(u i18n.Text) string {
	if how := diagnose.HowToObserve(u); !how.IsZero() {
		return o.sayf("%s. To find out: %s.", u, how)
	}
	return o.text(u)
}

func (o Options) advice(as []diagnose.Advice) []string {
	var out []string
	for _, a := range as {
		out = append(out, o.text(a.Text))
	}
	return out
}
