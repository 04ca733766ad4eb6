package casefile

import (
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Verdict is what verification found after a recovery.
type Verdict struct {
	At time.Time `json:"at"`
	// Passed is true only when no check failed and none stayed unknown.
	Passed bool    `json:"passed"`
	Checks []Check `json:"checks"`
}

// Check is one expectation held against what was observed.
type Check struct {
	// Name is stable and kebab-case: "one-leader", "members", "cluster-id", "alarms",
	// "revision", "hash-equal", "content", "canary", "old-watch", "next-start", "lasting";
	// with a control plane "api-ready", "api-identity", "api-objects", "api-token",
	// "api-watch", "nodes", "pods", "endpoints", "load-balancer"; "steps" stands only
	// where the run went on without some, "source" where the data was collected from a
	// broken db.
	Name   string  `json:"name"`
	Result Outcome `json:"result"`
	// Text says what was found, or why it could not be.
	Text i18n.Text `json:"text"`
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

// DataDiffers reports whether a member was found to hold other data than it should.
// Unlike most failures, this one does not go away with time.
func (v Verdict) DataDiffers() bool {
	return slices.ContainsFunc(v.Checks, func(c Check) bool {
		return c.Result == Failed && slices.Contains([]string{"hash-equal", "cluster-id", "content"}, c.Name)
	})
}
