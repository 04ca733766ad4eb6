package catalog

// Comparison records how the members' data compared just before the backup was taken.
type Comparison struct {
	// Revision is the revision up to which the members hashed their data.
	Revision int64 `json:"revision"`
	// Voters is the number of voting members in the cluster.
	Voters int `json:"voters"`
	// Agreed lists the largest group of members with the same data. If they are a majority, the backup is from one of them.
	Agreed []string `json:"agreed,omitempty"`
	// Differing lists the members whose data differs from theirs, or is damaged.
	Differing []string `json:"differing,omitempty"`
	// Hash is the checksum that they agree on, and CompactRevision their last compaction.
	Hash            uint32 `json:"hash"`
	CompactRevision int64  `json:"compact_revision"`
}

// HasMajority reports whether most of the cluster's members have the same data.
func (c Comparison) HasMajority() bool { return len(c.Agreed) > c.Voters/2 }

// Differing returns the members that had other data than the rest when the backup was taken.
func (m Manifest) Differing() []string {
	if m.Comparison == nil {
		return nil
	}
	return m.Comparison.Differing
}

// Unconfirmed reports whether the cluster had a quorum, but too few members could be compared to tell
// whether the backup has the right data.
func (m Manifest) Unconfirmed() bool {
	c := m.Comparison
	return c != nil && !c.HasMajority() && len(c.Differing) == 0 && !m.WithoutQuorum
}

// Unanimous reports whether every member was serving and had the same data.
func (m Manifest) Unanimous() bool {
	return m.TookWrites() && (m.Comparison == nil || len(m.Comparison.Agreed) >= m.Comparison.Voters)
}
