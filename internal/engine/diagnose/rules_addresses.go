package diagnose

import (
	"fmt"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of IP addresses.
const (
	AddressOnTwoHosts Code = "address-on-two-hosts"
	AddressNotHere    Code = "address-not-on-this-host"
	AddressOutdated   Code = "address-outdated-in-files"
)

// addressRules are IP addresses that are on two hosts, or on none.
func addressRules() []rule {
	return []rule{
		{
			code: AddressOnTwoHosts, severity: Critical, needs: []Need{NeedAddresses, NeedNeighbours},
			find: findTwins, gives: []string{"hosts"},
			rate: rateTwins, passing: true,
			title: text{"Same IP address on two hosts", "两台主机使用同一 IP 地址"},
			finding: text{
				"The address {subject} is on {hosts} at once: clients reach now one, now the other.",
				"地址 {subject} 同时出现在 {hosts} 上：客户端一会儿连到这台，一会儿连到那台。",
			},
			repair: text{
				"Find out why both took it (VRRP blocked, kube-vip without a leader), and remove the address from one of them.",
				"查明为何两台都持有它（VRRP 被阻断、kube-vip 选不出 leader），并从其中一台移除。",
			},
			wrong: text{
				"Restarting API servers or etcd: they are fine, only the way to them keeps changing.",
				"重启 API server 或 etcd：它们没有问题，变来变去的只是通路。",
			},
			references: []string{"kube-vip/kube-vip#665"},
		},
		{
			code: AddressNotHere, severity: Critical, needs: []Need{NeedAddresses},
			find: findStrayAddress, gives: []string{"address", "where"},
			title: text{"Host has lost its IP address", "主机的 IP 地址变了"},
			finding: text{
				"{subject} does not have the address {address} that {where} names: what listens there cannot start.",
				"{subject} 上没有地址 {address}，而 {where} 用的是它：监听该地址的进程无法启动。",
			},
			repair: text{
				"If the address has changed for good, run `salvor recover --readdress OLD=NEW`. If it was lost by accident, add it again: `ip addr add ADDRESS/32 dev DEVICE`.",
				"如果地址已永久变更，执行 `salvor recover --readdress 旧=新`。如果是意外丢失，把它加回来：`ip addr add 地址/32 dev 网卡`。",
			},
			wrong: text{
				"`kubeadm reset` or `kubeadm init`: that makes a new cluster with new CAs. Peer URLs are stored in the data, not only in flags.",
				"执行 `kubeadm reset` 或 `kubeadm init`：那会生成带新 CA 的新集群。peer URL 保存在数据里，不只在启动参数中。",
			},
			messages:   []string{"bind: cannot assign requested address"},
			references: []string{"kubernetes/kubeadm#338", "kubernetes/kubernetes#88648"},
		},
		{
			code: AddressOutdated, severity: Critical, needs: []Need{NeedAddresses},
			find: findOutdated, gives: []string{"files"},
			title: text{"Files have a host's old address or name", "文件中仍是主机的旧地址或旧主机名"},
			finding: text{
				"{subject} has files that lack the new address or name: {files}.",
				"{subject} 上有文件尚未使用新地址或新主机名：{files}。",
			},
			repair: text{
				"`salvor recover`, with the same `--readdress`, updates the files and certificates and restarts what uses them.",
				"`salvor recover`（带相同的 `--readdress`）会更新这些文件和证书，并重启使用它们的组件。",
			},
			wrong: text{
				"Editing only the manifests: certificates, kubeconfigs and etcd's member list have the address too.",
				"只修改 manifest：证书、kubeconfig 和 etcd 成员列表中也有该地址。",
			},
			references: []string{"kubernetes/kubeadm#338"},
		},
	}
}

// findTwins finds an address that two hosts have: a virtual address with two
// masters. Addresses of a host's own bridges are no one's business. A machine that
// cannot be reached has it, too, where others are answered by its hardware.
func findTwins(v view) []sighting {
	var order []string
	consider := func(a string) {
		if !slices.Contains(order, a) && v.isEndpoint(a) {
			order = append(order, a)
		}
	}
	for _, h := range v.facts.Hosts {
		if !h.Reached.OK {
			continue
		}
		for _, a := range h.Node.Addresses.Value {
			consider(a)
		}
	}
	for _, h := range v.facts.Hosts {
		for _, n := range h.Node.Neighbours.Value {
			consider(n.Address)
		}
	}
	var out []sighting
	for _, a := range order {
		names, evidence := v.holders(a), []string{}
		if len(names) > 0 {
			evidence = append(evidence, fmt.Sprintf("%s is an address of %v", a, names))
		}
		for _, c := range v.claims(a, names) {
			if !slices.Contains(names, c.name) {
				names = append(slices.Clip(names), c.name)
			}
			evidence = append(evidence, c.line)
		}
		if len(names) > 1 {
			out = append(out, sighting{a, []any{fmt.Sprint(names)}, evidence})
		}
	}
	return out
}

// rateTwins is certain of what two hosts say of themselves. What others see of a
// third may be an address that has just moved.
func rateTwins(v view, s sighting) (Confidence, []string) {
	if n := len(v.holders(s.subject)); n > 1 {
		return Certain, nil
	}
	against := []string{"an address that moved to another machine within the last seconds looks the same: look again in a minute"}
	for _, c := range v.claims(s.subject, v.holders(s.subject)) {
		if strings.Contains(c.name, ":") {
			return Possible, append(against, "whose hardware "+c.name+" is, is not known")
		}
	}
	return Likely, against
}

// findStrayAddress finds hosts that do not have the address at which their
// member or API server is said to listen: the machine's address has changed.
func findStrayAddress(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		if !h.Node.Addresses.OK || len(h.Node.Addresses.Value) == 0 {
			continue
		}
		s := sighting{subject: h.Name}
		stray := func(address, where string) {
			if address = v.facts.Config.Moves.Host(address); lacks(h, address) && len(s.args) == 0 {
				s.args = []any{address, where}
				s.evidence = []string{fmt.Sprintf("%s names %s; this host has %v", where, address, h.Node.Addresses.Value)}
			}
		}
		for _, m := range v.members {
			if m.cfg.Host == h.Name && m.state != StateServing && m.state != StateNoQuorum {
				for _, u := range m.cfg.PeerURLs {
					stray(urlHost(u), "peerURLs of "+m.cfg.Name)
				}
			}
		}
		for _, a := range h.Node.APIServers {
			if a.Direct && a.Layer == cluster.LayerNone {
				stray(urlHost(a.URL), a.Named)
			}
		}
		for _, b := range v.lostAddresses(h) {
			stray(b.address, b.where)
		}
		if len(s.args) > 0 {
			out = append(out, s)
		}
	}
	return out
}

// findOutdated finds hosts whose files lack a new address, or the node name that they must keep.
func findOutdated(v view) []sighting {
	var out []sighting
	for _, h := range v.facts.Hosts {
		use := h.Node.AddressUse.Value
		if files := slices.Concat(use.Outdated, use.Unsignable); len(files) > 0 && h.Node.Addresses.OK {
			out = append(out, sighting{h.Name, []any{some(files)}, files})
		}
	}
	return out
}

// isEndpoint tells whether an address is one at which clients look for an API
// server or a member.
func (v view) isEndpoint(address string) bool {
	for _, h := range v.facts.Hosts {
		for _, a := range h.Node.APIServers {
			if urlHost(a.URL) == address {
				return true
			}
		}
	}
	for _, a := range v.facts.Outside {
		if urlHost(a.URL) == address {
			return true
		}
	}
	for _, m := range v.members {
		for _, u := range append(append([]string{}, m.cfg.PeerURLs...), m.cfg.ClientURLs...) {
			if urlHost(u) == address {
				return true
			}
		}
	}
	return false
}
