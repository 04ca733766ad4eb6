package agentdeploy

import (
	"cmp"
	"context"
	"encoding/json"
	"reflect"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Deployed describes the agent in a managed cluster. It contains secrets.
type Deployed struct {
	// Deployment has the settings in the agent's Secret.
	Deployment
	// Owned lists the objects that `salvor protect` has applied. Foreign has the paths of other objects
	// that have their names.
	Owned   []Object
	Foreign []string
	// Reused has the paths of existing objects that the agent uses, but that are never changed or deleted.
	Reused []string
	// Intact is true if all objects exist, grant the intended permissions, and run one pod with the settings.
	Intact bool
	// Ready is true if that pod is ready.
	Ready bool

	status fields
}

// WithDeployed reads the agent's objects through a node's API, and passes them to use. Both together
// may take two minutes.
func WithDeployed(ctx context.Context, n cluster.Node, use func(context.Context, *client.Client, Deployed) error) error {
	c, err := client.ForNode(n)
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(ctx, 2*time.Minute)
	defer cancel()
	d, err := readDeployed(ctx, c)
	if err != nil {
		return err
	}
	return use(ctx, c, d)
}

// CheckNames returns an error if applying the agent's objects would overwrite others.
func (d Deployed) CheckNames() error {
	if len(d.Foreign) > 0 {
		return i18n.Errorf("%s exists, and was not created by `salvor protect`: delete or rename it", d.Foreign[0])
	}
	return nil
}

func readDeployed(ctx context.Context, c *client.Client) (d Deployed, err error) {
	live := map[string]fields{}
	d.Intact = true
	for _, want := range (Deployment{}).Objects() {
		o, found, err := c.Object(ctx, want.Path)
		if err != nil {
			return Deployed{}, err
		}
		mayPreexist := want.Path == namespacePath || want.Path == accountPath // such as an account with a cloud role
		if edit.Text(o, "metadata", "labels", managerLabel) == FieldManager {
			d.Owned, live[want.Path] = append(d.Owned, Object{want.Path, o}), o
		} else if found && mayPreexist {
			d.Reused = append(d.Reused, want.Path)
		} else if found {
			d.Foreign = append(d.Foreign, want.Path)
		}
		d.Intact = d.Intact && found && reflect.DeepEqual(o["rules"], want.Body["rules"]) && reflect.DeepEqual(o["subjects"], want.Body["subjects"])
	}
	secret, deployment := live[secretPath], live[deploymentPath]
	d.Image, d.status = edit.Text(secret, "metadata", "annotations", imageAnnotation), edit.Map(deployment, "status")
	data, err := json.Marshal(secret["data"])
	if err = cmp.Or(err, json.Unmarshal(data, &d.Files)); err != nil {
		return Deployed{}, err
	}
	// The pod's other fields are not compared, because admission webhooks change them.
	const one = int64(1)
	d.Intact = d.Intact && edit.Get(deployment, "spec", "replicas") == one && d.configures(edit.Map(deployment, "spec", "template"))
	d.Ready = d.Intact && d.status["observedGeneration"] == edit.Get(deployment, "metadata", "generation") &&
		d.status["replicas"] == one && d.status["updatedReplicas"] == one && d.status["readyReplicas"] == one
	return d, nil
}

// configures reports whether a pod or its template has these settings.
func (d Deployment) configures(pod fields) bool {
	return edit.Text(pod, "metadata", "annotations", digestAnnotation) == d.Digest()
}

// StartFailure returns the reason why the agent's pod cannot start, or nil if none is known.
func (d Deployed) StartFailure(ctx context.Context, c *client.Client) error {
	failure := func(state any) error {
		lines := strings.Split(strings.TrimSpace(edit.Text(state, "message")), "\n") // after a crash, the container's log
		return i18n.Errorf("the agent's pod cannot start: %s: %s", edit.Text(state, "reason"), strings.Join(lines[max(0, len(lines)-3):], " "))
	}
	for _, condition := range edit.List(d.status, "conditions") {
		if edit.Text(condition, "type") == "ReplicaFailure" && edit.Text(condition, "status") == "True" {
			return failure(condition)
		}
	}
	pods, _ := c.List(ctx, namespacePath+"/pods") // without them, no reason is known
	for _, pod := range pods {
		for _, container := range slices.Concat(edit.List(pod, "status", "initContainerStatuses"), edit.List(pod, "status", "containerStatuses")) {
			if state := failedState(container); state != nil && d.configures(pod) {
				return failure(state)
			}
		}
	}
	return nil
}

// failedState returns the state that explains why a container is stuck, or nil if it may still start. A
// kubelet can report a crash loop as a terminated container for minutes, instead of as CrashLoopBackOff.
func failedState(status any) fields {
	crashed := func(state fields) bool { return state != nil && state["reason"] != "Completed" }
	waiting, current, last := edit.Map(status, "state", "waiting"), edit.Map(status, "state", "terminated"), edit.Map(status, "lastState", "terminated")
	switch reason := edit.Text(waiting, "reason"); {
	case crashed(current) && crashed(last):
		return current
	case reason == "CrashLoopBackOff" && crashed(last):
		return last
	case slices.Contains([]string{"ImagePullBackOff", "InvalidImageName", "CreateContainerConfigError", "CrashLoopBackOff"}, reason):
		return waiting
	}
	return nil
}
