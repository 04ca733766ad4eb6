package table

import (
	"cmp"
	"fmt"

	discoveryv1 "k8s.io/api/discovery/v1"
)

func discovery() map[string]Kind {
	slice := discoveryv1.EndpointSlice{}
	return map[string]Kind{
		"EndpointSlice": kind(func(o *discoveryv1.EndpointSlice, now clock) []any {
			var ports, addresses []string
			for _, p := range o.Ports {
				port := deref(p.Name, "*")
				if p.Port != nil {
					port = fmt.Sprint(*p.Port)
				}
				ports = append(ports, port)
			}
			for _, e := range o.Endpoints {
				addresses = append(addresses, e.Addresses...)
			}
			return []any{
				o.Name, string(o.AddressType), cmp.Or(joinFirst(3, ports, ","), "<unset>"), cmp.Or(joinFirst(3, addresses, ","), "<unset>"), now.age(o.ObjectMeta),
			}
		}, name(), text("AddressType", doc(slice, "addressType")), text("Ports", doc(slice, "ports")), text("Endpoints", doc(slice, "endpoints")), age()),
	}
}
