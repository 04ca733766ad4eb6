package pages

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/report"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
)

func memberBoxes(o workflow.Observation, members []report.MemberOutline) (out []box) {
	for _, m := range members {
		facts, _ := o.Facts.Member(m.Name)
		live := facts.Live.Value
		b := box{State: stateOfMark(m.Mark), Name: m.Name, Host: m.Host, Status: i18n.Verbatim(m.State), Revision: m.Revision,
			Leader: facts.Live.OK && live.Linearizable.Value && live.Leader == live.MemberID}
		if h, _ := o.Facts.Host(m.Host); !h.Reached.OK {
			b.Revision, b.Remark = "", i18n.Textf("host not reached")
		}
		out = append(out, b.withFindings(o.Diagnosis.Findings, "etcd-", "disk-"))
	}
	return out
}

// quorumBoxes returns the box in which the members meet, unless there are none.
func quorumBoxes(o workflow.Observation) []box {
	d, count, hasQuorum := o.Diagnosis, map[cluster.State]int{}, false
	for _, m := range d.Members {
		count[m.State]++
		facts, _ := o.Facts.Member(m.Name)
		hasQuorum = hasQuorum || m.State != cluster.StateOtherCluster && facts.Live.OK && facts.Live.Value.Linearizable.Value
	}
	b := box{State: page.OK, Status: i18n.Textf("Has quorum"), Remark: i18n.Textf("%d of %d serving", count[cluster.StateServing], len(d.Members))}
	switch {
	case len(d.Members) == 0:
		return nil
	case hasQuorum && count[cluster.StateServing] < len(d.Members):
		b.State = page.Warning
	case hasQuorum:
		b = b.withFindings(d.Findings, "etcd-nospace", "etcd-corrupt", "etcd-members-", "etcd-history-")
	case d.Level.Availability == diagnose.T2 || d.Level.Availability == diagnose.T3:
		b.State, b.Status = page.Problem, i18n.Textf("No quorum")
	default:
		b = box{State: page.Unknown, Status: i18n.Textf("Quorum unknown")}
	}
	return []box{b}
}
