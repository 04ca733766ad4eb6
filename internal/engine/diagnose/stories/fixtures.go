package stories

import (
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// Fixture shows one class of failure: Break does it to a healthy world.
type Fixture struct {
	Code  diagnose.Code
	Break func(w *World)
	// Uncaptured says, where no fixture was captured from a real fault of this class,
	// what that would take.
	Uncaptured string
}

// What it would take to capture some classes from a real fault.
const (
	needsLab      = "needs a machine of its own: the lab's"
	needsClock    = "needs a machine whose clock can be set wrong: containers have none of their own"
	needsBalancer = "needs a load balancer before several API servers: the lab's"
	needsRuntime  = "needs a kubelet and a container runtime: the lab's"
)

func (f Fixture) uncaptured(why string) Fixture {
	f.Uncaptured = why
	return f
}

const gone = "10.9.9.9"

// Fixtures give one world for each class, or more.
func Fixtures() []Fixture {
	var all []Fixture
	for _, part := range [][]Fixture{machineFixtures(), certificateFixtures(), identityFixtures(), nodeFixtures(), dataFixtures(), memberFixtures(), serviceFixtures(),
		apiFixtures(), objectFixtures(), balancerFixtures(), backupFixtures(), hazardFixtures()} {
		all = append(all, part...)
	}
	return all
}
