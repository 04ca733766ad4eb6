package heal

import (
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// ConsultPeers updates the observation with the status of the healers on all hosts, including this one.
// It sets Agreed if another healer sees the same need, and Doubt if any status rules out an
// unattended repair.
func (s *Observation) ConsultPeers(c cluster.Heal, me string, statuses map[string]cluster.Known[Status]) {
	ordered := false
	for _, host := range slices.Sorted(maps.Keys(statuses)) {
		other := statuses[host].Value
		ordered = ordered || slices.Contains(other.Ordered, s.Host)
		switch {
		case other.Abandoned():
			s.Doubt = OffText(host, other.OffReason())
		case s.Repair == "", s.Repair == cluster.OrderMachine && host == s.Host && !statuses[host].OK:
			// The remaining checks matter only for a repair. A host that is being replaced is expected not
			// to respond.
		case !statuses[host].OK:
			s.Doubt = i18n.New("heal.unasked", "Cannot read the kill switch on %s. See `salvor cluster heal`.", host)
		case other.Off != "":
			s.Doubt = OffText(host, other.OffReason())
		case other.Terminals > 0 && !c.DespiteLogins:
			s.Doubt = i18n.New("heal.login", "A user has a terminal session open on %s.", host)
		case host != me && other.Last.Need == s.Need && other.Last.Doubt.IsZero() && s.At.Sub(other.Last.At).Abs() < MaxObservationGap(c): // a recent second opinion
			s.Agreed = true
		}
	}
	switch {
	case s.Repair == cluster.JoinMachine && !ordered: // an operator may have reset it on purpose
		s.Doubt = i18n.New("heal.unordered",
			"%s has lost its keys and manifests, and no healer requested its replacement. See `salvor explain node-reset`.", s.Host)
	case s.Repair == cluster.OrderMachine && ordered && s.Doubt.IsZero():
		s.Doubt = i18n.New(notThereYet, "A replacement host for %s was requested, but is not available yet.", s.Host)
	}
	// A healer may finish its own work on the host. Any other removal was an operator's decision.
	ownWork := ordered || statuses[s.Host].Value.repairUnfinished()
	if s.Removed != "" && s.Doubt.IsZero() && !ownWork {
		s.Doubt = notRepairableText(s.Removed, cluster.StateRemoved)
	}
}

// OtherRepairInProgress reports whether the observed problem may be caused by a repair that a
// healer is running right now. That healer notifies an operator if necessary.
func (s Observation) OtherRepairInProgress(statuses map[string]cluster.Known[Status]) bool {
	for _, other := range statuses {
		if n := len(other.Value.Repairs); other.Value.Busy && n > 0 && s.At.Sub(other.Value.Repairs[n-1].At) < longestRepair {
			return ReasonOf(s.Doubt) != tooFew
		}
	}
	return false
}

// longestRepair is the time after which a repair is considered hung.
const longestRepair = 15 * time.Minute
