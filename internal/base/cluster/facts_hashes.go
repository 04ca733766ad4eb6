package cluster

import "slices"

// HashComparison compares a stopped member's db with the serving members, at the db's revision.
// A member that could not be compared, such as after a compaction, is in neither list.
type HashComparison struct {
	// Same lists the members that have the db's hash.
	Same []string `json:"same,omitempty"`
	// Different lists the members that have another hash.
	Different []string `json:"different,omitempty"`
	// Error says why the comparison did not finish, such as a timeout.
	Error string `json:"error,omitempty"`
}

// FailedCorruptionCheck reports whether a member's log says that its data differs from a peer's.
// etcd stops the member that notices the difference, which need not be the damaged one.
func (f Facts) FailedCorruptionCheck(m Member) bool {
	h, _ := f.Host(m.Host)
	for _, l := range h.Node.Logs {
		own := l.Component == "etcd" && (l.Member == m.Name || l.Member == "")
		if own && slices.ContainsFunc(l.Signs.Value, func(s LogMatch) bool { return s.Cause == CauseCorrupt }) {
			return true
		}
	}
	return false
}
