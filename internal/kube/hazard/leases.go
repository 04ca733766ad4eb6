package hazard

import (
	"path"
	"strings"
	"time"
)

const maxSkew = time.Minute

// strayLeases returns the Leases that belong to or are held by an unknown node, or were renewed in
// the future.
func (s *Scan) strayLeases() []string {
	var out []string
	for name, l := range s.leases {
		switch {
		case l.Host != "" && len(s.storedNodes) > 0 && !s.storedNodes[l.Host]:
			out = append(out, name+" (of "+l.Host+")")
		case !s.in.Now.IsZero() && l.Renewed.After(s.in.Now.Add(maxSkew)):
			out = append(out, name+" (renewed at "+l.Renewed.Format(time.RFC3339)+", later than now)")
		case path.Dir(name) == "kube-system" && l.Holder != "" && len(s.configuredNodes) > 0 && s.heldByUnknownNode(l.Holder):
			out = append(out, name+" (held by "+l.Holder+")")
		}
	}
	return out
}

// heldByUnknownNode reports whether holder has the form NODE_UUID that control plane components
// use, and names a node that is in neither the configuration nor the data.
func (s *Scan) heldByUnknownNode(holder string) bool {
	host, id, ok := strings.Cut(holder, "_")
	if !ok || len(id) != 36 {
		return false // some other naming scheme
	}
	return !s.configuredNodes[host] && !s.storedNodes[host]
}

// lastRenewed estimates when the data was written, from the Leases in kube-system, which the
// control plane renews every few seconds. It returns zero if any is in the future, because then a
// clock is wrong.
func (s *Scan) lastRenewed() (last time.Time) {
	for name, l := range s.leases {
		switch {
		case path.Dir(name) != "kube-system":
		case !s.in.Now.IsZero() && l.Renewed.After(s.in.Now.Add(maxSkew)):
			return time.Time{}
		case l.Renewed.After(last):
			last = l.Renewed
		}
	}
	return last
}
