package casefile

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Verdict is the result of verification after a recovery.
type Verdict struct {
	At time.Time `json:"at"`
	// Passed is true only if no check failed or has an unknown result.
	Passed bool    `json:"passed"`
	Checks []Check `json:"checks"`
}

// Check is the result of comparing one expectation with what was observed.
type Check struct {
	// Name is the check's stable, kebab-case name: "one-leader", "members", "cluster-id", "alarms",
	// "revision", "hash-equal", "content", "canary", "old-watch", "next-start", "lasting". With
	// Kubernetes there are also "api-ready", "api-identity", "api-objects", "api-token", "api-watch",
	// "controllers", "nodes", "pods", "pod-links", "endpoints" and "load-balancer". "steps" appears only if some steps did not
	// complete, "source" only if the data was recovered from a damaged db, and "quota" only after
	// a NOSPACE alarm.
	Name   string  `json:"name"`
	Result Outcome `json:"result"`
	// Text describes what was found, or why the check could not be made.
	Text i18n.Text `json:"text"`
	// Final is true for a failure that waiting cannot cure. It is not stored.
	Final bool `json:"-"`
	// Subject tells apart the checks of different applications, which share a name. It is not stored.
	Subject string `json:"-"`
}

// Outcome is the result of a check.
type Outcome string

// The outcomes of a check.
const (
	Passed        Outcome = "passed"
	Failed        Outcome = "failed"
	NotKnown      Outcome = "unknown"
	NotApplicable Outcome = "not-applicable" // there was nothing to check
)

// Text returns the display name of the outcome.
func (o Outcome) Text() i18n.Text {
	switch o {
	case Passed:
		return i18n.Textf("passed")
	case Failed:
		return i18n.New("result.failed", "FAILED")
	case NotKnown:
		return i18n.Textf("unknown")
	case NotApplicable:
		return i18n.Textf("not applicable")
	}
	return i18n.Verbatim(string(o))
}

// DataDiffers reports whether a member was found to have the wrong data.
// Unlike most failures, this one does not go away with time.
func (v Verdict) DataDiffers() bool {
	return slices.ContainsFunc(v.Checks, func(c Check) bool {
		return c.Result == Failed && slices.Contains([]string{"hash-equal", "cluster-id", "content"}, c.Name)
	})
}

// NewerKubelets is the name of the check that lists the kubelets that a downgrade has left newer than the API servers.
const NewerKubelets = "newer-kubelets"

// UntestedNetwork is the name of the check that says that no pod has used a node's new network.
const UntestedNetwork = "untested-network"

// UntestedDNS is the name of the check that says that network policies have kept Salvor from testing DNS.
const UntestedDNS = "untested-dns"

// Blocks reports whether a check keeps its verdict from passing, because it failed or has an unknown result.
func (c Check) Blocks() bool { return c.Result != Passed && c.Result != NotApplicable }

// Unchecked reports whether a check applies and could not be made, although it does not block its verdict.
func (c Check) Unchecked() bool { return c.Result == NotApplicable && c.Text.Key == "verify.unknown" }
