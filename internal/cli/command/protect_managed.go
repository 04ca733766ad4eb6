package command

import (
	"cmp"
	"context"
	"regexp"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/workflow/protect"
	"github.com/salvor-project/salvor/internal/workflow/survey"
)

var errNotManaged = exit.Usagef("--agent and --image are for a managed cluster: pass --kubeconfig or --context")

func (o *protectOptions) addManagedFlags(c *cobra.Command) {
	o.managed.AddFlags(c)
	c.Flags().StringVar(&o.agent, "agent", "", "how a managed cluster's agent runs: deployment, systemd or manual (default: as before, or systemd if possible)")
	c.Flags().StringVar(&o.image, "image", "", "run a managed cluster's agent as a Deployment with this container `IMAGE` of Salvor")
}

// validateManaged checks the flags for a managed cluster, and sets the --agent that --image implies.
func (o *protectOptions) validateManaged(c *cobra.Command) error {
	if c.Flags().Changed("image") {
		if o.agent = cmp.Or(o.agent, cluster.AgentDeployment); o.agent != cluster.AgentDeployment {
			return exit.Usagef("--image cannot be combined with --agent %s", o.agent)
		}
		if !regexp.MustCompile(`^\w[\w.:/@-]*$`).MatchString(o.image) {
			return exit.Usagef("invalid --image %q: expected REGISTRY/NAME:TAG", o.image)
		}
	}
	if err := (cluster.Managed{Agent: o.agent}).CheckAgent(); err != nil {
		return exit.UsageError(err)
	}
	return o.managed.Validate(c)
}

// loadManaged returns the configuration of the cluster that the flags select. If the file at path
// exists, saved is its content, of which only the way to reach the API changes.
func (o *protectOptions) loadManaged(ctx context.Context, saved cluster.Config, exists bool, path string) (cluster.Config, error) {
	found, err := survey.Managed(ctx, o.managed.Kubeconfig, o.managed.Context, discover.Options{Name: o.hosts.Name})
	if err != nil || !exists {
		return found, err
	}
	if !protect.SameCluster(saved, found) {
		return saved, i18n.WithHint(i18n.Errorf("%s describes a different cluster than context %s", path, found.Managed.Context), "name a new file for this cluster with --config")
	}
	m := *saved.Managed
	m.Server, m.Kubeconfig, m.Context = found.Managed.Server, found.Managed.Kubeconfig, found.Managed.Context
	return config.Managed(saved, m), nil
}
