package cluster

// FindEntry returns a configured member's entry in a member list. It matches by the ID in the
// member's data, then by peer URL, and last by name, provided that no other configured member has
// that entry's URLs. The name comes last because names can be mixed up in a configuration file, but
// IDs cannot.
func FindEntry(list []MemberEntry, m Member, id Known[ID], all []Member) (MemberEntry, bool) {
	if id.OK {
		for _, e := range list {
			if e.ID == id.Value && OtherOwner(e, m, all) == "" {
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
		if e.Name == m.Name && !usedByOtherMember(e, m, all) {
			return e, true
		}
	}
	return MemberEntry{}, false
}

// usedByOtherMember reports whether a configured member other than m has one of the entry's URLs.
func usedByOtherMember(e MemberEntry, m Member, all []Member) bool {
	for _, o := range all {
		if o.Name != m.Name && SharesURL(e.PeerURLs, o.PeerURLs) {
			return true
		}
	}
	return false
}

// SharesURL reports whether two lists of URLs have one in common.
func SharesURL(a, b []string) bool {
	for _, x := range a {
		for _, y := range b {
			if x == y {
				return true
			}
		}
	}
	return false
}

// OtherOwner returns the name of the configured member other than m that the entry belongs to, by
// name and peer URL. It returns "" if the entry may be m's own. A data dir that was copied from
// another member has that member's ID, so the ID alone does not identify m.
func OtherOwner(e MemberEntry, m Member, all []Member) string {
	for _, o := range all {
		if o.Name != m.Name && o.Name == e.Name && SharesURL(e.PeerURLs, o.PeerURLs) && !SharesURL(e.PeerURLs, m.PeerURLs) {
			return o.Name
		}
	}
	return ""
}
