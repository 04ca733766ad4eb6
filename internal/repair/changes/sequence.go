package changes

import (
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/deletions"
)

// Merge combines two sources that overlap. Each has its changes in the order of the writes, and so has the result.
// A change that both have comes from a, unless b knows its content or is the only trusted one.
func Merge(a, b []Change) (all []Change) {
	inA, inB := byID(a), byID(b)
	for len(a) > 0 && len(b) > 0 {
		_, aIsShared := inB[a[0].identity()]
		_, bIsShared := inA[b[0].identity()]
		switch {
		case aIsShared && bIsShared:
			c, other := a[0], inB[a[0].identity()]
			if !c.Unknown.IsZero() || c.UntrustedSigner != "" && other.Unknown.IsZero() {
				c = other
			}
			all, a, b = append(all, c), a[1:], b[1:]
		case bIsShared, !aIsShared && !a[0].At.After(b[0].At):
			all, a = append(all, a[0]), a[1:]
		default:
			all, b = append(all, b[0]), b[1:]
		}
	}
	return slices.Concat(all, a, b)
}

// identity is the same for a change in two sources. In a long list, the IDs of two objects can be equal by chance.
func (c Change) identity() string { return c.ID + " " + c.Object.Namespace + "/" + c.Object.Name }

func byID(all []Change) map[string]Change {
	index := make(map[string]Change, len(all))
	for _, c := range all {
		index[c.identity()] = c
	}
	return index
}

// Distinguish assigns another ID to a change whose ID a later one has too. That happens after a rewind, when a write
// replaces the same revision as one that was taken away. all is oldest first.
func Distinguish(all []Change) {
	taken := map[string]bool{}
	for i := range slices.Backward(all) {
		for taken[all[i].ID] {
			all[i].ID = idOf(Write{Key: all[i].ID}, "")
		}
		taken[all[i].ID] = true
	}
}

// SortByTime orders the changes between two sources. An object's deletion stays before its creation.
func SortByTime(all []Change) {
	for i := 1; i < len(all); i++ {
		if all[i-1].Action == Deleted && all[i-1].Object == all[i].Object {
			all[i-1].At = all[i].At
		}
	}
	slices.SortStableFunc(all, func(a, b Change) int { return a.At.Compare(b.At) })
}

// Arrange fits the approximate times between the exact ones, sets the groups, and removes what is no user's
// change. all is oldest first.
func Arrange(all []Change) []Change {
	all = withoutPruning(withoutAutoscaling(all))
	var bound time.Time
	for i, c := range slices.Backward(all) {
		if c.exact {
			bound = c.At
		} else if !bound.IsZero() && c.At.After(bound) {
			all[i].At = bound
		}
	}
	for i := 1; i < len(all); i++ {
		if !all[i].exact && all[i].At.Before(all[i-1].At) {
			all[i].At = all[i-1].At
		}
	}
	return group(all)
}

const (
	// idLength is the number of hex digits in an ID. The chance that one of a million other changes has the same
	// ID is less than 1 in 250 million.
	idLength = 12
	// shortIDLength is how many of them a user must type.
	shortIDLength = 8
)

// ShortID returns the shortest accepted form of the change's ID, which is the one in the cases of earlier releases.
func (c Change) ShortID() string { return c.ID[:min(len(c.ID), shortIDLength)] }

// IsID reports whether a text has the form of the ID of a change or a group, which may be shortened.
func IsID(text string) bool {
	id := strings.TrimPrefix(text, groupPrefix)
	return len(id) >= shortIDLength && len(id) <= idLength && strings.Trim(id, "0123456789abcdef") == ""
}

// Resolve returns the whole form of an ID that may be shortened, or "" if no change has it. It is an error if
// several have.
func Resolve(all []Change, id string) (whole string, err error) {
	digits := strings.TrimPrefix(id, groupPrefix)
	var candidates []string
	for _, c := range all {
		if rest, matches := strings.CutPrefix(c.ID, digits); matches {
			whole = id + rest
			candidates = append(candidates, whole+" ("+c.Object.String()+")")
		}
	}
	if len(candidates) > 1 {
		return "", i18n.Errorf("the ID %s is ambiguous: use one of %s", id, strings.Join(candidates, ", "))
	}
	return whole, nil
}

// Find returns the changes that a whole ID names. all is newest first. A group begins at the change in its ID, so
// that it means the same for any start of the list.
func Find(all []Change, id string) (found []Change) {
	own, isGroup := strings.CutPrefix(id, groupPrefix)
	first := slices.IndexFunc(all, func(c Change) bool { return c.ID == own })
	for i, c := range all[:first+1] {
		if i == first || isGroup && c.Group != "" && c.Group == all[first].Group {
			found = append(found, c)
		}
	}
	return found
}

// SetUsers names the user of each change for which the audit logs leave no doubt.
func SetUsers(all []Change, requests []deletions.Request) {
	requestsFor := deletions.ByTarget(requests)
	for i, c := range all {
		o, users := c.Object, map[string]bool{}
		for _, q := range requestsFor(deletions.Target{Group: o.Group, Resource: o.Resource, Namespace: o.Namespace, Name: o.Name}) {
			if c.mayBe(*q) {
				users[q.User], all[i].User = true, q.User
			}
		}
		if len(users) > 1 {
			all[i].User = ""
		}
	}
}

func (c Change) mayBe(q deletions.Request) bool {
	if (c.Action == Deleted) == q.Writes {
		return false
	}
	if c.exact { // in whole seconds, and a moment after the request was received
		return q.At.After(c.At.Add(-time.Second)) && q.At.Before(c.At.Add(time.Second))
	}
	return q.At.Sub(c.At).Abs() < maxDelay
}
