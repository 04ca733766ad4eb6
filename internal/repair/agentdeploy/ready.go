package agentdeploy

import (
	"context"
	"path"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// DeploymentReady reports whether the agent's Deployment exists and has a ready pod. Unlike
// WithDeployed, it needs only the permission to list Deployments.
func DeploymentReady(ctx context.Context, n cluster.Node) (exists, ready bool, err error) {
	c, err := client.ForNode(n)
	if err != nil {
		return false, false, err
	}
	defer c.Close()
	all, err := c.List(ctx, path.Dir(deploymentPath))
	for _, d := range all {
		if edit.Text(d, "metadata", "name") == path.Base(deploymentPath) {
			return true, edit.Get(d, "status", "readyReplicas") != nil, nil // the API omits a zero
		}
	}
	return false, false, err
}
