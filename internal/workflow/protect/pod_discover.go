package protect

import (
	"cmp"
	"context"
	"errors"
	"net"
	"net/url"
	"os"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/etcd"
)

// discoverFromPod describes the cluster from the files of this pod's node and its etcd member. It needs
// no other node, no quorum and no API server.
func discoverFromPod(ctx context.Context, name string) (cluster.Config, error) {
	found, err := discover.Host(ctx, discover.Options{Survey: true})
	if err != nil && !errors.Is(err, discover.ErrNoMembers) {
		return cluster.Config{}, err
	}
	if err := checkPodNode(found); err != nil {
		return cluster.Config{}, err
	}
	others, err := otherMembers(ctx, found)
	if err != nil {
		return cluster.Config{}, err
	}
	return withAssumedHosts(found, others, name)
}

func checkPodNode(found discover.Found) error {
	members := found.Config.Members
	if len(members) != 1 || members[0].Run.StaticPod == "" {
		return i18n.Errorf("the Helm chart needs etcd as a static pod on each control plane node, and this node has none: use `salvor protect` instead")
	}
	if questions := found.ExplainQuestions(); len(questions) > 0 {
		return withMountHint(i18n.Join(questions, "; ").Err())
	}
	for _, path := range []string{members[0].DB(), members[0].WAL()} {
		if _, err := os.Stat(path); err != nil {
			return withMountHint(err)
		}
	}
	return nil
}

func withMountHint(err error) error {
	return i18n.WithHint(err, "if the node has these files, add their directory to the chart's extraHostPaths; for etcd's data dir or WAL dir, add its parent")
}

// otherMembers asks this node's member for the others, or else returns those in its db. The manifest is
// no substitute, because kubeadm does not add the members that join later.
func otherMembers(ctx context.Context, found discover.Found) (others []discover.RemoteMember, err error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	own := found.Config.Members[0]
	var all []cluster.MemberEntry
	client, err := etcd.DialMember(ctx, own, found.Config.Client)
	if err == nil {
		defer client.Close()
		all, err = client.Members(ctx)
	}
	if err != nil && found.Listed {
		return found.Strangers, nil //nolint:nilerr // the db has the list
	}
	for _, m := range all {
		if m.Name != own.Name {
			others = append(others, discover.RemoteMember{Name: m.Name, PeerURLs: m.PeerURLs})
		}
	}
	return others, err
}

// withAssumedHosts adds a host like this one for each other member. Wrong paths do no harm, because each
// agent serves the others with its own configuration. Hosts are named after their members and sorted, so
// that all agents agree on the names and on each other's rank.
func withAssumedHosts(found discover.Found, others []discover.RemoteMember, name string) (cluster.Config, error) {
	found.Config, found.Strangers = clone(found.Config), nil
	found.Config.Hosts[0].Name = found.Config.Members[0].Name
	for i, n := range found.Config.Kubernetes.Nodes {
		found.Config.Kubernetes.Nodes[i].Name = n.NodeName()
	}
	var hosts []discover.Surveyed
	for _, m := range others {
		m.Host = ""
		found.Strangers = append(found.Strangers, m)
		host := cluster.Host{Via: cluster.ViaSSH, Address: "root@" + net.JoinHostPort(m.Address(), "22")}
		hosts = append(hosts, discover.Surveyed{Host: host, Peer: m.Address(), Err: errors.ErrUnsupported})
	}
	merged, err := discover.Merge(append(hosts, discover.Surveyed{Host: cluster.Host{Via: cluster.ViaLocal}, Found: found}), name)
	cfg := merged.Config
	for i := range cfg.Hosts {
		cfg.Hosts[i].Assumed = false // otherwise a diagnosis would try to survey it, which needs SSH
	}
	separateAPIServers(cfg)
	slices.SortFunc(cfg.Hosts, func(a, b cluster.Host) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(cfg.Members, func(a, b cluster.Member) int { return cmp.Compare(a.Name, b.Name) })
	slices.SortFunc(cfg.Kubernetes.Nodes, func(a, b cluster.Node) int { return cmp.Compare(a.Host, b.Host) })
	return cfg, err
}

// separateAPIServers assumes that another host's API server is at its member's address, if Merge left it
// with this host's URL. That happens if etcd has a network of its own.
func separateAPIServers(cfg cluster.Config) {
	own, _ := cfg.Node(cfg.LocalHost().Name)
	for i, n := range cfg.Kubernetes.Nodes {
		if u, err := url.Parse(n.API); err == nil && n.API != "" && n.API == own.API && n.Host != own.Host {
			u.Host = net.JoinHostPort(clusterAddress(cfg, cluster.Host{Name: n.Host}), u.Port())
			cfg.Kubernetes.Nodes[i].API = u.String()
		}
	}
}
