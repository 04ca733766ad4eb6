package suspects

import (
	"cmp"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"time"
	"unicode"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// hypothesis is a set of changes that one command has made, newest first. Without any, it is that a restart is enough.
type hypothesis struct {
	changes []changes.Change
	// workloads depend on the changed objects.
	workloads []worklist.Ref
	// isBlamed is true if an error points at one of the changes.
	isBlamed bool
	// needsPerson is true if the undo would weaken a security control, or bring back a credential that was replaced.
	needsPerson bool
	// isGuess is true if the changed objects are bystanders.
	isGuess bool
}

func (h hypothesis) has(c changes.Change) bool {
	return slices.ContainsFunc(h.changes, func(own changes.Change) bool { return own.ID == c.ID })
}

// byHand returns the IDs of the changes that are left to a person, and that can still be undone. A guess
// needs an error that points at it.
func (h hypothesis) byHand() (ids []string) {
	for _, c := range h.changes {
		if h.needsPerson && c.Unknown.IsZero() && (h.isBlamed || !h.isGuess) {
			ids = append(ids, c.ID)
		}
	}
	return ids
}

// text describes the undo. It also tells the hypotheses apart. It does not have the IDs of deletions, because the
// rollback of their undo deletes the objects again.
func (h hypothesis) text() i18n.Text {
	if len(h.changes) == 0 {
		var names []string
		for _, w := range h.workloads {
			names = append(names, w.String())
		}
		slices.Sort(names)
		return i18n.Textf("restart %s", strings.Join(slices.Compact(names), ", "))
	}
	if !slices.ContainsFunc(h.changes, func(c changes.Change) bool { return c.Action != changes.Deleted }) {
		first := slices.MinFunc(h.changes, func(a, b changes.Change) int { return cmp.Compare(a.Object.String(), b.Object.String()) })
		if len(h.changes) == 1 {
			return i18n.Textf("bring the deleted %s back", first.Object.String())
		}
		return i18n.Textf("bring %d deleted objects back, %s among them", len(h.changes), first.Object.String())
	}
	first := h.changes[0]
	if len(h.changes) == 1 {
		return i18n.Textf("undo the change %s to %s", first.ID, first.Object.String())
	}
	return i18n.Textf("undo %d changes, the last of them %s to %s", len(h.changes), first.ID, first.Object.String())
}

// hypotheses groups the changes by command. Those to dependencies come before the guesses. Within each kind, those
// that an error points at come first, and otherwise the newest. list is newest first. If asOne is true, all of them are known to be at fault.
func (f *finder) hypotheses(list []changes.Change, asOne bool) (all []hypothesis) {
	type group struct {
		command string
		isGuess bool
	}
	index := map[group]int{}
	for _, c := range f.candidates(list) {
		id := c.Object.ID()
		key := group{cmp.Or(c.Command, c.ID), f.bystanders[id] && !closesNode(c)}
		if asOne {
			key.command = ""
		} else if c.Object.Is("/Node") && len(c.Fields) > 0 { // kubectl edits the nodes one by one
			key.command = fmt.Sprint(c.Fields[0].Path, c.Fields[0].New == "", c.At.Truncate(10*time.Minute))
		}
		if _, seen := index[key]; !seen {
			index[key], all = len(all), append(all, hypothesis{isGuess: key.isGuess})
		}
		h := &all[index[key]]
		h.changes, h.workloads = append(h.changes, c), append(h.workloads, f.users[id]...)
		h.isBlamed = h.isBlamed || f.rejects[id] || closesNode(c) || f.isInErrors(c)
		h.needsPerson = h.needsPerson || f.isSensitive(c)
	}
	for i := range all {
		if !all[i].isGuess {
			f.addDeletedAlong(&all[i], list)
		}
	}
	rank := func(h hypothesis) int {
		return slices.Index([]bool{h.isBlamed && !h.isGuess, !h.isGuess, h.isBlamed, true}, true)
	}
	slices.SortStableFunc(all, func(a, b hypothesis) int { return rank(a) - rank(b) })
	return all
}

// candidates returns the changes that can have broken the link, without the creations and deletions before an object's last deletion.
// An edit that was taken back is left out too, such as that of a failed trial.
// One that was made again keeps its first ID, because the rollback of a trial looks like that: it restores the field's owner.
func (f *finder) candidates(list []changes.Change) (all []changes.Change) {
	deleted := map[worklist.Need]bool{}
	for _, c := range list {
		id := c.Object.ID()
		isOutdated := c.Action != changes.Changed && deleted[id]
		if deleted[id] = deleted[id] || c.Action == changes.Deleted; isOutdated || !f.canBreak(c) {
			continue
		}
		if slices.ContainsFunc(all, func(later changes.Change) bool { return takesBack(later, c) }) {
			continue
		}
		if i := slices.IndexFunc(all, func(later changes.Change) bool { return isSameEdit(later, c) }); i >= 0 {
			c.At = all[i].At
			all = slices.Delete(all, i, i+1)
		}
		all = append(all, c)
	}
	return all
}

func isSameEdit(a, b changes.Change) bool {
	isShown := len(a.Fields) > 0 && !slices.ContainsFunc(a.Fields, func(f changes.Field) bool { return f.Secret })
	return isShown && a.Object.ID() == b.Object.ID() && reflect.DeepEqual(a.Fields, b.Fields)
}

// takesBack reports whether an edit has set the values that an earlier one had replaced.
func takesBack(later, earlier changes.Change) bool {
	return len(later.Fields) > 0 && later.Object.ID() == earlier.Object.ID() && slices.EqualFunc(later.Fields, earlier.Fields, func(a, b changes.Field) bool {
		return a.Path == b.Path && a.Old != a.New && a.New == b.Old && a.Old == b.New && !a.Secret
	})
}

// isSensitive reports whether a change may have tightened a security control or replaced a credential.
func (f *finder) isSensitive(c changes.Change) bool {
	if f.bystanders[c.Object.ID()] {
		return !isSafeGuess(c)
	}
	if c.Action == changes.Deleted {
		return c.Object.Is("/Secret") && c.Object.Version != "" && len(f.list(c.Object)) > 0
	}
	return c.Object.IsAdmission() || c.Object.Is("/Secret", "/Namespace")
}

// canBreak reports whether a change can have broken the link. A creation cannot, and neither can annotations,
// labels other than a Node's, a restart, or a change with which the link has worked.
func (d *dependencies) canBreak(c changes.Change) bool {
	_, isNeeded := d.users[c.Object.ID()]
	switch {
	case !isNeeded || c.IsBySalvor() || d.hasWorkedWith(c), d.bystanders[c.Object.ID()] && !c.Unknown.IsZero():
		return false
	case d.rejects[c.Object.ID()]:
		return c.Action == changes.Changed || c.Action == changes.Created && !c.Object.HoldsData()
	case c.Action == changes.Changed && c.Unknown.IsZero():
		return !d.onlyMissing && slices.ContainsFunc(c.Fields, func(f changes.Field) bool {
			placesPods := c.Object.Is("/Node") && strings.HasPrefix(f.Path, "metadata.labels")
			return placesPods || !strings.HasPrefix(f.Path, "metadata.") && !strings.HasSuffix(f.Path, "kubectl.kubernetes.io/restartedAt")
		})
	}
	return c.Action == changes.Deleted || c.Action == changes.Changed && !d.onlyMissing
}

// addDeletedAlong adds what `kubectl delete --all`, or the deletion of a namespace, has taken with a dependency.
// It leaves out the objects that have been created again.
func (f *finder) addDeletedAlong(h *hypothesis, list []changes.Change) {
	own, seen := slices.Clone(h.changes), map[worklist.Need]bool{}
	for _, c := range list {
		takesAlong := func(x changes.Change) bool {
			sameCollection := x.Object.Resource == c.Object.Resource && x.Object.Namespace == c.Object.Namespace && x.Object.Kind != "Namespace"
			isItsNamespace := x.Object.Kind == "Namespace" && x.Object.Name == c.Object.Namespace
			return x.Action == changes.Deleted && x.Command == c.Command && (isItsNamespace || sameCollection && !f.skipsAny(x, c))
		}
		if c.Action == changes.Deleted && c.Command != "" && !seen[c.Object.ID()] && slices.ContainsFunc(own, takesAlong) && !h.has(c) {
			h.changes = append(h.changes, c)
		}
		seen[c.Object.ID()] = true
	}
}

// skipsAny reports whether two deletions in one collection have passed over another object. `kubectl delete --all` goes
// by name, so they were then chosen one by one, and one of them may have revoked access on purpose.
func (f *finder) skipsAny(a, b changes.Change) bool {
	var existed time.Time
	for _, o := range slices.Concat(f.formerOf(a.Object), f.formerOf(b.Object)) {
		if created := timeOf(o.Body, "metadata", "creationTimestamp"); created.After(existed) {
			existed = created
		}
	}
	all := a.Object
	all.Name = ""
	return slices.ContainsFunc(f.list(all), func(o recreate.Object) bool {
		hasSurvived := !recreate.Terminating(o.Body) && !timeOf(o.Body, "metadata", "creationTimestamp").After(existed)
		return hasSurvived && o.Name < max(a.Object.Name, b.Object.Name)
	})
}

// isInErrors reports whether an error has a word that a change has added, the name of what it has deleted, or a
// permission that it has taken away.
func (d *dependencies) isInErrors(c changes.Change) bool {
	var added, removed []string
	if c.Action == changes.Deleted {
		added = []string{c.Object.Name}
	}
	for _, f := range c.Fields {
		added, removed = append(added, words(f.New)...), append(removed, words(f.Old)...)
		for _, l := range f.Lines {
			if l.Op == "+" {
				added = append(added, words(l.Text)...)
			} else {
				removed = append(removed, words(l.Text)...)
			}
		}
	}
	if c.Object.Group == rbacGroup && c.Action == changes.Changed {
		added, removed = removed, added
	}
	if c.Action == changes.Changed { // any error may name the object itself
		removed = append(removed, c.Object.Name, c.Object.Namespace)
	}
	const shortest = 4
	inErrors := words(strings.Join(d.errors, " "))
	return slices.ContainsFunc(added, func(w string) bool {
		return len(w) >= shortest && !slices.Contains(removed, w) && slices.Contains(inErrors, w)
	})
}

// words splits a text so that names and addresses stay whole.
func words(text string) (all []string) {
	for w := range strings.FieldsFuncSeq(text, func(r rune) bool {
		return !unicode.IsLetter(r) && !unicode.IsDigit(r) && !strings.ContainsRune("._-", r)
	}) {
		all = append(all, strings.Trim(w, ".-"))
	}
	return all
}
