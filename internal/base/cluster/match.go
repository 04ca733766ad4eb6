package cluster

import "slices"

// FindEntry returns a configured member's entry in a member list. It matches by the ID in the
// member's data, then by peer URL, and last by name, provided that no other configured member has
// that entry's URLs. The name comes last because names can be mixed up in a configuration file, but
// IDs cannot.
func FindEntry(list []MemberEntry, m Member, id Known[ID], configured []Member) (MemberEntry, bool) {
	if id.OK {
		for _, e := range list {
			if e.ID == id.Value && OtherOwner(e, m, configured) == "" {
				return e, true
			}
		}
	}
	for _, e := range list {
		if SharesURL(e.PeerURLs, m.PeerURLs) {
			return e, true
		}
	}
	for _, e := range list {
		if m.IsNamed(e.Name) && !usedByOtherMember(e, m, configured) {
			return e, true
		}
	}
	return MemberEntry{}, false
}

// IsListedAs reports whether e has the name or a peer URL of m. An entry may lack a name.
func (m Member) IsListedAs(e MemberEntry) bool {
	return m.IsNamed(e.Name) || SharesURL(e.PeerURLs, m.PeerURLs)
}

// HasJoined is false for a learner without a name. It may never have started, and a member that is
// on its own can add one without losing its quorum.
func (e MemberEntry) HasJoined() bool { return e.Name != "" || !e.Learner }

// HasJoinedAs reports whether e is the entry of m, and has joined.
func (m Member) HasJoinedAs(e MemberEntry) bool { return e.HasJoined() && m.IsListedAs(e) }

// usedByOtherMember reports whether a configured member other than m has one of the entry's URLs.
func usedByOtherMember(e MemberEntry, m Member, configured []Member) bool {
	return slices.ContainsFunc(configured, func(o Member) bool { return o.Name != m.Name && SharesURL(e.PeerURLs, o.PeerURLs) })
}

// SharesURL reports whether two lists of URLs have one in common.
func SharesURL(a, b []string) bool {
	return slices.ContainsFunc(a, func(url string) bool { return slices.Contains(b, url) })
}

// OtherOwner returns the name of the configured member other than m that the entry belongs to, by
// name and peer URL. It returns "" if the entry may be m's own. A data dir that was copied from
// another member has that member's ID, so the ID alone does not identify m.
func OtherOwner(e MemberEntry, m Member, configured []Member) string {
	for _, o := range configured {
		if o.Name != m.Name && o.IsNamed(e.Name) && SharesURL(e.PeerURLs, o.PeerURLs) && !SharesURL(e.PeerURLs, m.PeerURLs) {
			return o.Name
		}
	}
	return ""
}
