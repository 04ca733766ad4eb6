package unlisted

import (
	"cmp"
	"context"
	"maps"
	"net"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/timelimit"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow/login"
)

// APIServerSearch finds the unlisted API servers of one cluster. Data can be a copy of another cluster's, so one is dialed
// only if the same data also names a listed host, and used only if its own settings lead to a member's current address.
type APIServerSearch struct {
	Fleet  *rpc.Fleet
	Facts  cluster.Facts
	Dialer *login.Dialer
	// Timeout limits the work on one host.
	Timeout time.Duration
	// Case is the case for which new hosts are locked. If it is empty, they are not.
	Case string
}

// Leads holds the addresses of unlisted API servers, and whether each may be dialed.
type Leads map[string]bool

// Addresses returns the unlisted API servers in a source, and in the data that is being served, which may
// be newer. After an error, the result is partial.
func (s APIServerSearch) Addresses(ctx context.Context, source selection.Candidate) (leads Leads, err error) {
	leads = Leads{}
	stored, known := diagnose.StoredAPIServers(s.Facts, source)
	s.addLeads(leads, stored)
	for _, m := range s.Fleet.Config.Members {
		seen, _ := s.Facts.Member(m.Name)
		isUnreadSource := !known && m.Name == source.DB && !source.NeedsPageRecovery && !source.FromWALOnly()
		if seen.Live.OK || isUnreadSource {
			addresses, readErr := s.read(ctx, m, seen.Live.OK)
			s.addLeads(leads, addresses)
			err = cmp.Or(err, readErr)
		}
	}
	return leads, err
}

// addLeads adds the API servers in one copy of the data. A listed host's former address does not show whose data it is.
func (s APIServerSearch) addLeads(leads Leads, addresses []string) {
	isOurs := slices.ContainsFunc(addresses, func(address string) bool {
		_, listed := s.hostAt(address)
		return listed
	})
	for _, old := range addresses {
		if address := s.Fleet.Config.Moves.Host(old); !s.isAccountedFor(address) {
			leads[address] = leads[address] || isOurs || address != old
		}
	}
}

func (s APIServerSearch) read(ctx context.Context, m cluster.Member, live bool) ([]string, error) {
	ctx, cancel := timelimit.WithTimeout(ctx, s.Timeout)
	defer cancel()
	h, err := s.Fleet.Host(m.Host)
	if err != nil {
		return nil, err
	}
	return h.StoredAPIServers(ctx, s.Fleet.Config, discover.NodeSource{DB: m.DB(), Member: m.Name, Live: live})
}

// isAccountedFor reports whether an address is that of a listed API server, is declared gone, or cannot be a host's.
func (s APIServerSearch) isAccountedFor(address string) bool {
	h, _ := s.hostAt(address)
	n, _ := s.Fleet.Config.Node(h.Name)
	return n.API != "" || h.Gone || slices.Contains(s.Fleet.Config.Kubernetes.GoneAPIServers, address) || !net.ParseIP(address).IsGlobalUnicast()
}

// hostAt returns the listed host that has an address.
func (s APIServerSearch) hostAt(address string) (cluster.Host, bool) {
	for _, h := range s.Fleet.Config.Hosts {
		seen, _ := s.Facts.Host(h.Name)
		if slices.Contains(seen.Node.Addresses.Value, address) || slices.Contains(discover.AddressesOf(s.Fleet.Config, h.Name), address) {
			return h, true
		}
	}
	return cluster.Host{}, false
}

