package fault

import (
	"context"

	"github.com/salvor-project/salvor/lab/machine"
)

// takeAddress assigns an IP address to machines that do not own it.
func takeAddress() Fault {
	return Fault{
		Name:        "take-address",
		Description: "add an IP address to the machines, as when two hosts both hold a virtual IP (on lo, so it is not announced)",
		Options:     []Option{{"address", machine.Virtual, "the address"}},
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			address := s.Options["address"] + "/32"
			_, err := machine.Exec(ctx, m, "ip", "address", "add", address, "dev", "lo")
			return map[string]string{"address": address}, err
		},
		Heal: func(ctx context.Context, _ *Env, m machine.Machine, notes map[string]string) error {
			_, err := machine.Exec(ctx, m, "ip", "address", "del", notes["address"], "dev", "lo")
			return err
		},
	}
}
