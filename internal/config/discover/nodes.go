package discover

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/inventory"
	"github.com/salvor-project/salvor/internal/kube/inventory/ingest"
)

// NodeSource is where to read Node objects.
type NodeSource struct {
	// DB is a db or snapshot file, and Member the member that it belongs to, if any.
	DB, Member string
	// Live is set if that member answers requests.
	Live bool
}

// ReadNodes returns the nodes in a source on this host, sorted by name.
func ReadNodes(ctx context.Context, cfg cluster.Config, source NodeSource) (nodes []cluster.StoredNode, err error) {
	in, err := source.inventory(ctx, cfg)
	if err != nil {
		return nil, err
	}
	if len(in.Nodes) == 0 && in.Unread["nodes"]+in.Unread["leases"] > 0 {
		return nil, i18n.Errorf("the Node objects are encrypted or damaged")
	}
	renewed := map[string]time.Time{}
	for _, l := range in.Leases {
		if l.Namespace == leaseNamespace {
			renewed[l.Name] = l.Renewed
		}
	}
	for _, n := range in.Nodes {
		_, controlPlane := n.Labels["node-role.kubernetes.io/control-plane"]
		_, master := n.Labels["node-role.kubernetes.io/master"] // its name before Kubernetes 1.20
		nodes = append(nodes, cluster.StoredNode{Name: n.Name, Address: n.Address, Renewed: renewed[n.Name], ControlPlane: controlPlane || master})
	}
	slices.SortFunc(nodes, func(a, b cluster.StoredNode) int { return strings.Compare(a.Name, b.Name) })
	return nodes, nil
}

const (
	leaseNamespace      = "kube-node-lease"
	nodeKeys, leaseKeys = kube.Root + "minions/", kube.Root + "leases/" + leaseNamespace + "/"
)

// inventory returns at least the source's nodes and their leases.
func (s NodeSource) inventory(ctx context.Context, cfg cluster.Config) (*inventory.Inventory, error) {
	if in, ok := inventory.Kept(s.DB); ok {
		return in, nil
	}
	in := inventory.New()
	return in, s.each(ctx, cfg, []string{nodeKeys, leaseKeys}, func(key, value []byte) error {
		if bytes.HasPrefix(key, []byte(nodeKeys)) || bytes.HasPrefix(key, []byte(leaseKeys)) {
			ingest.Add(in, string(key), value)
		}
		return nil
	})
}

// each visits at least the keys with the given prefixes.
func (s NodeSource) each(ctx context.Context, cfg cluster.Config, prefixes []string, visit func(key, value []byte) error) error {
	m, isMember := cfg.Member(s.Member)
	if s.Live {
		c, err := etcd.DialMember(ctx, m, cfg.ForHost(m.Host).Client)
		if err != nil {
			return err
		}
		defer c.Close()
		for _, prefix := range prefixes {
			err = cmp.Or(err, c.Each(ctx, prefix, visit))
		}
		return err
	}
	if err := datadir.EachLive(ctx, s.DB, visit); !isMember || !errors.Is(err, datadir.ErrInUse) {
		return err
	}
	// A member that has started without a quorum locks its db, but answers no requests.
	_, objects, err := datadir.InspectUnlocked(ctx, m.DataDir, m.WALDir)
	defer objects.Close()
	if err != nil {
		return err
	}
	return objects.Each(ctx, visit)
}

// IsConfiguredAs reports whether a control plane node of cfg has the stored node's name and address.
func IsConfiguredAs(s cluster.StoredNode, cfg cluster.Config, n cluster.Node) bool {
	return s.Name == n.NodeName() && s.Address != "" && slices.Contains(AddressesOf(cfg, n.Host), s.Address)
}

// AddressesOf returns the names and IP addresses that a configuration has for a host.
func AddressesOf(cfg cluster.Config, host string) []string {
	h, _ := cfg.Host(host)
	n, _ := cfg.Node(host)
	addresses := []string{peerHost([]string{n.API}), hostOf(h.Address)}
	for _, m := range cfg.Members {
		if m.Host == host {
			addresses = append(addresses, peerHost(m.PeerURLs), peerHost(m.ClientURLs))
		}
	}
	return addresses
}
