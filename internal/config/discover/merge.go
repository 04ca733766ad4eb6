package discover

import (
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
}

// Merge combines the results from several hosts into one configuration. A member whose host is
// unreachable still belongs to the cluster, so its settings are guessed from another member's. name
// is the cluster's name. If it is empty, the discovered name is used.
func Merge(list []Surveyed, name string) (Found, error) {
	m := merger{out: Found{Config: cluster.Config{Cluster: name}}}
	answered := 0
	for _, s := range list {
		if s.Err == nil {
			answered++
			m.add(s)
		}
	}
	if answered == 0 {
		return Found{}, i18n.Errorf("discover: none of the %d hosts could be reached", len(list))
	}
	if len(m.out.Config.Members) == 0 {
		return Found{}, i18n.Errorf("discover: %w: none of the hosts that responded runs one; specify the etcd hosts with --host", ErrNoMembers)
	}
	m.clients()
	m.addAbsent(list)
	m.balancer()
	if m.out.Config.Cluster == "" {
		m.out.Config.Cluster = m.out.Config.Hosts[0].Name
	}
	return m.out, nil
}

type merger struct {
	out Found
	// own holds the client TLS files that were found on each host.
	own    []cluster.TLS
	remote []RemoteMember
}

// add merges one host's result, under the name that the host reported.
func (m *merger) add(s Surveyed) {
	cfg := &m.out.Config
	own := s.Found.Config
	h := s.Host
	h.Name = own.Hosts[0].Name
	if _, taken := cfg.Host(h.Name); taken {
		h.Name = hostOf(s.Host.Address)
		m.out.Warn(i18n.Textf("two hosts are named %s, so the second is recorded as %s", own.Hosts[0].Name, h.Name))
	}
	if own.Hosts[0].StateDir != cluster.DefaultStateDir {
		h.StateDir = own.Hosts[0].StateDir
	}
	cfg.Hosts = append(cfg.Hosts, h)
	m.own = append(m.own, own.Client)
	for i, x := range own.Members {
		x.Host = h.Name
		cfg.Members = append(cfg.Members, x)
		m.out.Members = append(m.out.Members, s.Found.Members[i])
	}
	for _, n := range own.Kubernetes.Nodes {
		n.Host = h.Name
		if n.Name == h.Name {
			n.Name = ""
		}
		cfg.Kubernetes.Nodes = append(cfg.Kubernetes.Nodes, n)
	}
	if cfg.Kubernetes.LoadBalancer == "" {
		cfg.Kubernetes.LoadBalancer = own.Kubernetes.LoadBalancer
	}
	if cfg.Cluster == "" && own.Cluster != own.Hosts[0].Name {
		cfg.Cluster = own.Cluster
	}
	for _, p := range own.Snapshots {
		cfg.Snapshots = append(cfg.Snapshots, cluster.SnapshotPlace{Host: h.Name, Path: p.Path})
	}
	if m.out.Layout == "" {
		m.out.Layout = s.Found.Layout
	}
	m.remote = append(m.remote, s.Found.Strangers...)
	for _, q := range s.Found.ExplainQuestions() {
		m.out.Ask(i18n.Textf("%s: %s", h.Name, q))
	}
	for _, w := range s.Found.ExplainWarnings() {
		m.out.Warn(i18n.Textf("%s: %s", h.Name, w))
	}
}

// clients sets the most common client TLS files as the default, and overrides them for the hosts
// that differ.
func (m *merger) clients() {
	count := map[cluster.TLS]int{}
	for _, c := range m.own {
		if c != (cluster.TLS{}) {
			count[c]++
		}
	}
	best := cluster.TLS{}
	for _, c := range m.own {
		if count[c] > count[best] {
			best = c
		}
	}
	cfg := &m.out.Config
	if len(count) == 0 {
		return
	}
	if count[best] > 1 || len(count) == 1 {
		cfg.Client = best
	}
	for i := range cfg.Hosts {
		if c := m.own[i]; c != (cluster.TLS{}) && c != cfg.Client {
			cfg.Hosts[i].Client = c
		}
	}
}

