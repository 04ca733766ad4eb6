package cluster

import "github.com/salvor-project/salvor/internal/base/i18n"

// Comparisons is the result of comparing the objects in several copies of the data.
type Comparisons struct {
	// Sources lists the sources that were to be read.
	Sources []MeasuredSource `json:"sources,omitempty"`
	// Pairs has two entries for each two sources that were read, one for each direction.
	Pairs []UserChanges `json:"pairs,omitempty"`
	// Failed describes the sources that could not be read.
	Failed []i18n.Text `json:"failed,omitempty"`
}

// MeasuredSource is what a source holds once its WAL is replayed.
type MeasuredSource struct {
	// ID names the source. A member is named as "survivor:MEMBER".
	ID string `json:"id"`
	// Revision is its exact revision, or 0 if it could not be read.
	Revision int64 `json:"revision,omitempty"`
	// KubeSystemUID is the UID of its namespace kube-system, if it has one.
	KubeSystemUID string `json:"kubeSystemUID,omitempty"`
	// Objects is the number of its objects.
	Objects int `json:"objects,omitempty"`
}

// Measured returns what was read from a source, and whether that was attempted.
func (c Comparisons) Measured(id string) (MeasuredSource, bool) {
	for _, s := range c.Sources {
		if s.ID == id {
			return s, true
		}
	}
	return MeasuredSource{}, false
}

// UserChanges is what users have changed in one source since its history split from another's. Leases,
// Events, status updates and the objects that controllers create do not count.
type UserChanges struct {
	// Source has the changes, and Other lacks them. A member is named as "survivor:MEMBER".
	Source string `json:"source"`
	Other  string `json:"other"`
	// SharedRevision is the last revision that both are known to share, or 0.
	SharedRevision int64 `json:"sharedRevision"`
	// Created has the etcd keys of the objects that only Source has.
	Created Names `json:"created"`
	// Changed and Deleted count the other objects that differ.
	Changed int64 `json:"changed"`
	Deleted int64 `json:"deleted"`
	// Forked is true if the two have different writes at a revision that both have reached.
	Forked bool `json:"forked,omitempty"`
}

// Total returns the number of created, changed and deleted objects.
func (c UserChanges) Total() int64 { return c.Created.Count + c.Changed + c.Deleted }

// Between returns the changes that source has and other lacks, and whether the two were compared.
func (c Comparisons) Between(source, other string) (UserChanges, bool) {
	for _, p := range c.Pairs {
		if p.Source == source && p.Other == other {
			return p, true
		}
	}
	return UserChanges{}, false
}

// Lead returns how many more changes source has than other. It is 0 if they were not compared.
func (c Comparisons) Lead(source, other string) int64 {
	own, _ := c.Between(source, other)
	others, _ := c.Between(other, source)
	return own.Total() - others.Total()
}

// ObjectDigest is what a comparison needs to know about a stored object. It has none of its content.
type ObjectDigest struct {
	Key string `json:"key"`
	// UID is empty if the object is encrypted.
	UID string `json:"uid,omitempty"`
	// Created and Modified are the revisions of the first and the last write.
	Created  int64 `json:"created"`
	Modified int64 `json:"modified"`
	// Generation counts the changes to the spec. It is 0 for kinds that do not track them.
	Generation int64 `json:"generation,omitempty"`
	// Sum is a hash of the fields that users write, or of the whole value if Automatic is true.
	Sum uint64 `json:"sum"`
	// Automatic is true if Kubernetes maintains the object by itself.
	Automatic bool `json:"automatic,omitempty"`
}

// ObjectDigests holds the objects of one source by key.
type ObjectDigests map[string]ObjectDigest

// Contents is the objects of one source at its last revision.
type Contents struct {
	Revision int64
	Objects  ObjectDigests
}

// KubeSystemUID returns the UID of the namespace kube-system, or "" if there is none.
func (c Contents) KubeSystemUID() string { return c.Objects["/registry/namespaces/kube-system"].UID }
