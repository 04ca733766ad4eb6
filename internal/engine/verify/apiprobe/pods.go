package apiprobe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
)

// Pods are pods as they were before and as they are.
type Pods struct {
	// Ready is how many are.
	Ready int `json:"ready"`
	// HeldUp were ready and count as unready although their containers are ready;
	// Missing were ready and are not, each with the reason.
	HeldUp  []string `json:"heldUp,omitempty"`
	Missing []string `json:"missing,omitempty"`
	// Before are not ready and were not before either.
	Before []string `json:"before,omitempty"`
}

// lookPods judges all pods on nodes that are Ready: what runs elsewhere is the
// matter of its node. was are those that the source shows as ready; without a
// source, nil, a pod was ready until its condition changed.
func lookPods(ctx context.Context, c *kube.Client, was map[string]bool, began time.Time) (Pods, error) {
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
	return judgePods(slices.DeleteFunc(list, func(p kube.Pod) bool { return !up[p.Node] }), was, began), nil
}

func judgePods(list []kube.Pod, was map[string]bool, began time.Time) Pods {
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
		case p.Well:
			j.HeldUp = append(j.HeldUp, fmt.Sprintf("%s on %s", p.ID(), p.Node))
		default:
			j.Missing = append(j.Missing, fmt.Sprintf("%s on %s (%s)", p.ID(), p.Node, p.Why))
		}
	}
	return j
}
