package layout

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/test/wait"
)

// WaitReady waits until the API servers, nodes, controllers and system pods all
// work. It fails when the cluster has stopped making progress towards that.
func (c *Cluster) WaitReady(ctx context.Context) error {
	done := c.Tell.Step("wait until the cluster is ready")
	if err := (wait.Poller{Interval: time.Second}).Poll(ctx, func() error { return c.ready(ctx) }); err != nil {
		return fmt.Errorf("wait until the cluster is ready: %w", err)
	}
	done()
	return nil
}

// object holds the fields of Nodes, Leases and Pods that readiness depends on.
type object struct {
	Kind     string
	Metadata struct{ Name string }
	Spec     struct {
		Taints []struct{ Key string }
	}
	Status struct {
		Conditions        []condition
		ContainerStatuses []struct {
			State struct {
				Running struct{ StartedAt time.Time }
			}
		}
	}
}

type condition struct{ Type, Status string }

// ready returns an error that names what does not work yet.
func (c *Cluster) ready(ctx context.Context) error {
	backends, err := Backends()
	if err != nil {
		return err
	}
	for _, m := range c.Lab.ControlPlanes() {
		if backends[m.Name] != "UP" {
			return fmt.Errorf("the API server of %s is not ready", m.Name)
		}
	}
	out, err := c.Kubectl(ctx, "-n", "kube-system", "get", "nodes,leases,pods", "-o", "json")
	if err != nil {
		return err
	}
	var list struct{ Items []object }
	if err := json.Unmarshal(out, &list); err != nil {
		return fmt.Errorf("parse kubectl's output: %w", err)
	}
	working := map[string]bool{}
	var pending []string
	for _, o := range list.Items {
		name := o.Kind + "/" + o.Metadata.Name
		if working[name] = o.works(c.Lab.Made); !working[name] {
			pending = append(pending, name)
		}
	}
	for _, name := range c.requiredObjects() {
		if _, exists := working[name]; !exists {
			pending = append(pending, name)
		}
	}
	if len(pending) > 0 {
		return fmt.Errorf("not ready: %v", pending)
	}
	return nil
}

// requiredObjects returns the objects whose absence means that the cluster is still starting.
func (c *Cluster) requiredObjects() []string {
	names := []string{"Lease/kube-controller-manager", "Lease/kube-scheduler"}
	for _, m := range c.Lab.Machines {
		names = append(names, "Node/"+m.Name)
	}
	for _, m := range c.Lab.ControlPlanes() {
		names = append(names, "Pod/kube-apiserver-"+m.Name, "Pod/kube-controller-manager-"+m.Name, "Pod/kube-scheduler-"+m.Name)
	}
	return names
}

// works reports whether an object is ready. In a restored cluster, pods are still
// marked Ready from before the disks were saved, so a pod counts only when its
// containers have started since the boot.
func (o object) works(boot time.Time) bool {
	if o.Kind == "Lease" {
		return true
	}
	for _, container := range o.Status.ContainerStatuses {
		if container.State.Running.StartedAt.Before(boot.Truncate(time.Second)) {
			return false
		}
	}
	for _, taint := range o.Spec.Taints {
		if taint.Key == "node.kubernetes.io/not-ready" {
			return false
		}
	}
	return slices.Contains(o.Status.Conditions, condition{"Ready", "True"})
}
