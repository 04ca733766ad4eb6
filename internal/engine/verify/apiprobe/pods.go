package apiprobe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/client"
)

// Pods compares the readiness of pods before and after a recovery.
type Pods struct {
	// Ready is the number of ready pods.
	Ready int `json:"ready"`
	// HeldUp lists pods that were ready and are now NotReady although their containers are ready.
	// Missing lists the other pods that were ready and no longer are, each with the reason.
	HeldUp  []string `json:"heldUp,omitempty"`
	Missing []string `json:"missing,omitempty"`
	// Before lists pods that are not ready and were not ready before either.
	Before []string `json:"before,omitempty"`
}

// checkPods compares the pods on Ready nodes; pods on other nodes are covered by the node check.
// wasReady is the set of pods that are ready in the source. If it is nil, a pod counts as having been
// ready if its Ready condition changed after the recovery began.
func checkPods(ctx context.Context, c *client.Client, was map[string]bool, began time.Time) (Pods, error) {
	nodes, _, err := c.Nodes(ctx)
	if err != nil {
		return Pods{}, err
	}
	list, err := c.Pods(ctx, "")
	if err != nil {
		return Pods{}, err
	}
	up := map[string]bool{}
	for _, n := range nodes {
		up[n.Name] = n.Ready
	}
	return comparePods(slices.DeleteFunc(list, func(p kube.Pod) bool { return !up[p.Node] }), was, began), nil
}

func comparePods(list []kube.Pod, was map[string]bool, began time.Time) Pods {
	var j Pods
	for _, p := range list {
		before := was[p.ID()]
		if was == nil {
			before = !began.IsZero() && !p.Changed.Before(began)
		}
		switch {
		case p.Ready:
			j.Ready++
		case !before:
			j.Before = append(j.Before, p.ID())
		case p.ContainersReady:
			j.HeldUp = append(j.HeldUp, fmt.Sprintf("%s on %s", p.ID(), p.Node))
		default:
			j.Missing = append(j.Missing, fmt.Sprintf("%s on %s (%s)", p.ID(), p.Node, p.Why))
		}
	}
	return j
}
