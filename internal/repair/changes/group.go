package changes

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

const (
	// groupGap is the longest pause within one command, and releaseTime the longest that Helm is taken to need.
	groupGap    = 5 * time.Second
	releaseTime = 15 * time.Minute
	// groupPrefix starts the ID of a group. The rest is the ID of its first change.
	groupPrefix = "g"
)

// group sets the commands and the groups, and removes the hints. The groups of one namespace do not depend on the
// changes in others, so that a list of that namespace has the same ones.
func group(all []Change) []Change {
	all = markReleases(all)
	byHome := map[string][]*Change{}
	var everywhere []*Change
	for i := range all {
		c := &all[i]
		home := cmp.Or(c.Object.Home(), c.release.Namespace)
		byHome[home], everywhere = append(byHome[home], c), append(everywhere, c)
	}
	joinCommands(everywhere, func(c *Change) *string { return &c.Command })
	for _, some := range byHome {
		joinCommands(some, func(c *Change) *string { return &c.Group })
	}
	return all
}

// markReleases names the Helm revision of the changes that lie between the writes of its record, and removes the hints.
func markReleases(all []Change) []Change {
	open := map[recreate.Release]Change{}
	for i, c := range all {
		if c.hint != nil {
			open[c.hint.release] = c
			continue
		}
		begun, found := open[c.release]
		isInItsNamespace := cmp.Or(c.Object.Home(), c.release.Namespace) == c.release.Namespace
		mayBeHelm := c.Manager == "helm" || c.Manager == "" // a deletion and a removal of fields have no writer
		if found && begun.hint.revision != "" && isInItsNamespace && mayBeHelm && c.At.Sub(begun.At) < releaseTime {
			all[i].GroupName = fmt.Sprintf("Helm %s/%s, revision %s", c.release.Namespace, c.release.Name, begun.hint.revision)
		}
	}
	return slices.DeleteFunc(all, func(c Change) bool { return c.hint != nil })
}

// joinCommands sets the same ID on the changes of each command.
func joinCommands(all []*Change, id func(*Change) *string) {
	var first *Change
	members := map[worklist.Need]bool{}
	deletedNamespaces, releases := namespaceDeletions{}, map[string]*Change{}
	join := func(c, first *Change) {
		*id(first) = cmp.Or(*id(first), groupPrefix+first.ID)
		*id(c) = *id(first)
	}
	for i, c := range all {
		if c.GroupName != "" {
			releases[c.GroupName] = cmp.Or(releases[c.GroupName], c)
			join(c, releases[c.GroupName])
			first = nil
			continue
		}
		if deletion := deletedNamespaces.causeOf(c); deletion != nil {
			join(c, deletion)
			continue
		}
		if first != nil && c.continues(*first, *all[i-1]) && !members[c.Object.ID()] {
			join(c, first)
		} else {
			first = c
			clear(members)
		}
		members[c.Object.ID()] = true
	}
}

// namespaceDeletions has the namespaces that are being deleted.
type namespaceDeletions map[string]namespaceDeletion

type namespaceDeletion struct {
	change  *Change
	members map[worklist.Need]bool
}

// causeOf takes the next change, and returns the deletion of a namespace that it is part of, or nil. A restore brings a
// namespace back without a write. It shows when an object is created in it, or is deleted for the second time.
func (all namespaceDeletions) causeOf(c *Change) *Change {
	d, isBeingDeleted := all[c.Object.Namespace]
	switch {
	case c.Object.Is("/Namespace") && c.Action == Deleted:
		all[c.Object.Name] = namespaceDeletion{c, map[worklist.Need]bool{}}
	case c.Object.Is("/Namespace"), c.Action == Created, d.members[c.Object.ID()]:
		delete(all, c.Object.Home())
	case isBeingDeleted && c.Action == Deleted:
		d.members[c.Object.ID()] = true
		return d.change
	}
	return nil
}

// continues reports whether c can be from the command that made first and previous. Helm deletes objects at the
// end of an upgrade, and those deletions have no writer.
func (c Change) continues(first, previous Change) bool {
	sameCommand := c.batch == first.batch || c.Action == Deleted && helmBatch(c.release) == first.batch
	return first.batch != "" && sameCommand && c.At.Sub(previous.At) <= groupGap
}

// Select returns the changes that match, in their order. A group has no hidden members: one that would lose some
// is dissolved, unless those are cluster-scoped and withClusterScoped lets them be listed too.
func Select(all []Change, matches func(Change) bool, withClusterScoped bool) []Change {
	return Keep(slices.Clone(all), matches, withClusterScoped)
}

// Keep is Select, but overwrites all.
func Keep(all []Change, matches func(Change) bool, withClusterScoped bool) []Change {
	shown, incomplete := map[string]bool{}, map[string]bool{}
	for _, c := range all {
		if matches(c) {
			shown[c.Group] = true
		} else if !withClusterScoped || c.Object.Home() != "" {
			incomplete[c.Group] = true
		}
	}
	selected := all[:0]
	for _, c := range all {
		if incomplete[c.Group] {
			c.Group, c.GroupName = "", ""
		}
		if matches(c) || c.Group != "" && shown[c.Group] {
			selected = append(selected, c)
		}
	}
	return selected
}
