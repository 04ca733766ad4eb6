package table

import (
	"cmp"
	"fmt"
	"strings"

	networkingv1 "k8s.io/api/networking/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
)

func networking() map[string]Kind {
	return map[string]Kind{
		"Ingress": kind(func(o *networkingv1.Ingress, now clock) []any {
			ports := "80"
			if len(o.Spec.TLS) > 0 {
				ports = "80, 443"
			}
			var addresses []string
			for _, i := range o.Status.LoadBalancer.Ingress {
				addresses = append(addresses, cmp.Or(i.IP, i.Hostname))
			}
			return []any{
				o.Name, deref(o.Spec.IngressClassName, "<none>"), ingressHosts(o.Spec.Rules), strings.Join(distinct(addresses), ","),
				ports, now.age(o.ObjectMeta),
			}
		}, name(), text("Class", "The name of the IngressClass resource that should be used for additional configuration"),
			text("Hosts", "Hosts that incoming requests are matched against before the ingress rule"),
			text("Address", "Address is a list containing ingress points for the load-balancer"),
			text("Ports", "Ports of TLS configurations that open"), age()),
		"IngressClass": kind(ingressClassCells, name(), text("Controller", "Controller that is responsible for handling this class"),
			text("Parameters", "A reference to a resource with additional parameters"), age()),
		"NetworkPolicy": kind(func(o *networkingv1.NetworkPolicy, now clock) []any {
			return []any{o.Name, metav1.FormatLabelSelector(&o.Spec.PodSelector), now.age(o.ObjectMeta)}
		}, name(), text("Pod-Selector", doc(networkingv1.NetworkPolicySpec{}, "podSelector")), age()),
		"ServiceCIDR": kind(func(o *networkingv1.ServiceCIDR, now clock) []any {
			return []any{o.Name, strings.Join(o.Spec.CIDRs, ","), now.age(o.ObjectMeta)}
		}, name(), text("CIDRs", `CIDRs defines the IP blocks in CIDR notation (e.g. "192.168.0.0/24" or "2001:db8::/64") from which to assign service cluster IPs. Max of two CIDRs is allowed, one of each IP family. This field is immutable.`), age()),
		"IPAddress": kind(func(o *networkingv1.IPAddress, now clock) []any {
			return []any{o.Name, formatParentRef(o.Spec.ParentRef), now.age(o.ObjectMeta)} // the age has no column in 1.36
		}, name(), text("ParentRef", "ParentRef references the resource that an IPAddress is attached to. An IPAddress must reference a parent object.")),
	}
}

// ingressHosts lists up to three hosts, followed by the number of further rules.
func ingressHosts(rules []networkingv1.IngressRule) string {
	var hosts []string
	for i, r := range rules {
		if r.Host == "" {
			continue
		}
		hosts = append(hosts, r.Host)
		if len(hosts) == 3 && i+1 < len(rules) {
			return fmt.Sprintf("%s + %d more...", strings.Join(hosts, ","), len(rules)-3)
		}
	}
	return cmp.Or(strings.Join(hosts, ","), "*")
}

func ingressClassCells(o *networkingv1.IngressClass, now clock) []any {
	parameters := "<none>"
	if p := o.Spec.Parameters; p != nil {
		parameters = p.Kind + "/" + p.Name
		if p.APIGroup != nil {
			parameters = p.Kind + "." + *p.APIGroup + "/" + p.Name
		}
	}
	return []any{
		className(o.Name, o.Annotations[networkingv1.AnnotationIsDefaultIngressClass] == "true"), o.Spec.Controller, parameters, now.age(o.ObjectMeta),
	}
}

func className(name string, isDefault bool) string {
	if isDefault {
		return name + " (default)"
	}
	return name
}

func formatParentRef(p *networkingv1.ParentReference) string {
	if p == nil {
		return "<none>"
	}
	resource := strings.ToLower(schema.GroupResource{Group: p.Group, Resource: p.Resource}.String())
	if p.Namespace != "" {
		resource += "/" + p.Namespace
	}
	return resource + "/" + p.Name
}
