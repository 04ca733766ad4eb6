package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// hazardFinder finds hazards in data that may be restored.
type hazardFinder func(view, []restoreData) []occurrence

// hazardRules returns the rules about data that may be restored. They are always listed with each
// candidate, but become findings only for the data that a recovery would restore.
func hazardRules() []rule {
	return slices.Concat(hazardIdentityRules(), hazardAccessRules(), hazardAdmissionRules(), hazardQuotaRules(), hazardNodeRules(), hazardControllerRules(), hazardCacheRules(), hazardObjectRules())
}

// restoreData is a candidate's data, as the hazard rules see it.
type restoreData struct {
	subject string
	host    string
	hazards cluster.Hazards
	db      cluster.Known[cluster.DB]
	// revision is the candidate's revision after its WAL is replayed, or 0 if unknown.
	revision int64
}

// toRestore returns the data that a recovery would restore: the chosen candidate, if no quorum is
// serving and the members cannot simply be started.
func (v view) toRestore() []restoreData {
	if v.quorumServing {
		return nil
	}
	for _, c := range v.selectSource(Conflicts{}) { // conflicts do not change the choice
		if !c.Chosen || c.Kind == FromQuorum || c.Kind == FromDisks {
			continue
		}
		if db, h := v.contentsOf(c); h.OK {
			return []restoreData{{c.ID, c.Host, h.Value, db, c.Revision.Value}}
		}
	}
	return nil
}

// contentsOf returns the facts about the db that a candidate is restored from, and about its objects.
func (v view) contentsOf(c Candidate) (cluster.Known[cluster.DB], cluster.Known[cluster.Hazards]) {
	id := c.ID
	if c.Base != nil {
		id = snapshotID(c.Base.Host, c.Base.Path)
	}
	if s, ok := v.files[id]; ok {
		return s.DB, s.Hazards
	}
	if c.Kind == FromCopy {
		for _, f := range v.dirCopies() {
			if f.id == id {
				return f.Disk.Value.DB, f.Hazards
			}
		}
	}
	m := v.member(c.DB).facts
	if c.Scattered || c.LogAlone() {
		return m.Disk.Value.DB, cluster.Known[cluster.Hazards]{}
	}
	return m.Disk.Value.DB, m.Hazards
}

// hazardTexts describes a candidate's hazards. unknown explains why its objects were not inspected.
func (v view) hazardTexts(c Candidate) (texts []i18n.Text, unknown *i18n.Text) {
	if c.Integrity == Unusable || c.Kind == FromQuorum || c.Kind == FromDisks {
		return nil, nil // nothing is restored from it
	}
	db, h := v.contentsOf(c)
	if !h.OK {
		why := i18n.New("candidate.hazards-unread", h.Explain())
		switch {
		case c.Kind == FromVault:
			why = i18n.New("candidate.hazards-fetch")
		case h.Why == "":
			why = i18n.New("candidate.hazards-unasked")
		}
		return nil, &why
	}
	one := []restoreData{{c.ID, c.Host, h.Value, db, c.Revision.Value}}
	for _, r := range hazardRules() {
		for _, s := range r.hazard(v, one) {
			texts = append(texts, r.describe(s))
		}
	}
	return texts, nil
}

// hazardNames returns a finder that reports the objects that of selects.
func hazardNames(of func(cluster.Hazards) cluster.Names) hazardFinder {
	return func(_ view, in []restoreData) []occurrence {
		var out []occurrence
		for _, h := range in {
			if n := of(h.hazards); n.Count > 0 {
				out = append(out, occurrence{h.subject, []any{n.Count, firstFew(n.First)}, verbatim(n.First)})
			}
		}
		return out
	}
}

// toNames converts a complete list to cluster.Names.
func toNames(list []string) cluster.Names { return cluster.Names{Count: int64(len(list)), First: list} }

// firstFew joins the first five items of a list, and marks the rest with an ellipsis.
func firstFew(list []string) string {
	if len(list) > 5 {
		return strings.Join(list[:5], ", ") + ", …"
	}
	return strings.Join(list, ", ")
}

// reportForEach returns the same occurrence for every item of in, unless list is empty.
func reportForEach(in []restoreData, list []string, evidence []i18n.Text) []occurrence {
	var out []occurrence
	for _, h := range in {
		if len(list) > 0 {
			out = append(out, occurrence{h.subject, []any{len(list), firstFew(list)}, evidence})
		}
	}
	return out
}
