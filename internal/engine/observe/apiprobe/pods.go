package apiprobe

import (
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/typed"
)

// Pods compares the readiness of pods before and after a recovery.
type Pods struct {
	// Ready is the number of ready pods.
	Ready int `json:"ready"`
	// HeldUp lists pods that were ready and are now NotReady although their containers are ready.
	// Missing lists the other pods that were ready and no longer are, each with the reason.
	HeldUp  []string `json:"heldUp,omitempty"`
	Missing []string `json:"missing,omitempty"`
	// Unprobed has the pods that would be in Missing, but may only await their kubelet's probes. It is keyed by their IDs.
	Unprobed map[string]string `json:"unprobed,omitempty"`
	// Before lists pods that are not ready and were not ready before either.
	Before []string `json:"before,omitempty"`
}

// checkPods compares the pods on Ready nodes; pods on other nodes are covered by the node check.
// wasReady is the set of pods that are ready in the source. If it is nil, a pod counts as having been
// ready if its Ready condition changed after the recovery began.
func checkPods(ctx context.Context, c *client.Client, wasReady map[string]bool, r Request) (Pods, error) {
	ctx, cancel := context.WithTimeout(ctx, r.AwaitPods+requestsTimeout)
	defer cancel()
	nodes, _, err := c.Nodes(ctx)
	if err != nil {
		return Pods{}, err
	}
	up := map[string]bool{}
	for _, n := range nodes {
		up[n.Name] = n.Ready
	}
	list, err := c.Pods(ctx, "")
	if err != nil {
		return Pods{}, err
	}
	isPending := func(p typed.Pod) bool {
		isProbed := p.AwaitsProbes && slices.Contains(r.ProbedNodes, p.Node)
		return up[p.Node] && !p.Ready && !isProbed && readyBefore(p, wasReady, r.Before)
	}
	if r.AwaitPods > 0 && slices.ContainsFunc(list, isPending) {
		watching, cancel := context.WithTimeout(ctx, r.AwaitPods)
		defer cancel()
		_ = c.AwaitPods(watching, isPending) // however the watch ends, the next check decides
	}
	return comparePods(slices.DeleteFunc(list, func(p typed.Pod) bool { return !up[p.Node] }), wasReady, r.Before), nil
}

func readyBefore(p typed.Pod, wasReady map[string]bool, began time.Time) bool {
	if wasReady == nil {
		return !began.IsZero() && !p.Changed.Before(began)
	}
	return wasReady[p.ID()]
}

func comparePods(list []typed.Pod, wasReady map[string]bool, began time.Time) Pods {
	var out Pods
	for _, p := range list {
		switch {
		case p.Ready:
			out.Ready++
		case !readyBefore(p, wasReady, began):
			out.Before = append(out.Before, p.ID())
		case p.ContainersReady:
			out.HeldUp = append(out.HeldUp, fmt.Sprintf("%s on %s", p.ID(), p.Node))
		case p.AwaitsProbes:
			if out.Unprobed == nil {
				out.Unprobed = map[string]string{}
			}
			out.Unprobed[p.ID()] = describe(p)
		default:
			out.Missing = append(out.Missing, describe(p))
		}
	}
	return out
}

func describe(p typed.Pod) string { return fmt.Sprintf("%s on %s (%s)", p.ID(), p.Node, p.Why) }
