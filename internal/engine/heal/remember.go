package heal

import (
	"cmp"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// Remember records an observation by the healer on host me. It sets s.Doubt if a member's volume is
// no longer mounted where it was, which fstab may not reveal. It returns the hosts with a requested
// replacement that are serving again.
func (st *State) Remember(f cluster.Facts, d diagnose.Diagnosis, me string, s *Observation) (back []string) {
	if st.Mounts == nil {
		st.Mounts = map[string]string{}
	}
	for _, m := range d.Members {
		facts, _ := f.Member(m.Name)
		oldMount, mount := st.Mounts[m.Host], facts.Mount.Value.MountPoint
		if m.Host == me {
			oldMount = st.Mount
		}
		serves := m.State == cluster.StateServing
		switch {
		case serves && m.Host == me:
			st.Mount, st.Served = cmp.Or(mount, oldMount), f.At
		case serves:
			st.Mounts[m.Host] = cmp.Or(mount, oldMount)
			if i := slices.Index(st.Ordered, m.Host); i >= 0 {
				st.Ordered, back = slices.Delete(st.Ordered, i, i+1), append(back, m.Host)
			}
		case oldMount != "" && oldMount != mount && (m.Host == me || facts.Mount.OK):
			s.Doubt = mountText(m.Host, oldMount)
		}
	}
	st.Last = *s
	return back
}

// repairUnfinished reports whether the healer began to replace or join its own member and
// has not seen it serve since. Such a repair may have removed the member from the member list.
func (s Status) repairUnfinished() bool {
	return slices.ContainsFunc(s.Repairs, func(r Decision) bool {
		replacesMember := r.Repair == cluster.ReplaceMember || r.Repair == cluster.JoinMachine
		return replacesMember && r.At.After(s.Served)
	})
}

// Joined reports whether a healer has worked on a host since its replacement was last requested. If
// none has, the host that is serving may be the old one.
func Joined(host string, repairs []Decision) bool {
	var last Decision
	for _, r := range repairs {
		if r.Host == host && r.At.After(last.At) {
			last = r
		}
	}
	return last.Repair != cluster.OrderMachine
}
