package verify

import (
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// podsCheck checks that the pods that were ready before the recovery are ready again. Pods that were
// already broken do not count. If there is no result, the API server checks have failed too.
//
// A static pod that has passed its probes counts as ready before its kubelet says so.
func podsCheck(all []apiResult) casefile.Check {
	if len(all) == 0 {
		return unknown("pods", noAPIServerQueried)
	}
	p, known := all[0].Pods.Get()
	switch {
	case all[0].err != nil:
		return unknown("pods", about(all[0].node.Host, all[0].err))
	case !known:
		return unknown("pods", about(all[0].node.Host, all[0].Pods.Explain()))
	}
	for _, id := range slices.Sorted(maps.Keys(p.Unprobed)) {
		if slices.ContainsFunc(all, func(r apiResult) bool { return slices.Contains(r.Probed, id) }) {
			p.Ready++
		} else {
			p.Missing = append(p.Missing, p.Unprobed[id])
		}
	}
	switch {
	case len(p.HeldUp) > 0:
		return failed("pods", "verify.pods-held-up",
			"Pods are NotReady although their containers are ready, so Services do not use them: %s. Run `systemctl restart kubelet` on these nodes; pods keep running.",
			shortList(p.HeldUp))
	case len(p.Missing) > 0:
		return failed("pods", "verify.pods-missing",
			"Pods that were ready before are not ready: %s. Run `kubectl describe pod` to see why.", shortList(p.Missing))
	case len(p.Before) > 0:
		return passed("pods", ofServers("pods", all[0]), "verify.pods-before",
			"All pods that were ready before are ready again: %d. These were already not ready before the recovery: %s.",
			p.Ready, shortList(p.Before))
	}
	return passed("pods", ofServers("pods", all[0]), "verify.pods", "All pods that were ready before are ready again: %d.", p.Ready)
}

// shortList joins items, truncating a long list.
func shortList(list []string) string { return shortTexts(i18n.RecordedAll(list, nil)).String() }

// shortTexts is shortList for messages.
func shortTexts(list []i18n.Text) i18n.Text {
	const enough = 8
	if len(list) <= enough {
		return i18n.Join(list, ", ")
	}
	return i18n.Textf("%s, … (+%d)", i18n.Join(list[:enough], ", "), len(list)-enough)
}
