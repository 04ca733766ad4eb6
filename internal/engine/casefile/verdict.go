package casefile

import (
	"encoding/json"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
)

// Verdict is the result of verification after a recovery.
type Verdict struct {
	At time.Time `json:"at"`
	// Passed is true only if some check has passed, none has failed, and only optional ones have an unknown result.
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
	Name string `json:"name"`
	// Result is "passed", "failed", "unknown", or "not-applicable" if there was nothing to check.
	Result CheckResult `json:"result"`
	// Facts names the facts that a passed check rests on.
	Facts []string `json:"facts,omitempty"`
	// Optional is true if an unknown result does not keep the verdict from passing, because no later attempt could tell more.
	Optional bool `json:"optional,omitempty"`
	// Text describes what was found, or why the check could not be made.
	Text i18n.Text `json:"text"`
	// Final is true for a failure that waiting cannot cure. It is not stored.
	Final bool `json:"-"`
	// Subject tells apart the checks of different applications, which share a name. It is not stored.
	Subject string `json:"-"`
}

// CheckResult is the result of a check.
type CheckResult = verdict.Result[verdict.Plain]

// The results of a check that has not passed.
var (
	Failed        = verdict.Fail[verdict.Plain]()
	NotApplicable = verdict.Skip[verdict.Plain]()
	NotKnown      CheckResult
)

// UnmarshalJSON reads a stored check. Those without the field "optional" record an optional unknown as not applicable.
func (c *Check) UnmarshalJSON(b []byte) error {
	type plain Check
	err := json.Unmarshal(b, (*plain)(c))
	if c.Result == NotApplicable && c.Text.Key == "verify.unknown" {
		c.Result, c.Optional = NotKnown, true
	}
	return err
}

// ResultText returns the display name of the check's result.
func (c Check) ResultText() i18n.Text {
	switch c.Result.Outcome() {
	case verdict.Passed:
		return i18n.Textf("passed")
	case verdict.Failed:
		return i18n.New("result.failed", "FAILED")
	case verdict.NotApplicable:
		return i18n.Textf("not applicable")
	}
	return i18n.Textf("unknown")
}

// Judge returns the verdict on some checks. Those that do not apply are no evidence, so they alone do not pass.
func Judge(at time.Time, checks []Check) Verdict {
	var required []CheckResult
	for _, c := range checks {
		if !c.Unchecked() {
			required = append(required, c.Result)
		}
	}
	return Verdict{At: at, Passed: verdict.Combine(required...).Passed(), Checks: checks}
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
func (c Check) Blocks() bool { return !c.Result.Good() && !c.Unchecked() }

// Unchecked reports whether a check applies and could not be made, although it does not block its verdict.
func (c Check) Unchecked() bool { return c.Result == NotKnown && c.Optional }