// Connect returns the fleet with those of the API servers that use the cluster's etcd, and the ones that
// may do so but cannot be controlled. The caller closes the new hosts.
func (s APIServerSearch) Connect(ctx context.Context, leads Leads) (fleet *rpc.Fleet, left []plan.UnlistedAPIServer) {
	fleet = s.Fleet
	addresses := slices.Sorted(maps.Keys(leads))
	visits := wait.Parallel(addresses, func(address string) visit {
		if !leads[address] {
			return visit{err: i18n.Errorf("Salvor did not log in, because the data may be another cluster's: if the host belongs to this one, pass it with --host or add it to salvor.yaml")}
		}
		return s.visit(ctx, address)
	})
	for i, v := range visits {
		if v.err == nil && s.usesEtcd(v.found) {
			fleet, v.err = s.add(ctx, fleet, v)
		}
		if v.err != nil {
			listed, _ := s.hostAt(addresses[i])
			left = append(left, plan.UnlistedAPIServer{Address: cmp.Or(listed.Name, addresses[i]), Why: i18n.ErrorText(v.err)})
		}
		if v.host != nil && !slices.Contains(fleet.Hosts(), v.host) {
			_ = v.host.Close()
		}
	}
	return fleet, left
}

func (s APIServerSearch) usesEtcd(found discover.Found) bool {
	return slices.ContainsFunc(s.Fleet.Config.Members, func(m cluster.Member) bool {
		seen, _ := s.Facts.Host(m.Host)
		return found.UsesMember(m, seen.Node.Addresses.Value)
	})
}

// visit is what was found at one address.
type visit struct {
	host  *rpc.Host
	found discover.Found
	err   error
}

// visit tries each route to an address, until one leads to it.
func (s APIServerSearch) visit(ctx context.Context, address string) (v visit) {
	ctx, cancel := timelimit.WithTimeout(ctx, s.Timeout)
	defer cancel()
	options := discover.Options{Survey: true, OnlyNode: true}
	if listed, ok := s.hostAt(address); ok {
		if v.host, v.err = s.Fleet.Host(listed.Name); v.err == nil {
			v.found, v.err = v.host.Survey(ctx, options)
		}
		return v
	}
	model := s.model()
	for _, route := range login.Routes(sshconfig.Default(), model, address) {
		route.Name = address
		h, err := s.Dialer.DialFrom(ctx, model, route)
		if err == nil {
			if v.found, err = h.Survey(ctx, options); err == nil && v.found.HasAddress(address) {
				return visit{host: h, found: v.found}
			}
			_ = h.Close()
		}
		v.err = cmp.Or(v.err, err, i18n.Errorf("%s is another machine", route.Address))
	}
	return v
}

// model returns a reachable host whose SSH settings apply to the others.
func (s APIServerSearch) model() cluster.Host {
	hosts := s.Fleet.Config.Hosts
	i := slices.IndexFunc(hosts, func(h cluster.Host) bool {
		seen, _ := s.Facts.Host(h.Name)
		return seen.Reached.OK && h.Via == cluster.ViaSSH
	})
	return hosts[max(0, i)]
}

// add returns the fleet with a visited host's node. After an error, it returns the fleet unchanged.
func (s APIServerSearch) add(ctx context.Context, fleet *rpc.Fleet, v visit) (*rpc.Fleet, error) {
	nodes := v.found.Config.APIServers()
	if len(nodes) == 0 {
		return fleet, i18n.Errorf("its kube-apiserver is neither a systemd unit nor a static pod")
	}
	n := nodes[0]
	if slices.ContainsFunc(fleet.Config.APIServers(), func(o cluster.Node) bool { return o.API == n.API && o.NodeName() == n.NodeName() }) {
		return fleet, nil // another address of the same host
	}
	var added []*rpc.Host
	if !slices.Contains(fleet.Hosts(), v.host) {
		if _, taken := fleet.Config.Host(n.Host); !taken {
			v.host.Name = n.Host
		}
		v.host.Host.Client, added = v.found.Config.Client, []*rpc.Host{v.host}
	}
	if len(added) > 0 && s.Case != "" {
		if err := v.host.Lock(ctx, transport.NewOwner(s.Case)); err != nil {
			return fleet, err
		}
	}
	n.Name, n.Host = n.NodeName(), v.host.Name
	wider := fleet.With(added, []cluster.Node{n})
	k := &wider.Config.Kubernetes
	k.Nodes = slices.DeleteFunc(k.Nodes, func(o cluster.Node) bool { return o.Host == n.Host && o.API == "" }) // it was listed as a worker
	return wider, nil
}
