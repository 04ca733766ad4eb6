package fault

import (
	"context"
	"fmt"
	"strconv"

	"github.com/salvor-project/salvor/lab/layout"
	"github.com/salvor-project/salvor/lab/machine"
)

// misleadBalancer misconfigures the load balancer.
func misleadBalancer() Fault {
	return Fault{
		Name:        "mislead-balancer",
		Description: "restart the load balancer without health checks, and optionally with the wrong backend port",
		Options:     []Option{{"port", "6443", "6443 (the API servers), 10250 (the kubelets) or any other port"}},
		Shared:      true,
		Inject: func(ctx context.Context, s *Env, _ machine.Machine) (map[string]string, error) {
			port, err := strconv.Atoi(s.Options["port"])
			if err != nil {
				return nil, fmt.Errorf("mislead-balancer: port=%s is not a number", s.Options["port"])
			}
			return nil, layout.MisleadBalancer(ctx, s.Lab, port)
		},
		Heal: func(ctx context.Context, s *Env, _ machine.Machine, _ map[string]string) error {
			if err := layout.StopBalancer(); err != nil {
				return err
			}
			return layout.StartBalancer(ctx, s.Lab)
		},
	}
}
