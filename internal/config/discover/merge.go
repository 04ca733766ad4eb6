package discover

import (
	"cmp"
	"errors"
	"net/url"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Surveyed is the result of discovery on one of several hosts.
type Surveyed struct {
	// Host is how to reach the host. Its name is unknown until it responds.
	Host  cluster.Host
	Found Found
	Err   error
	// Peer is the host in the peer URL that led here. It is empty if the operator named the host.
	Peer string
}

// Merge combines the results from several hosts into one configuration. A member whose host is
// unreachable still belongs to the cluster, so its settings are guessed from another member's. name
// is the cluster's name. If it is empty, the discovered name is used.
func Merge(list []Surveyed, name string) (Found, error) {
	if err := checkSurveyed(list); err != nil {
		return Found{}, err
	}
	m := merger{out: Found{Config: cluster.Config{Cluster: name}}}
	answered := 0
	for _, s := range list {
		if s.Err == nil {
			answered++
			m.add(s)
		}
	}
	if answered == 0 {
		var why []error
		for _, s := range list {
			if s.Host.Via == cluster.ViaLocal {
				return Found{}, s.Err
			}
			// Not wrapped, because an SSH error has its hint in its message already.
			why = append(why, i18n.Errorf("cannot inspect %s: %s", s.Host.Address, i18n.ErrorText(s.Err)))
		}
		return Found{}, cmp.Or(errors.Join(why...), ErrNoMembers)
	}
	if len(m.out.Config.Members) == 0 {
		return Found{}, i18n.Errorf("discover: %w: none of the hosts that responded runs one; specify the etcd hosts with --host", ErrNoMembers)
	}
	m.chooseClientTLS()
	m.addAbsent(list)
	m.dropFalseLoadBalancer()
	m.out.Leads = slices.DeleteFunc(m.out.Leads, func(r RemoteMember) bool { return r.isIn(m.out.Config) })
	switch count := i18n.Plural(len(m.out.Members), "%d etcd member", "%d etcd members"); {
	case !m.out.mayLackMembers():
	case m.out.Config.Embedded():
		m.out.Warn(i18n.Textf("found %s, but no data dir lists other members: if there are more servers, pass each with --host", count))
	default:
		m.out.Warn(i18n.Textf("found %s, but no data dir lists other members, and kubeadm's manifests omit those that joined later: if there are more control plane nodes, pass each with --host", count))
	}
	m.out.Config.Cluster = cmp.Or(m.out.Config.Cluster, m.out.Config.Hosts[0].Name)
	return m.out, nil
}

type merger struct {
	out Found
	// clientTLS holds the client TLS files that were found on each host.
	clientTLS []cluster.TLS
	remote    []RemoteMember
}

// add merges one host's result, under the name that the host reported.
func (m *merger) add(s Surveyed) {
	cfg := &m.out.Config
	hostConfig := s.Found.Config
	h := s.Host
	h.Name = hostConfig.Hosts[0].Name
	if _, taken := cfg.Host(h.Name); taken {
		h.Name = hostOf(s.Host.Address)
		m.out.Warn(i18n.Textf("two hosts are named %s, so the second is recorded as %s", hostConfig.Hosts[0].Name, h.Name))
	}
	if hostConfig.Hosts[0].StateDir != cluster.DefaultStateDir {
		h.StateDir = hostConfig.Hosts[0].StateDir
	}
	cfg.Hosts = append(cfg.Hosts, h)
	m.clientTLS = append(m.clientTLS, hostConfig.Client)
	for i, x := range hostConfig.Members {
		x.Host = h.Name
		cfg.Members = append(cfg.Members, x)
		m.out.Members = append(m.out.Members, s.Found.Members[i])
	}
	for _, n := range hostConfig.Kubernetes.Nodes {
		n.Host = h.Name
		if n.Name == h.Name {
			n.Name = ""
		}
		cfg.Kubernetes.Nodes = append(cfg.Kubernetes.Nodes, n)
	}
	cfg.Kubernetes.LoadBalancer = cmp.Or(cfg.Kubernetes.LoadBalancer, hostConfig.Kubernetes.LoadBalancer)
	if cfg.Cluster == "" && hostConfig.Cluster != hostConfig.Hosts[0].Name { // the hostname is only a fallback
		cfg.Cluster = hostConfig.Cluster
	}
	for _, p := range hostConfig.Snapshots {
		cfg.Snapshots = append(cfg.Snapshots, cluster.SnapshotPlace{Host: h.Name, Path: p.Path})
	}
	m.out.Layout = cmp.Or(m.out.Layout, s.Found.Layout)
	m.out.Listed = m.out.Listed || s.Found.Listed
	m.out.Sole = m.out.Sole || s.Found.Sole
	if len(hostConfig.Members) > 0 {
		m.out.Leads = append(m.out.Leads, s.Found.Leads...)
	}
	m.remote = append(m.remote, s.Found.Strangers...)
	for _, q := range s.Found.ExplainQuestions() {
		m.out.Ask(i18n.Textf("%s: %s", h.Name, q))
	}
	for _, w := range s.Found.ExplainWarnings() {
		m.out.Warn(i18n.Textf("%s: %s", h.Name, w))
	}
}

// chooseClientTLS sets the most common client TLS files of the etcd hosts as the default, and overrides
// them for the hosts that differ.
func (m *merger) chooseClientTLS() {
	count := map[cluster.TLS]int{}
	for i, c := range m.clientTLS {
		if c != (cluster.TLS{}) && m.out.Config.HasMember(m.out.Config.Hosts[i].Name) {
			count[c]++
		}
	}
	best := cluster.TLS{}
	for _, c := range m.clientTLS {
		if count[c] > count[best] {
			best = c
		}
	}
	cfg := &m.out.Config
	if count[best] > 1 || len(count) == 1 {
		cfg.Client = best
	}
	for i := range cfg.Hosts {
		if c := m.clientTLS[i]; c != (cluster.TLS{}) && c != cfg.Client {
			cfg.Hosts[i].Client = c
		}
	}
}

// addAbsent adds the members that appear in member lists but were not found on any host.
func (m *merger) addAbsent(list []Surveyed) {
	cfg := &m.out.Config
	var seen [][]string
	for _, s := range m.remote {
		if s.isIn(*cfg) || slices.ContainsFunc(seen, func(u []string) bool { return cluster.SharesURL(u, s.PeerURLs) }) {
			continue
		}
		seen = append(seen, s.PeerURLs)
		at := slices.IndexFunc(list, func(x Surveyed) bool {
			return x.Err != nil && cmp.Or(x.Peer, hostOf(x.Host.Address)) == peerHost(s.PeerURLs)
		})
		if at < 0 || s.Name == "" {
			m.out.Ask(i18n.Textf("members: %s (%s) belongs to this cluster, but its host was not given: specify it with --host, even if it is down",
				orUnnamed(s.Name), strings.Join(s.PeerURLs, ",")))
			continue
		}
		m.addAssumedMember(list[at], s)
	}
	for _, s := range list {
		if s.Err != nil && !slices.ContainsFunc(cfg.Hosts, func(h cluster.Host) bool { return h.Address == s.Host.Address }) {
			m.out.Warn(i18n.Textf("%s was skipped, because it is unreachable and no other host has information about it: %s", s.Host.Address, s.Err))
		}
	}
}

func orUnnamed(name string) i18n.Text {
	if name == "" {
		return i18n.Textf("an unnamed member")
	}
	return i18n.Verbatim(name)
}

// addAssumedMember adds a member whose host is unreachable, by adapting the first member's settings.
// Installers set up all hosts in the same way.
func (m *merger) addAssumedMember(s Surveyed, remote RemoteMember) {
	cfg := &m.out.Config
	model := cfg.Members[0]
	remote.Name = remote.configuredName(*cfg)
	from, to := peerHost(model.PeerURLs), peerHost(remote.PeerURLs)
	h := s.Host
	h.Assumed = true
	h.Name = cmp.Or(remote.Host, remote.Name)
	if _, taken := cfg.Host(h.Name); taken {
		h.Name = hostOf(s.Host.Address)
	}
	assumed := model
	assumed.Name, assumed.Host, assumed.PeerURLs = remote.Name, h.Name, remote.PeerURLs
	replace := strings.ReplaceAll
	if model.Embedded() { // its paths are fixed, even if they happen to contain a name such as "server"
		replace = func(path, _, _ string) string { return path }
	}
	assumed.DataDir, assumed.WALDir = replace(model.DataDir, model.Name, remote.Name), replace(model.WALDir, model.Name, remote.Name)
	assumed.ClientURLs = nil
	for _, u := range model.ClientURLs {
		assumed.ClientURLs = append(assumed.ClientURLs, strings.Replace(u, from, to, 1))
	}
	modelHost := model.Host
	rename := func(path string) string { return replace(path, modelHost, h.Name) }
	c := model.Certificates
	assumed.Certificates = cluster.MemberCertificates{Server: rename(c.Server), Peer: rename(c.Peer), CA: rename(c.CA), PeerCA: rename(c.PeerCA)}
	if x, ok := cfg.Host(modelHost); ok && x.Client != (cluster.TLS{}) {
		h.Client = cluster.TLS{CA: rename(x.Client.CA), Cert: rename(x.Client.Cert), Key: rename(x.Client.Key)}
	}
	cfg.Hosts, m.clientTLS = append(cfg.Hosts, h), append(m.clientTLS, h.Client)
	cfg.Members = append(cfg.Members, assumed)
	m.out.Members = append(m.out.Members, FoundMember{Name: assumed.Name, Source: "other hosts; its own is unreachable"})
	if n, ok := cfg.Node(modelHost); ok {
		n.Host, n.Name = h.Name, ""
		if model.Embedded() && remote.Name != h.Name {
			n.Name = remote.Name
		}
		n.API = strings.Replace(n.API, from, to, 1)
		cfg.Kubernetes.Nodes = append(cfg.Kubernetes.Nodes, n)
	}
	m.out.Warn(i18n.Textf("%s (%s) is unreachable (%s), so its settings were guessed from %s (hosts[].assumed); its actual settings are used as soon as it responds",
		h.Name, s.Host.Address, s.Err, model.Host))
}

// dropFalseLoadBalancer clears the load balancer if it is really one of the API servers.
func (m *merger) dropFalseLoadBalancer() {
	k := &m.out.Config.Kubernetes
	for _, n := range k.Nodes {
		// A distribution's servers often join the first one by its name.
		isNodeName := n.Distribution != "" && strings.HasPrefix(peerHost([]string{k.LoadBalancer})+".", n.NodeName()+".")
		if n.API != "" && (n.API == k.LoadBalancer || isNodeName) {
			k.LoadBalancer = ""
		}
	}
}

// hostOf returns the host part of an SSH address.
func hostOf(address string) string {
	a, err := cluster.ParseSSHAddress(address)
	if err != nil {
		return address
	}
	return a.Host
}

// peerHost returns the host name in the first URL, or "".
func peerHost(urls []string) string {
	if len(urls) == 0 {
		return ""
	}
	u, err := url.Parse(urls[0])
	if err != nil {
		return ""
	}
	return u.Hostname()
}
