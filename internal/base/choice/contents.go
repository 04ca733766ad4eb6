package choice

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Compare compares each two of the sources whose contents are known. applyOneLog reports whether two sources
// apply the same new writes, however their earlier data differs.
func Compare(sources []string, contents []cluster.Known[cluster.Contents], applyOneLog func(a, b string) bool) (out cluster.Comparisons) {
	for i, own := range contents {
		out.Sources = append(out.Sources, cluster.MeasuredSource{ID: sources[i], Revision: own.Value.Revision,
			KubeSystemUID: own.Value.KubeSystemUID(), Objects: len(own.Value.Objects)})
		if !own.OK {
			out.Failed = append(out.Failed, i18n.Textf("the objects of %s could not be compared: %s", sources[i], own.Explain()))
			continue
		}
		for j, other := range contents {
			if i == j || !other.OK {
				continue
			}
			shared, forked := sharedRevision(own.Value.Objects, other.Value.Objects), contradicts(own.Value, other.Value) || contradicts(other.Value, own.Value)
			if forked && applyOneLog(sources[i], sources[j]) {
				shared = 0
			}
			changes := changesAfter(shared, own.Value.Objects, other.Value.Objects)
			changes.Source, changes.Other, changes.Forked = sources[i], sources[j], forked
			out.Pairs = append(out.Pairs, changes)
		}
	}
	return out
}

// contradicts reports whether later has an object that earlier must have too, if they have one history.
// An object that is live in later has been so since its creation, and unchanged since its last write.
func contradicts(earlier, later cluster.Contents) bool {
	if earlier.Revision > later.Revision {
		return false
	}
	for key, x := range later.Objects {
		y := earlier.Objects[key]
		otherWrite := x.Modified <= earlier.Revision && x != y
		otherCreation := x.Created <= earlier.Revision && x.Created != y.Created
		if otherWrite || otherCreation {
			return true
		}
	}
	return false
}

// sharedRevision returns the revision of the last write that two sources both still have. Their
// histories cannot have split before it. It needs no old revisions, so it also works after a compaction.
func sharedRevision(a, b cluster.ObjectDigests) (revision int64) {
	for key, x := range a {
		switch y := b[key]; {
		case x == y:
			revision = max(revision, x.Modified)
		case x.UID != "" && x.UID == y.UID && x.Created == y.Created:
			revision = max(revision, x.Created)
		}
	}
	return revision
}

// changesAfter returns the users' changes that own has and other lacks, given their shared revision.
// An object that only one of them has was deleted by the other if it existed at that revision.
func changesAfter(shared int64, own, other cluster.ObjectDigests) cluster.UserChanges {
	changes := cluster.UserChanges{SharedRevision: shared}
	var created []string
	for key, x := range own {
		y, inBoth := other[key]
		onlyStatusIsNew := x.UID == y.UID && x.Generation < y.Generation
		switch {
		case x.Automatic || x.Modified <= shared:
		case !inBoth && x.Created > shared:
			created = append(created, key)
		case inBoth && x.Sum != y.Sum && !onlyStatusIsNew:
			changes.Changed++
		}
	}
	for key, y := range other {
		if _, inBoth := own[key]; !inBoth && !y.Automatic && y.Created <= shared {
			changes.Deleted++
		}
	}
	slices.Sort(created)
	for _, key := range created {
		changes.Created.Add(key)
	}
	return changes
}
