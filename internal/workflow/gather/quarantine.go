package gather

import (
	"context"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/repair/quarantine"
	"github.com/salvor-project/salvor/internal/repair/quarantine/survey"
	"github.com/salvor-project/salvor/internal/workflow"
)

// proposeQuarantine asks the host that has the plan's source what should be suspended after the
// restore.
func proposeQuarantine(ctx context.Context, w *workflow.Workflow, fleet *rpc.Fleet, s workflow.Observation, p plan.Plan) quarantine.Proposal {
	f := s.Facts
	q := survey.Question{Present: quarantine.Present{Case: p.Case, Now: f.At, NoQuarantine: w.NoQuarantine, Running: map[string][]cluster.RunningPod{}}}
	for _, n := range f.Config.Kubernetes.Nodes {
		seen, _ := f.Host(n.Host)
		if seen.Node.Pods.OK {
			q.Running[n.NodeName()] = seen.Node.Pods.Value
		}
		if _, embedded := f.Config.EmbeddedMember(n.Host); embedded && seen.Reached.OK {
			q.Embedded = append(q.Embedded, n.NodeName())
			continue // its CA is restored from the data
		}
		if h, err := fleet.Host(n.Host); err == nil && seen.Reached.OK && n.HasAPIAccess() && q.CA == nil {
			q.CA, _ = h.Trusted(ctx, fleet.Config, n) // on failure, the CA in the restored data is left unchanged
		}
	}
	q.Bindings = plan.BindingsOfCertificates(f)
	if s.Takeover != nil {
		q.Fenced = s.Takeover.Nodes
	}
	var out quarantine.Proposal
	h, err := fleet.Host(locateData(&q, f, p))
	if err == nil {
		out, err = h.Quarantine(ctx, fleet.Config, q)
	}
	if w.NoQuarantine && err != nil {
		return quarantine.Proposal{}
	}
	if err != nil {
		return quarantine.Proposal{Obstacle: i18n.Textf("the data cannot be read before the restore (%s); create a snapshot with `salvor snapshot salvage`, and recover from that file", err)}
	}
	if p.Source.Base != nil {
		out.Warnings = append(out.Warnings, i18n.New("quarantine.base",
			"The quarantine is based on the backup, not on the shipped log after it. Jobs and operators created since the backup are not suspended."))
	}
	return out
}

// locateData tells q how to read the data that a plan restores, and returns the host that has it.
func locateData(q *survey.Question, f cluster.Facts, p plan.Plan) (host string) {
	host, q.DB = dbOf(f, p.Source)
	if m, _ := f.Member(p.Source.DB); m.Live.OK {
		q.Member = m.Name
		return host
	}
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.Salvage); ok && (a.DB == "" || a.DB == q.DB) {
			q.Salvage, q.Scattered, host = a.Source(), a.Scattered, s.Host
		}
	}
	return host
}

// dbOf returns the location of the db or snapshot file that a source is based on.
func dbOf(f cluster.Facts, source selection.Candidate) (host, path string) {
	if c, ok := f.Copy(source.Host, source.Path); ok && source.Kind == selection.FromCopy {
		return source.Host, c.DB()
	}
	if source.Base != nil {
		return source.Base.Host, source.Base.Path
	}
	if m, ok := f.Config.Member(source.DB); ok {
		return m.Host, m.DB()
	}
	return source.Host, source.Path
}

const maxNotesPerKind = 12

// LimitNotes keeps the first few messages of each kind, and adds one that counts the rest.
func LimitNotes(all []i18n.Text) (out []i18n.Text) {
	seen := map[string]int{}
	for _, t := range all {
		if seen[t.Key]++; seen[t.Key] <= maxNotesPerKind {
			out = append(out, t)
		}
	}
	if more := len(all) - len(out); more > 0 {
		out = append(out, i18n.New("would.more", "… and %d more: `salvor workloads quarantine show -o json`", more))
	}
	return out
}
