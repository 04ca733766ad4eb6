package verify

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// seedContent reports the comparison that preceded the first API server. The hash check extends it to the
// members that have joined.
func (v verifier) seedContent() casefile.Check {
	var h struct{ Keys, Revision, Hash int64 }
	switch err := v.decodeResult(v.Plan.Expect.ContentFrom, &h); {
	case err != nil:
		return unknown("content", err)
	case h.Revision == 0:
		return unchecked("content", i18n.Textf("etcd had compacted the data before it could be compared with the source"))
	}
	return passed("content", v.ofStep(v.Plan.Expect.ContentFrom), "verify.content-hash",
		"All keys matched the source when etcd started: %d {key|keys} at revision %d, hash %d.", h.Keys, h.Revision, h.Hash)
}

// lateWorkers returns the unlisted workers whose kubelets the run has restarted, and a notice about the others.
func (v verifier) lateWorkers() (reached []string, missed []casefile.Check) {
	for _, s := range v.Plan.Steps {
		var result struct{ Reached []string }
		a, ok := s.Action.(action.RestartWorkers)
		if !ok || v.decodeResult(s.ID, &result) != nil {
			continue
		}
		if left := slices.DeleteFunc(slices.Clone(a.Workers), func(n string) bool { return slices.Contains(result.Reached, n) }); len(left) > 0 {
			missed = []casefile.Check{unchecked("nodes", i18n.Textf("these workers were not reached, so their kubelets were not restarted: %s", strings.Join(left, ", ")))}
		}
		return result.Reached, missed
	}
	return nil, nil
}
