package diagnose

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// finder finds what is hazardous in data that might be put back.
type finder func(view, []hazardous) []sighting

// hazardRules are the classes about data that might be put back. As findings they are
// told only when it is about to be; with each candidate they are told in any case.
func hazardRules() []rule {
	return slices.Concat(hazardIdentityRules(), hazardAccessRules(), hazardAdmissionRules(), hazardQuotaRules(), hazardNodeRules(), hazardControllerRules(), hazardCacheRules(), hazardObjectRules())
}

// hazardous is a candidate's data with what would hurt of it.
type hazardous struct {
	subject string
	host    string
	hazards cluster.Hazards
	db      cluster.Known[cluster.DB]
	// revision is where the candidate ends with its log; 0 when that is not known.
	revision int64
}

// toRestore are the data that a recovery would put back: the chosen snapshot
// or survivor, when nothing serves.
func (v view) toRestore() []hazardous { return v.restore }

func (v view) findRestore() []hazardous {
	if v.alive {
		return nil
	}
	for _, c := range v.candidates() {
		if !c.Chosen || c.Kind == FromQuorum || c.Kind == FromDisks {
			continue
		}
		if h := v.hazardsOf(c); h.OK {
			return []hazardous{{c.ID, c.Host, h.Value, v.dbOf(c), c.Revision.Value}}
		}
	}
	return nil
}

// hazardsOf finds what was read of a candidate's objects.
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
	return v.named(c.DB).facts.Hazards
}

// hazardTexts are the hazards of any candidate, in words; unknown says why its
// objects could not be read.
func (v view) hazardTexts(c Candidate) (texts []i18n.Text, unknown *i18n.Text) {
	if c.Integrity == Unusable || c.Kind == FromQuorum || c.Kind == FromDisks {
		return nil, nil // nothing is put back from it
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
	one := []hazardous{{c.ID, c.Host, h.Value, v.dbOf(c), c.Revision.Value}}
	for _, r := range hazardRules() {
		for _, s := range r.hazard(v, one) {
			texts = append(texts, r.tell(s))
		}
	}
	return texts, nil
}

// dbOf is the db of a candidate, as far as it was read.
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
	return v.named(c.DB).facts.Disk.Value.DB
}

// hazardNames tells a list of objects.
func hazardNames(of func(cluster.Hazards) cluster.Names) finder {
	return func(_ view, in []hazardous) []sighting {
		var out []sighting
		for _, h := range in {
			if n := of(h.hazards); n.Count > 0 {
				out = append(out, sighting{h.subject, []any{n.Count, some(n.First)}, n.First})
			}
		}
		return out
	}
}

// listed is a list that is complete as Names are.
func listed(list []string) cluster.Names { return cluster.Names{Count: int64(len(list)), First: list} }

// some shows the first few of a list.
func some(list []string) string {
	if len(list) > 5 {
		return strings.Join(list[:5], ", ") + ", …"
	}
	return strings.Join(list, ", ")
}

// each tells the same of every candidate.
func each(in []hazardous, list, evidence []string) []sighting {
	var out []sighting
	for _, h := range in {
		if len(list) > 0 {
			out = append(out, sighting{h.subject, []any{len(list), some(list)}, evidence})
		}
	}
	return out
}
