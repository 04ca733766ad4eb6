package fault

import (
	"context"
	"fmt"

	"github.com/salvor-project/salvor/lab/machine"
)

// freeze suspends a process, so that it exists but does not respond.
func freeze() Fault {
	return Fault{
		Name:        "freeze",
		Description: "suspend a process with SIGSTOP, so that it exists but does not respond",
		Options:     []Option{{"process", "etcd", "the process name, or NAME.service for the main process of a unit"}},
		K3sDefaults: map[string]string{"process": k3sServer},
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			name := s.Options["process"]
			if !signal(ctx, m, "STOP", name) {
				return nil, fmt.Errorf("freeze: no process %q on %s", name, m.Name)
			}
			return map[string]string{"process": name}, nil
		},
		Heal: func(ctx context.Context, _ *Env, m machine.Machine, notes map[string]string) error {
			signal(ctx, m, "CONT", notes["process"])
			return nil
		},
	}
}