// addAbsent adds the members that appear in member lists but were not found on any host.
func (m *merger) addAbsent(list []Surveyed) {
	cfg := &m.out.Config
	var seen [][]string
	for _, s := range m.remote {
		if slices.ContainsFunc(cfg.Members, func(x cluster.Member) bool { return cluster.SharesURL(x.PeerURLs, s.PeerURLs) }) ||
			slices.ContainsFunc(seen, func(u []string) bool { return cluster.SharesURL(u, s.PeerURLs) }) {
			continue
		}
		seen = append(seen, s.PeerURLs)
		at := slices.IndexFunc(list, func(x Surveyed) bool { return x.Err != nil && hostOf(x.Host.Address) == peerHost(s.PeerURLs) })
		if at < 0 || s.Name == "" {
			m.out.Ask(i18n.Textf("members: %s (%s) belongs to this cluster, but its host was not given: specify it with --host, even if it is down",
				orUnnamed(s.Name), strings.Join(s.PeerURLs, ",")))
			continue
		}
		m.assume(list[at], s)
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

// assume adds a member whose host is unreachable, by adapting the first member's settings.
// Installers set up all hosts in the same way.
func (m *merger) assume(s Surveyed, who RemoteMember) {
	cfg := &m.out.Config
	like := cfg.Members[0]
	from, to := peerHost(like.PeerURLs), peerHost(who.PeerURLs)
	h := s.Host
	h.Assumed = true
	if h.Name = who.Host; h.Name == "" {
		h.Name = who.Name
	}
	if _, taken := cfg.Host(h.Name); taken {
		h.Name = hostOf(s.Host.Address)
	}
	next := like
	next.Name, next.Host, next.PeerURLs = who.Name, h.Name, who.PeerURLs
	next.DataDir, next.WALDir = strings.ReplaceAll(like.DataDir, like.Name, who.Name), strings.ReplaceAll(like.WALDir, like.Name, who.Name)
	next.ClientURLs = nil
	for _, u := range like.ClientURLs {
		next.ClientURLs = append(next.ClientURLs, strings.Replace(u, from, to, 1))
	}
	likeHost := like.Host
	rename := func(path string) string { return strings.ReplaceAll(path, likeHost, h.Name) }
	c := like.Certificates
	next.Certificates = cluster.MemberCertificates{Server: rename(c.Server), Peer: rename(c.Peer), CA: rename(c.CA), PeerCA: rename(c.PeerCA)}
	if x, ok := cfg.Host(likeHost); ok && x.Client != (cluster.TLS{}) {
		h.Client = cluster.TLS{CA: rename(x.Client.CA), Cert: rename(x.Client.Cert), Key: rename(x.Client.Key)}
	}
	cfg.Hosts, m.own = append(cfg.Hosts, h), append(m.own, h.Client)
	cfg.Members = append(cfg.Members, next)
	m.out.Members = append(m.out.Members, FoundMember{Name: next.Name, Source: "other hosts; its own is unreachable"})
	if n, ok := cfg.Node(likeHost); ok {
		n.Host, n.Name = h.Name, ""
		n.API = strings.Replace(n.API, from, to, 1)
		cfg.Kubernetes.Nodes = append(cfg.Kubernetes.Nodes, n)
	}
	m.out.Warn(i18n.Textf("%s (%s) is unreachable (%s), so its settings were guessed from %s (hosts[].assumed); its actual settings are used as soon as it responds",
		h.Name, s.Host.Address, s.Err, like.Host))
}

// balancer clears the load balancer if it is really one of the API servers.
func (m *merger) balancer() {
	k := &m.out.Config.Kubernetes
	for _, n := range k.Nodes {
		if n.API != "" && n.API == k.LoadBalancer {
			k.LoadBalancer = ""
		}
	}
}

func hostOf(address string) string {
	a, err := cluster.ParseSSHAddress(address)
	if err != nil {
		return address
	}
	return a.Host
}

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

// Unsurveyed returns the hosts that the results refer to but that have not been surveyed yet. Each
// inherits the connection settings of the host that referred to it.
func Unsurveyed(list []Surveyed) []cluster.Host {
	asked := map[string]bool{}
	for _, s := range list {
		asked[hostOf(s.Host.Address)] = true
		for _, m := range s.Found.Config.Members {
			asked[peerHost(m.PeerURLs)] = true
		}
	}
	var out []cluster.Host
	for _, s := range list {
		for _, x := range s.Found.Strangers {
			at := peerHost(x.PeerURLs)
			if at == "" || asked[at] {
				continue
			}
			asked[at] = true
			h := s.Host
			h.Address = strings.Replace(s.Host.Address, hostOf(s.Host.Address), at, 1)
			out = append(out, h)
		}
	}
	return out
}
