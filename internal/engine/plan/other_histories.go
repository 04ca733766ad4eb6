package plan

import (
	"fmt"
	"iter"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// addUndeleteCommands adds to each discarded history the command that restores its new
// objects afterwards.
func (b *builder) addUndeleteCommands() {
	others := slices.Clone(b.plan.Loss.OtherHistories)
	for i, other := range others {
		if other.Created.Count == 0 {
			continue
		}
		source := b.sourceAfterwards(cluster.ParseSource(other.Source))
		others[i].Undelete = "salvor undelete --all --source " + cmdline.QuoteShell(source.String())
		if other.SharedRevision > 0 { // older objects that the cluster lacks were deleted from it
			others[i].Undelete += fmt.Sprintf(" --created-after %d", other.SharedRevision)
		}
	}
	b.plan.Loss.OtherHistories = others
}

// sourceAfterwards returns the name that a source has once the plan has moved the data dirs aside.
func (b *builder) sourceAfterwards(s cluster.Source) cluster.Source {
	m, isMember := b.facts.Config.Member(s.Name)
	if s.Kind != cluster.SourceSurvivor || !isMember {
		return s
	}
	data, _ := b.dirSwaps(m)
	for _, step := range b.plan.Steps {
		if aside, ok := step.Action.(action.SetAside); ok && step.Host == m.Host && aside.From == data.live {
			return cluster.Source{Kind: cluster.SourceCopy, Host: m.Host, Name: aside.To}
		}
	}
	return s
}

// UndeleteAdvice says how to restore the objects that only the discarded histories have.
func (p Plan) UndeleteAdvice() (all []i18n.Text) {
	for advice := range p.Undeletes() {
		all = append(all, advice)
	}
	return all
}

// Undeletes yields each text of UndeleteAdvice with the command that it names.
func (p Plan) Undeletes() iter.Seq2[i18n.Text, string] {
	return func(yield func(i18n.Text, string) bool) {
		for _, other := range p.Loss.OtherHistories {
			if other.Undelete != "" && !yield(i18n.New("next.undelete", "Add the objects that only %s had: `%s`", other.Source, other.Undelete), other.Undelete) {
				return
			}
		}
		if g := p.Downgrade; g != nil && g.Undelete != "" {
			yield(i18n.New("next.undelete-newer", "After the downgrade, bring over the objects that were created since: `%s`", g.Undelete), g.Undelete)
		}
	}
}

// ReplacedData returns where a rewind or a downgrade leaves the newest data that it replaces.
func (p Plan) ReplacedData(f cluster.Facts) (cluster.Source, bool) {
	if !p.has(rewinds) && p.Downgrade == nil || !p.Source.Revision.OK {
		return cluster.Source{}, false
	}
	b := builder{plan: p}
	b.facts = f
	newest := b.sourceAfterwards(cluster.Source{Kind: cluster.SourceSurvivor, Name: MostAdvancedMember(f, p.Source.Revision.Value)})
	return newest, newest.Kind == cluster.SourceCopy
}
