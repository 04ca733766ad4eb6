package fault

import (
	"context"
	"fmt"

	"github.com/salvor-project/salvor/lab/layout"
	"github.com/salvor-project/salvor/lab/machine"
)

// cutVIP makes the load balancer unreachable.
func cutVIP() Fault {
	return Fault{
		Name:        "cut-vip",
		Description: "make the API's virtual IP unreachable",
		Options:     []Option{{"how", "kill", "kill (kill HAProxy, so connections are refused) or link (take its link down, so packets are lost)"}},
		Shared:      true,
		Inject: func(ctx context.Context, s *Env, lb machine.Machine) (map[string]string, error) {
			switch s.Options["how"] {
			case "kill":
				return nil, layout.StopBalancer()
			case "link":
				return nil, machine.Link(ctx, lb, false)
			}
			return nil, fmt.Errorf("cut-vip: invalid option how=%s: use kill or link", s.Options["how"])
		},
		Heal: func(ctx context.Context, s *Env, lb machine.Machine, _ map[string]string) error {
			if err := machine.Link(ctx, lb, true); err != nil {
				return err
			}
			return layout.StartBalancer(ctx, s.Lab)
		},
	}
}
