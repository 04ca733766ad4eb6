// Package health verifies a live cluster without a case, once or repeatedly.
package health

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/verify"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Verify verifies a cluster against its configuration, without a case. It observes twice.
// Members are queried at different times while writes continue, so only a second observation can
// show that a member is behind the first one.
func Verify(ctx context.Context, fleet *rpc.Fleet) casefile.Verdict {
	before := workflow.Observe(ctx, fleet, workflow.DefaultTimeout, observe.HashNone).Diagnosis
	expect := plan.Expect{ClusterID: before.ClusterID.Value, MinRevision: before.HighestRevision.Value}
	for _, m := range fleet.Config.Members {
		expect.Members = append(expect.Members, m.Name)
	}
	facts := fleet.Observe(ctx, time.Now(), workflow.DefaultTimeout, observe.HashNone) // verify asks for its own hashes
	return verify.Verify(ctx, verify.Subject{Fleet: fleet, Plan: plan.Plan{Config: fleet.Config, Expect: expect}, Facts: facts}, time.Now())
}
