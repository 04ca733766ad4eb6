package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// blockedMajority is a cluster in which a minority has started first, and has different data from the rest.
// etcd's corruption check then stops every other member, so starting them again never gives a quorum.
type blockedMajority struct {
	// failed are the members that have failed the check, and running those that run without a quorum.
	failed, running []string
}

func findBlockedMajority(v view.Cluster) (b blockedMajority, ok bool) {
	if v.QuorumServing || v.QuorumMayBeServing() {
		return b, false
	}
	b.failed, b.running = rules.FailedAgainstRunning(v)
	return b, len(b.failed) >= v.Quorum
}

// blockedTie returns a member that runs and one that fails the corruption check against it, if no
// quorum can form without both sides, and those that fail are not a majority.
func blockedTie(v view.Cluster) []string {
	if v.QuorumServing || v.QuorumMayBeServing() {
		return nil
	}
	failed, running := rules.FailedAgainstRunning(v)
	if len(failed) == 0 || len(failed) >= v.Quorum {
		return nil
	}
	others := slices.DeleteFunc(slices.Clone(v.Members), func(m view.Member) bool {
		return !v.IsIntactVoter(m) || slices.Contains(failed, m.Config.Name)
	})
	if len(others) >= v.Quorum || len(others)+len(failed) < v.Quorum {
		return nil
	}
	return []string{running[0], failed[0]}
}

func (b blockedMajority) summary() i18n.Text {
	return i18n.New("scenario.blocked-majority",
		"%s fail etcd's corruption check and cannot start, because %s started first with different data. They are the majority, so their data is more likely to be intact.",
		strings.Join(b.failed, ", "), strings.Join(b.running, ", "))
}

func blockedMajorityAdvice(member string) i18n.Text {
	return i18n.New("allow.rebuild-from-survivor.majority",
		"Rebuild the cluster from %s, which has the most complete WAL of the members that failed. Salvor has not compared their data; `salvor snapshot diff` does that. The old data dirs are renamed, not deleted.", member)
}
