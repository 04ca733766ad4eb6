package table

import (
	"cmp"
	"fmt"
	"net"
	"slices"
	"strconv"
	"strings"

	corev1 "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/labels"
)

func services() Kind {
	spec := corev1.ServiceSpec{}
	return kind(func(o *corev1.Service, now clock) []any {
		ip := o.Spec.ClusterIP // objects from before Kubernetes 1.20 have only this field
		if len(o.Spec.ClusterIPs) > 0 {
			ip = o.Spec.ClusterIPs[0]
		}
		return []any{
			o.Name, string(o.Spec.Type), cmp.Or(ip, "<none>"), externalIPs(o), servicePorts(o.Spec.Ports), now.age(o.ObjectMeta),
			labels.FormatLabels(o.Spec.Selector),
		}
	}, name(), text("Type", doc(spec, "type")), text("Cluster-IP", doc(spec, "clusterIP")), text("External-IP", doc(spec, "externalIPs")),
		text("Port(s)", doc(spec, "ports")), age(), wide(text("Selector", doc(spec, "selector"))))
}

func externalIPs(o *corev1.Service) string {
	switch o.Spec.Type {
	case corev1.ServiceTypeClusterIP, corev1.ServiceTypeNodePort:
		return cmp.Or(strings.Join(o.Spec.ExternalIPs, ","), "<none>")
	case corev1.ServiceTypeLoadBalancer:
		var entries []string
		for _, i := range o.Status.LoadBalancer.Ingress {
			entries = append(entries, cmp.Or(i.IP, i.Hostname))
		}
		return cmp.Or(strings.Join(append(distinct(entries), o.Spec.ExternalIPs...), ","), "<pending>")
	case corev1.ServiceTypeExternalName:
		return o.Spec.ExternalName
	}
	return "<unknown>"
}

// distinct sorts s and removes empty strings and duplicates.
func distinct(s []string) []string {
	slices.Sort(s)
	return slices.DeleteFunc(slices.Compact(s), func(t string) bool { return t == "" })
}

func servicePorts(ports []corev1.ServicePort) string {
	var out []string
	for _, p := range ports {
		open := strconv.Itoa(int(p.Port))
		if p.NodePort > 0 {
			open += ":" + strconv.Itoa(int(p.NodePort))
		}
		out = append(out, fmt.Sprintf("%s/%s", open, p.Protocol))
	}
	return cmp.Or(strings.Join(out, ","), "<none>")
}

// endpointsObject is deprecated for writers, but every cluster still has such objects.
type endpointsObject = corev1.Endpoints

func endpoints() Kind {
	return kind(func(o *endpointsObject, now clock) []any {
		return []any{o.Name, endpointAddresses(o), now.age(o.ObjectMeta)}
	}, name(), text("Endpoints", doc(endpointsObject{}, "subsets")), age())
}

func endpointAddresses(o *endpointsObject) string {
	if len(o.Subsets) == 0 {
		return "<none>"
	}
	var all []string
	for _, s := range o.Subsets {
		if len(s.Ports) == 0 { // headless services need none
			for _, a := range s.Addresses {
				all = append(all, a.IP)
			}
		}
		for _, p := range s.Ports {
			for _, a := range s.Addresses {
				all = append(all, net.JoinHostPort(a.IP, strconv.Itoa(int(p.Port))))
			}
		}
	}
	return joinFirst(3, all, ",")
}
