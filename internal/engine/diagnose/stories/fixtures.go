package stories

import (
	"slices"

	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
)

// Fixture reproduces one finding: Break applies the failure to a healthy world.
type Fixture struct {
	Code  rules.Code
	Break func(w *World)
	// Uncaptured says what it would take to capture this failure from a real system, if that has
	// not been done.
	Uncaptured string
}

// Common reasons why a failure has not been captured from a real system.
const (
	needsLab      = "needs a dedicated host in the lab"
	needsClock    = "needs a host whose clock can be changed; containers share the host's clock"
	needsBalancer = "needs a load balancer in front of several API servers in the lab"
	needsRuntime  = "needs a kubelet and a container runtime in the lab"
)

func (f Fixture) uncaptured(why string) Fixture {
	f.Uncaptured = why
	return f
}

const unknownAddress = "10.9.9.9"

// Fixtures returns at least one fixture for each finding code.
func Fixtures() []Fixture {
	return slices.Concat(hostFixtures(), certificateFixtures(), identityFixtures(), nodeFixtures(), dataFixtures(), memberFixtures(), serviceFixtures(),
		apiFixtures(), objectFixtures(), balancerFixtures(), backupFixtures(), hazardFixtures(), managedFixtures(), serverFixtures(), processFixtures(), linkFixtures(), upgradeFixtures())
}
