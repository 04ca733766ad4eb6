// Package jobs runs salvor commands for the web console. A job is an ordinary command in a process
// and session of its own, whose standard input is a socket to the console instead of a terminal.
//
// The console only relays the plan and the answer. The job checks the answer and enforces the time
// limits. Once it has accepted an answer, it stops reading the socket, so nothing that happens to the
// console can stop the run.
package jobs

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// jobVariable is set in the environment of a job.
const jobVariable = "SALVOR_CONSOLE_JOB"

// A job that waits for approval holds the hosts' locks. It declines its plan after IdleLimit without
// a visit from a session that could approve it, and in any case after WaitLimit.
const (
	IdleLimit = 2 * time.Minute
	WaitLimit = 15 * time.Minute
)

// Proposal is a plan that waits for approval.
type Proposal struct {
	Plan plan.Plan
	// Questions are the prompts of the terminal. Each needs a typed word.
	Questions []i18n.Text
	// Expires is when WaitLimit ends.
	Expires time.Time
}

// Answer approves the plan with the given ID. It has a word for each question.
type Answer struct {
	Plan  string
	Words []string
}

// request is a line of JSON from the console. Without an answer, it reports a visit.
type request struct{ Answer *Answer }

// event is a line of JSON from a job. One of its fields is set.
type event struct {
	Proposal *Proposal
	Approved bool
	// Rejected is why an answer was not accepted.
	Rejected i18n.Text
	Exit     *exitStatus
}

// exitStatus is how a command ended. It can succeed with a message, such as "the cluster is healthy".
type exitStatus struct {
	Failed        bool
	Message, Hint i18n.Text
}
