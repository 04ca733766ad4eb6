package fault

import (
	"context"
	"fmt"

	"github.com/salvor-project/salvor/lab/machine"
)

// partition separates the named machines from all others.
func partition() Fault {
	return Fault{
		Name:        "partition",
		Description: "drop all packets between the named machines and the others, load balancer included; the operator still reaches both",
		Options: []Option{
			{"direction", "both", "both, in (drop packets to the named machines) or out (drop packets from them)"},
			{"lb", "yes", "yes, or no to keep the load balancer reachable"},
		},
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			direction := s.Options["direction"]
			if direction != "both" && direction != "in" && direction != "out" {
				return nil, fmt.Errorf("partition: invalid direction %q: use both, in or out", direction)
			}
			for _, other := range s.others(s.Options["lb"] != "no") {
				if direction != "in" {
					if err := machine.Block(ctx, m, other); err != nil {
						return nil, err
					}
				}
				if direction != "out" {
					if err := machine.Block(ctx, other, m); err != nil {
						return nil, err
					}
				}
			}
			return nil, nil
		},
		Heal: func(ctx context.Context, s *Env, m machine.Machine, _ map[string]string) error {
			for _, other := range append([]machine.Machine{machine.Balancer()}, s.Lab.Machines...) {
				machine.Unblock(ctx, m, other)
				machine.Unblock(ctx, other, m)
			}
			return nil
		},
	}
}

// others returns the machines on the other side of the partition.
func (s *Env) others(balancer bool) []machine.Machine {
	var all []machine.Machine
	if balancer {
		all = append(all, machine.Balancer())
	}
	for _, m := range s.Lab.Machines {
		if !s.isNamed(m) {
			all = append(all, m)
		}
	}
	return all
}
