package fault

import (
	"context"
	"time"

	"github.com/salvor-project/salvor/lab/machine"
)

// powerCut kills everything in a machine at once, and discards its unsynced writes.
func powerCut() Fault {
	return Fault{
		Name:        "power-cut",
		Description: "cut the power: kill every process at once, and lose the writes that were not synced",
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			return nil, s.Site.Cut(ctx, m)
		},
		Heal: func(ctx context.Context, s *Env, m machine.Machine, _ map[string]string) error {
			if err := s.Site.Boot(ctx, m); err != nil {
				return err
			}
			return machine.Ready(ctx, m, time.Minute)
		},
	}
}
