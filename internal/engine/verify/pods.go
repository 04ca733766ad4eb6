package verify

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/engine/casefile"
)

// podsCheck demands that the pods that were ready before are ready again. What was
// broken before does not count against the recovery. Without an answer the API
// servers' own check has failed.
func podsCheck(all []judged) casefile.Check {
	if len(all) == 0 || !all[0].Pods.OK {
		why := "no API server was asked"
		if len(all) > 0 {
			why = all[0].node.Host + ": " + all[0].Pods.Why
			if all[0].err != nil {
				why = all[0].node.Host + ": " + all[0].err.Error()
			}
		}
		return unknown("pods", why)
	}
	p := all[0].Pods.Value
	switch {
	case len(p.HeldUp) > 0:
		return failed("pods", "pods-held-up", some(p.HeldUp))
	case len(p.Missing) > 0:
		return failed("pods", "pods-missing", some(p.Missing))
	case len(p.Before) > 0:
		return passed("pods", "pods-before", p.Ready, some(p.Before))
	}
	return passed("pods", "pods", p.Ready)
}

// some names as many as a person reads.
func some(list []string) string {
	const enough = 8
	if len(list) <= enough {
		return strings.Join(list, ", ")
	}
	return fmt.Sprintf("%s, … (+%d)", strings.Join(list[:enough], ", "), len(list)-enough)
}
