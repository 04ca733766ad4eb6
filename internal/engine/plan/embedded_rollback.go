package plan

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// restoreServerFiles undoes the PrepareServer steps, and returns needs plus the new steps. It comes
// before the data dirs are restored, because the case did these in the opposite order.
func (b undoer) restoreServerFiles(p Plan, effects map[StepID]Effect, needs []StepID) []StepID {
	out := slices.Clone(needs)
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.PrepareServer); ok && effects[s.ID] != EffectNone && b.reached(s.Host) {
			out = append(out, b.add(s.Host, a.Member, action.Undo(a)[0], needs...))
		}
	}
	return out
}

// serverHadNoData reports whether an embedded member's server would not start on its old data dir. That
// dir has files even without data. A server discards the data of a member that was removed.
func (b undoer) serverHadNoData(m cluster.Member) bool {
	f := b.memberFacts(m.Name)
	ranOnUnreadFiles := f.Live.OK && !f.Disk.OK
	hadWAL := f.Disk.Value.Log.OK || ranOnUnreadFiles
	removed := len(b.serverStart(m).PathsOf(cluster.ObstacleTombstone)) > 0
	return m.Embedded() && (!hadWAL || removed)
}

// withoutNewClusters leaves out the embedded members that must stay disabled, because their next start,
// even by a reboot, would create an empty cluster. It warns about each.
func (b undoer) withoutNewClusters(p Plan, members []cluster.Member, effects map[StepID]Effect) (out []cluster.Member) {
	for _, m := range members {
		noData := b.serverHadNoData(m) || lostData(p, m, effects)
		if m.Embedded() && noData && b.serverStart(m).Joins == "" {
			b.warn("warning.undo-disabled",
				"%[2]s on %[1]s stays disabled: it has no usable data and no server to join, so it would create an empty cluster. `salvor recover` enables it again.",
				m.Host, m.Run.Systemd)
		} else {
			out = append(out, m)
		}
	}
	return out
}
