package survey

import (
	"cmp"
	"context"
	"net"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/workflow/login"
)

const lookupTimeout = 2 * time.Second

// avoidVirtualIPs reaches each host that was named by a movable address at its own address instead. If that
// fails, a virtual IP is an error. An endpoint that may be one host's fixed address gives only a warning.
func (s surveyor) avoidVirtualIPs(ctx context.Context, all []discover.Surveyed) (kept []discover.Surveyed, warnings []i18n.Text, _ error) {
	for i, x := range all {
		isVirtual, isEndpoint := classifyAddress(ctx, x, all)
		if !isVirtual && !isEndpoint {
			kept = append(kept, x)
			continue
		}
		if slices.ContainsFunc(slices.Concat(kept, all[i+1:]), func(o discover.Surveyed) bool { return isSameHost(x, o) }) {
			continue // it was also named by another address
		}
		name := x.Found.Config.Hosts[0].Name
		switch direct, err := s.atOwnAddress(ctx, x); {
		case err == nil:
			kept = append(kept, direct)
			warnings = append(warnings, i18n.Textf("%s can move to another host, so %s is reached at %s instead", x.Host.Address, name, direct.Host.Address))
		case isVirtual:
			return nil, nil, i18n.WithHint(i18n.Errorf("%s is a virtual IP, which can leave %s during an outage, and that host cannot be reached otherwise: %s",
				x.Host.Address, name, i18n.ErrorText(err)), "pass a control plane node's own address to --host")
		default:
			kept = append(kept, x)
			warnings = append(warnings, i18n.Textf("%s is reached at the API's endpoint %s: if that address can move to another host, set hosts[].address to the host's own", name, x.Host.Address))
		}
	}
	return kept, warnings, nil
}

// classifyAddress reports whether a host's SSH address is managed by kube-vip or keepalived, and whether
// it is the endpoint of a cluster with several hosts. Both are false for the host's own address.
func classifyAddress(ctx context.Context, x discover.Surveyed, all []discover.Surveyed) (isVirtual, isEndpoint bool) {
	if x.Err != nil || x.Host.Via != cluster.ViaSSH {
		return false, false
	}
	route, err := sshconfig.Default().Resolve(x.Host.Address, x.Host.Jump, "")
	address := route.Address.Host
	if err != nil || x.Found.Config.IsOwnAddress(x.Found.Config.Hosts[0].Name, address) {
		return false, false
	}
	var virtual []string
	for _, o := range all {
		virtual = append(virtual, o.Found.VirtualIPs...)
		isEndpoint = isEndpoint || len(all) > 1 && (o.Found.Joins == address || o.Found.Config.EndpointHost() == address)
	}
	addresses := []string{address}
	if len(virtual) > 0 {
		ctx, cancel := context.WithTimeout(ctx, lookupTimeout)
		defer cancel()
		resolved, _ := net.DefaultResolver.LookupHost(ctx, address) // only a jump host may know the name
		addresses = append(addresses, resolved...)
	}
	return slices.ContainsFunc(addresses, func(a string) bool { return slices.Contains(virtual, a) }), isEndpoint
}

func ownAddress(x discover.Surveyed) string {
	return x.Found.Config.OwnAddress(x.Found.Config.Hosts[0].Name)
}

func isSameHost(a, b discover.Surveyed) bool {
	return b.Err == nil && a.Found.Config.Hosts[0].Name == b.Found.Config.Hosts[0].Name && ownAddress(a) == ownAddress(b)
}

// atOwnAddress inspects a host again at its own address. It uses no other host as a jump host, because the
// only known one is behind the address that is to be avoided.
func (s surveyor) atOwnAddress(ctx context.Context, x discover.Surveyed) (discover.Surveyed, error) {
	model, own := x.Host, ownAddress(x)
	if model.Name = x.Found.Config.Hosts[0].Name; own == "" {
		return x, i18n.Errorf("it has no etcd member or API server with an address of its own")
	}
	var first error
	for _, h := range login.Routes(sshconfig.Default(), model, own, model.Name) {
		result := s.inspect(ctx, cluster.Host{}, h)
		if isVirtual, _ := classifyAddress(ctx, result, []discover.Surveyed{x}); isSameHost(x, result) && !isVirtual {
			return result, nil
		}
		first = cmp.Or(first, result.Err, i18n.Errorf("%s is another machine", h.Address))
	}
	return x, first
}
