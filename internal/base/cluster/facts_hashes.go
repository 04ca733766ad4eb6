package cluster

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// HashComparison compares a stopped member's db with the serving members, at the db's revision.
// A member that could not be compared, such as after a compaction, is in neither list.
type HashComparison struct {
	// Same lists the members that have the db's hash.
	Same []string `json:"same,omitempty"`
	// Different lists the members that have another hash.
	Different []string `json:"different,omitempty"`
	// Error says why the comparison did not finish, such as a timeout.
	Error string `json:"error,omitempty"`
	// ErrorText is Error as a translatable message. It can be absent even if Error is set.
	ErrorText i18n.Text `json:"errorText,omitzero"`
}

// Explain returns why the comparison did not finish, for printing.
func (h HashComparison) Explain() i18n.Text { return i18n.Recorded(h.Error, h.ErrorText) }

// FailedCorruptionCheck reports whether a member's log says that its data differs from a peer's.
// etcd stops the member that notices the difference, which need not be the damaged one.
func (f Facts) FailedCorruptionCheck(m Member) bool {
	h, _ := f.Host(m.Host)
	for _, l := range h.Node.Logs {
		isMembersLog := l.Component == "etcd" && (l.Member == m.Name || l.Member == "")
		if isMembersLog && slices.ContainsFunc(l.Signs.Value, func(s LogMatch) bool { return s.Cause == CauseCorrupt }) {
			return true
		}
	}
	return false
}
