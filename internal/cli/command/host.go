package command

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/repair/canary"
)

// Host returns the hidden command that the coordinator starts on each host.
func Host(sess *session.Session) *cobra.Command {
	return &cobra.Command{
		Use: "host", Hidden: true, DisableFlagParsing: true,
		Short: "Serve a coordinator's requests on standard input and output",
		RunE: func(c *cobra.Command, args []string) error {
			return sess.HostServer().Main(c.Context(), append([]string{"host"}, args...))
		},
	}
}

// CanaryPod returns the hidden command that runs in canary pods.
func CanaryPod() *cobra.Command {
	return &cobra.Command{
		Use: "canary-pod WAY", Hidden: true, Args: cobra.ExactArgs(1),
		Short: "Serve HTTP requests in a canary pod",
		RunE: func(c *cobra.Command, args []string) error {
			var way canary.Way
			if err := json.Unmarshal([]byte(args[0]), &way); err != nil {
				return exit.UsageError(err)
			}
			return agent.Serve(c.Context(), fmt.Sprint(":", canary.Port), canary.Handler(way))
		},
	}
}
