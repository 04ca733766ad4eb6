package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// hazardFinder finds hazards in data that may be restored.
type hazardFinder func(view.Cluster, restoreData) []occurrence

// hazardRules returns the rules about data that may be restored. They are always listed with each
// candidate, but become findings only for the data that a recovery would restore.
func hazardRules() []rule {
	return slices.Concat(hazardIdentityRules(), hazardAccessRules(), hazardAdmissionRules(), hazardQuotaRules(), hazardNodeRules(), hazardControllerRules(), hazardCacheRules(), hazardObjectRules())
}

// restoreData is a candidate's data, as the hazard rules see it.
type restoreData struct {
	subject string
	hazards cluster.Hazards
	db      cluster.Known[cluster.DB]
	// revision is the revision that the candidate is known to reach, or 0.
	revision int64
}

// dataToRestore returns the data that a recovery would restore: the chosen candidate, if no quorum is
// serving and the members cannot simply be started. It returns nil if that data was not inspected.
func dataToRestore(v view.Cluster) *restoreData {
	if v.QuorumServing || v.Facts.Config.Managed != nil {
		return nil
	}
	c, chosen := selection.Recommended(v)
	if db, h := selection.ContentsOf(v, c); chosen && c.Kind != selection.FromDisks && h.OK {
		return &restoreData{c.Name(), h.Value, db, c.Reached()}
	}
	return nil
}

// HazardTexts describes a candidate's hazards. unknown explains why its objects were not inspected.
func HazardTexts(v view.Cluster, c selection.Candidate) (texts []i18n.Text, unknown *i18n.Text) {
	if c.Integrity == selection.Unusable || c.Kind == selection.FromQuorum || c.Kind == selection.FromDisks {
		return nil, nil // nothing is restored from it
	}
	db, h := selection.ContentsOf(v, c)
	if !h.OK {
		why := i18n.New("candidate.hazards-unread", "its objects could not be checked for risks: %s", h.Explain())
		switch {
		case c.Kind == selection.FromVault:
			why = i18n.New("candidate.hazards-fetch", "its objects are checked for risks when it is fetched")
		case h.Why == "":
			why = i18n.New("candidate.hazards-unasked", "its objects were not checked for risks")
		}
		return nil, &why
	}
	for _, r := range hazardRules() {
		if !fitsLayout(v, r) {
			continue
		}
		for _, s := range r.hazard(v, restoreData{c.Name(), h.Value, db, c.Revision.Value}) {
			texts = append(texts, r.describe(s))
		}
	}
	return texts, nil
}

// HazardCodes decodes the codes of a candidate's hazards, which are stored only as messages.
func HazardCodes(c selection.Candidate) (codes []Code) {
	for _, h := range c.Hazards {
		codes = append(codes, Code(strings.TrimPrefix(h.Key, "finding.")))
	}
	return codes
}

// hazardNames returns a finder that reports the objects that selectNames picks from the hazards.
func hazardNames(selectNames func(cluster.Hazards) cluster.Names) hazardFinder {
	return func(_ view.Cluster, data restoreData) []occurrence {
		if n := selectNames(data.hazards); n.Count > 0 {
			return data.report([]any{n.Count, view.FirstFew(n.First)}, verbatim(n.First)...)
		}
		return nil
	}
}

// report returns an occurrence that is about the data.
func (data restoreData) report(args []any, evidence ...i18n.Text) []occurrence {
	return []occurrence{occurrenceOf(data.subject, args, evidence...)}
}

// toNames converts a complete list to cluster.Names.
func toNames(list []string) cluster.Names { return cluster.Names{Count: int64(len(list)), First: list} }
