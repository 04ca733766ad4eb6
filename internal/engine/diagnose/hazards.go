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
func (v view) toRestore() []restoreData { return v.restore }

func (v view) findRestore() []restoreData {
	if v.quorumServing {
		return nil
	}
	for _, c := range v.candidates() {
		if !c.Chosen || c.Kind == FromQuorum || c.Kind == FromDisks {
			continue
		}
		if h := v.hazardsOf(c); h.OK {
			return []restoreData{{c.ID, c.Host, h.Value, v.dbOf(c), c.Revision.Value}}
		}
	}
	return nil
}

// hazardsOf returns the result of inspecting a candidate's objects.
func (v view) hazardsOf(c Candidate) cluster.Known[cluster.Hazards] {
	if c.Kind == FromSnapshot {
		return v.files[c.ID].Hazards
	}
	if c.Kind == FromCopy {
		return v.copyFacts(c).Hazards
	}
	if c.Base != nil {
		return v.files[snapshotID(c.Base.Host, c.Base.Path)].Hazards
	}
	if c.Scattered || c.LogAlone() {
		return cluster.Known[cluster.Hazards]{}
	}
	return v.member(c.DB).facts.Hazards
}

// hazardTexts describes a candidate's hazards. unknown explains why its objects were not inspected.
func (v view) hazardTexts(c Candidate) (texts []i18n.Text, unknown *i18n.Text) {
	if c.Integrity == Unusable || c.Kind == FromQuorum || c.Kind == FromDisks {
		return nil, nil // nothing is restored from it
	}
	h := v.hazardsOf(c)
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
	one := []restoreData{{c.ID, c.Host, h.Value, v.dbOf(c), c.Revision.Value}}
	for _, r := range hazardRules() {
		for _, s := range r.hazard(v, one) {
			texts = append(texts, r.describe(s))
		}
	}
	return texts, nil
}

// dbOf returns the facts about a candidate's db.
func (v view) dbOf(c Candidate) cluster.Known[cluster.DB] {
	if c.Kind == FromSnapshot {
		return v.files[c.ID].DB
	}
	if c.Kind == FromCopy {
		return v.copyFacts(c).Disk.Value.DB
	}
	if c.Base != nil {
		return v.files[snapshotID(c.Base.Host, c.Base.Path)].DB
	}
	return v.member(c.DB).facts.Disk.Value.DB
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
