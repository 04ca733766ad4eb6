package verify

import (
	"context"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/etcd"
)

// contentAfterCompaction replaces the content check once the revision of the rebuild is gone, as it is
// after an API server has run for some minutes. An earlier result stands, because it covered more keys.
// Without one, the keys that were not written since are compared with the image.
func (v verifier) contentAfterCompaction(ctx context.Context, built int64) casefile.Check {
	for _, c := range slices.Concat(failedIn(v.LastAttempt), v.EarlierVerdict.Checks) {
		conclusive := c.Result.Passed() || c.Result == casefile.Failed
		if c.Name == "content" && conclusive {
			return c
		}
	}
	answers := wait.Parallel(v.live, func(m liveMember) cluster.Known[etcd.Comparison] {
		return cluster.From(v.compareWithImage(ctx, m, built))
	})
	return v.comparisonCheck(answers, built)
}

// comparisonCheck turns each responding member's comparison with its image into the content check.
// A pass reports the member with the fewest matching keys.
func (v verifier) comparisonCheck(answers []cluster.Known[etcd.Comparison], built int64) casefile.Check {
	var least etcd.Comparison
	var evidence verdict.Evidence
	for i, a := range answers {
		evidence = append(evidence, verdict.Observed(v.live[i].Name+": comparison with the image", a)...)
		compared, known := a.Get()
		switch name := v.live[i].Name; {
		case !known:
			return unknown("content", i18n.Textf("revision %d was compacted, and %s could not be compared with its image: %s", built, name, a.Explain()))
		case compared.Different > 0:
			return failed("content", "verify.content-altered",
				"The content of %s differs from the source in %d {key|keys}.", name, compared.Different)
		case compared.Equal == 0 && max(compared.Absent, compared.Rewritten) > 0:
			return unknown("content", i18n.Textf("revision %d was compacted, and %s has no key left to compare", built, name))
		case i == 0, compared.Equal < least.Equal:
			least = compared
		}
	}
	return passed("content", evidence, "verify.content-unchanged",
		"Unchanged data matches the source: %d {key|keys}. etcd has compacted its history, so the rest could not be compared (%d written since, %d no longer present).",
		least.Equal, least.Rewritten, least.Absent)
}

func (v verifier) compareWithImage(ctx context.Context, m liveMember, built int64) (etcd.Comparison, error) {
	h, err := v.Fleet.Host(m.Host)
	if err != nil {
		return etcd.Comparison{}, err
	}
	for _, s := range v.Plan.Steps {
		if build, ok := s.Action.(action.BuildMember); ok && build.Member == m.Name {
			return h.CompareImage(ctx, v.Plan.Config, m.Name, build.Image, built)
		}
	}
	return etcd.Comparison{}, i18n.Errorf("the plan did not build this member")
}

func failedIn(v casefile.Verdict) []casefile.Check {
	return slices.DeleteFunc(slices.Clone(v.Checks), func(c casefile.Check) bool { return c.Result != casefile.Failed })
}
