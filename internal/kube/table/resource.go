package table

import (
	"fmt"
	"strings"

	resourcev1 "k8s.io/api/resource/v1"
	resourcev1alpha3 "k8s.io/api/resource/v1alpha3"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

func resource() map[string]Kind {
	taint, spec := resourcev1.DeviceTaint{}, resourcev1.ResourceSliceSpec{}
	return map[string]Kind{
		"DeviceClass": kind(func(o *resourcev1.DeviceClass, now clock) []any {
			return []any{o.Name, now.age(o.ObjectMeta)}
		}, name(), age()),
		"ResourceClaimTemplate": kind(func(o *resourcev1.ResourceClaimTemplate, now clock) []any {
			return []any{o.Name, now.age(o.ObjectMeta)}
		}, name(), age()),
		"ResourceClaim": kind(func(o *resourcev1.ResourceClaim, now clock) []any {
			return []any{o.Name, claimState(o), now.age(o.ObjectMeta)}
		}, name(), text("State", "A summary of the current state (allocated, pending, reserved, etc.)."), age()),
		"ResourceSlice": kind(func(o *resourcev1.ResourceSlice, now clock) []any {
			return []any{o.Name, deref(o.Spec.NodeName, ""), o.Spec.Driver, o.Spec.Pool.Name, now.age(o.ObjectMeta)}
		}, name(), text("Node", doc(spec, "nodeName")), text("Driver", doc(spec, "driver")),
			text("Pool", "Name is used to identify the pool. For node-local devices, this is often the node name, but this is not required.\n\nIt must not be longer than 253 characters and must consist of one or more DNS sub-domains separated by slashes. This field is immutable."), age()),
		"DeviceTaintRule": kind(func(o *resourcev1alpha3.DeviceTaintRule, now clock) []any {
			added, t := "", o.Spec.Taint
			if t.TimeAdded != nil {
				added = now.since(t.TimeAdded.Time)
			}
			return []any{o.Name, t.Key, t.Value, string(t.Effect), added, now.age(o.ObjectMeta)}
		}, name(), text("Key", doc(taint, "key")), text("Value", doc(taint, "value")), text("Effect", doc(taint, "effect")),
			text("TimeAdded", doc(taint, "timeAdded")), age()),
		"ResourcePoolStatusRequest": kind(poolRequestCells, name(), text("Driver", "The driver to query pools for."),
			text("Total", "Total number of devices across all pools."), text("Available", "Number of available devices across all pools."),
			text("Allocated", "Number of allocated devices across all pools."), text("Unavailable", "Number of unavailable devices across all pools."),
			text("Errors", "Number of pools with validation errors."), number("Pools", "Total number of matching pools."),
			text("Status", "Processing status."), text("Completed", "Time since the observation completed.")),
	}
}

func claimState(o *resourcev1.ResourceClaim) string {
	var states []string
	if o.DeletionTimestamp != nil {
		states = append(states, "deleted")
	}
	switch {
	case o.Status.Allocation != nil:
		states = append(states, "allocated")
		if len(o.Status.ReservedFor) > 0 {
			states = append(states, "reserved")
		}
	case o.DeletionTimestamp == nil:
		states = append(states, "pending")
	}
	return strings.Join(states, ",")
}

func poolRequestCells(o *resourcev1alpha3.ResourcePoolStatusRequest, now clock) []any {
	status, completed := "Pending", "<none>"
	answer := deref(o.Status, resourcev1alpha3.ResourcePoolStatusRequestStatus{})
	for _, c := range answer.Conditions {
		finished := c.Type == resourcev1alpha3.ResourcePoolStatusRequestConditionComplete || c.Type == resourcev1alpha3.ResourcePoolStatusRequestConditionFailed
		if !finished || c.Status != metav1.ConditionTrue {
			continue
		}
		status = c.Type
		if status == resourcev1alpha3.ResourcePoolStatusRequestConditionComplete {
			completed = now.since(c.LastTransitionTime.Time)
		}
		break
	}
	devices := []any{"-", "-", "-", "-", "-"}
	if o.Status != nil && status != resourcev1alpha3.ResourcePoolStatusRequestConditionFailed {
		devices = poolSums(answer.Pools)
	}
	pools := deref(answer.PoolCount, 0)
	if status == resourcev1alpha3.ResourcePoolStatusRequestConditionComplete && int(pools) > len(answer.Pools) {
		status = fmt.Sprintf("Complete (%d/%d pools)", len(answer.Pools), pools)
	}
	return append(append([]any{o.Name, o.Spec.Driver}, devices...), int64(pools), status, completed)
}

// poolSums counts the devices of all pools, and the pools that are invalid.
func poolSums(pools []resourcev1alpha3.PoolStatus) []any {
	var sums [5]int32
	for _, p := range pools {
		for i, n := range []*int32{p.TotalDevices, p.AvailableDevices, p.AllocatedDevices, p.UnavailableDevices} {
			sums[i] += deref(n, 0)
		}
		if p.ValidationError != nil {
			sums[4]++
		}
	}
	var out []any
	for _, n := range sums {
		out = append(out, fmt.Sprint(n))
	}
	return out
}
