package table

import (
	"cmp"
	"strings"

	corev1 "k8s.io/api/core/v1"
)

func nodes() Kind {
	status, info := corev1.NodeStatus{}, corev1.NodeSystemInfo{}
	return kind(nodeCells, name(),
		text("Status", "The status of the node"), text("Roles", "The roles of the node"), age(),
		text("Version", doc(info, "kubeletVersion")),
		wide(text("Internal-IP", doc(status, "addresses"))), wide(text("External-IP", doc(status, "addresses"))),
		wide(text("OS-Image", doc(info, "osImage"))), wide(text("Kernel-Version", doc(info, "kernelVersion"))),
		wide(text("Container-Runtime", doc(info, "containerRuntimeVersion"))))
}

func nodeCells(o *corev1.Node, now clock) []any {
	status := "Unknown"
	for _, c := range o.Status.Conditions {
		switch {
		case c.Type == corev1.NodeReady && c.Status == corev1.ConditionTrue:
			status = "Ready"
		case c.Type == corev1.NodeReady:
			status = "NotReady"
		}
	}
	if o.Spec.Unschedulable {
		status += ",SchedulingDisabled"
	}
	info := o.Status.NodeInfo
	kernel := cmp.Or(info.KernelVersion, "<unknown>")
	if info.Architecture != "" {
		kernel += " (" + info.Architecture + ")"
	}
	return []any{
		o.Name, status, nodeRoles(o.Labels), now.age(o.ObjectMeta), info.KubeletVersion,
		nodeAddress(o, corev1.NodeInternalIP), nodeAddress(o, corev1.NodeExternalIP),
		cmp.Or(info.OSImage, "<unknown>"), kernel, cmp.Or(info.ContainerRuntimeVersion, "<unknown>"),
	}
}

func nodeAddress(o *corev1.Node, t corev1.NodeAddressType) string {
	for _, a := range o.Status.Addresses {
		if a.Type == t {
			return a.Address
		}
	}
	return "<none>"
}

// nodeRoles reads the labels "node-role.kubernetes.io/ROLE" and "kubernetes.io/role=ROLE".
func nodeRoles(labels map[string]string) string {
	roles := []string{labels["kubernetes.io/role"]}
	for l := range labels {
		if role, ok := strings.CutPrefix(l, "node-role.kubernetes.io/"); ok {
			roles = append(roles, role)
		}
	}
	return cmp.Or(strings.Join(distinct(roles), ","), "<none>")
}
