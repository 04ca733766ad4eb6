package hazard

import (
	"path"
	"strings"
	"time"
)

// skew is how far ahead of the clock a lease may have been renewed.
const skew = time.Minute

// strayLeases names leases of machines that the data does not have, and such
// that were renewed later than it is now.
func (s *Scan) strayLeases() []string {
	var out []string
	for name, l := range s.leases {
		switch {
		case l.Machine != "" && len(s.nodes) > 0 && !s.nodes[l.Machine]:
			out = append(out, name+" (of "+l.Machine+")")
		case !s.in.Now.IsZero() && l.Renewed.After(s.in.Now.Add(skew)):
			out = append(out, name+" (renewed at "+l.Renewed.Format(time.RFC3339)+", later than now)")
		case path.Dir(name) == "kube-system" && l.Holder != "" && len(s.inventory) > 0 && s.heldAway(l.Holder):
			out = append(out, name+" (held by "+l.Holder+")")
		}
	}
	return out
}

// heldAway tells a holder, NODE_UUID as controllers of a control plane name
// themselves, whose node the configuration does not have.
func (s *Scan) heldAway(holder string) bool {
	host, id, ok := strings.Cut(holder, "_")
	if !ok || len(id) != 36 {
		return false // it names itself in another way
	}
	return !s.inventory[host] && !s.nodes[host]
}

// lastRenewed is the time of the data by the clocks of its control plane, which renews the
// leases of kube-system every few seconds. Where one is from the future, a clock is wrong, and
// none tells anything.
func (s *Scan) lastRenewed() (last time.Time) {
	for name, l := range s.leases {
		switch {
		case path.Dir(name) != "kube-system":
		case !s.in.Now.IsZero() && l.Renewed.After(s.in.Now.Add(skew)):
			return time.Time{}
		case l.Renewed.After(last):
			last = l.Renewed
		}
	}
	return last
}
