package cli

import (
	"encoding/json"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/daemon/agent"
	"github.com/salvor-project/salvor/internal/demo"
	"github.com/salvor-project/salvor/internal/repair/canary"
)

// hostCommand returns the hidden command that the coordinator starts on each host.
func (a *app) hostCommand() *cobra.Command {
	return &cobra.Command{
		Use: "host", Hidden: true, DisableFlagParsing: true,
		Short: "Serve a coordinator's requests on standard input and output",
		RunE: func(c *cobra.Command, list []string) error {
			return a.hostSide().Main(c.Context(), append([]string{"host"}, list...))
		},
	}
}

// demoMemberCommand returns the hidden command that runs one etcd member of the demo.
func (a *app) demoMemberCommand() *cobra.Command {
	return &cobra.Command{
		Use: "demo-member", Hidden: true, DisableFlagParsing: true,
		Short: "Run one etcd member of the demo",
		RunE: func(c *cobra.Command, list []string) error {
			return demo.RunMember(c.Context(), list)
		},
	}
}

// canaryPodCommand returns the hidden command that runs in canary pods.
func canaryPodCommand() *cobra.Command {
	return &cobra.Command{
		Use: "canary-pod WAY", Hidden: true, Args: usageArgs(cobra.ExactArgs(1)),
		Short: "Serve HTTP requests in a canary pod",
		RunE: func(c *cobra.Command, list []string) error {
			var way canary.Way
			if err := json.Unmarshal([]byte(list[0]), &way); err != nil {
				return usageError{err}
			}
			return agent.Serve(c.Context(), fmt.Sprint(":", canary.Port), canary.Handler(way))
		},
	}
}
