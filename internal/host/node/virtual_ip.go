package node

import (
	"cmp"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/proc"
)

// VirtualIP is an address that kube-vip or keepalived moves between hosts.
type VirtualIP struct {
	// Address is an IP address, or a name that kube-vip resolves.
	Address string
	// Balances is true if the program also spreads the connections over several hosts, with IPVS.
	Balances bool
}

// VirtualIPs returns the addresses that the given processes manage, whether or not this host holds them now.
// root is prefixed to the paths of their files. Settings that cannot be read yield no address.
func VirtualIPs(root string, processes []proc.Process) (all []VirtualIP) {
	for _, p := range processes {
		switch p.Name() {
		case "kube-vip":
			environment, _ := p.Environ()
			all = append(all, kubeVIPAddresses(cmdline.Flags(p.Command[1:]), environment)...)
		case "keepalived":
			flags := cmdline.Flags(p.Command[1:])
			path := cmp.Or(flags["use-file"], flags["f"], "/etc/keepalived/keepalived.conf")
			text, _ := os.ReadFile(filepath.Join(root, path))
			all = append(all, keepalivedAddresses(string(text))...)
		}
	}
	return all
}

// kubeVIPAddresses reads kube-vip's settings. Its environment overrides its flags (kube-vip
// pkg/kubevip/config_environment.go).
func kubeVIPAddresses(flags map[string]string, environment []string) (all []VirtualIP) {
	env := map[string]string{}
	for _, entry := range environment {
		name, value, _ := strings.Cut(entry, "=")
		env[name] = value
	}
	balances, _ := strconv.ParseBool(cmp.Or(env["lb_enable"], flags["enableLoadBalancer"]))
	for address := range strings.SplitSeq(cmp.Or(env["address"], flags["address"], env["vip_address"], flags["vip"]), ",") {
		if address != "" {
			all = append(all, VirtualIP{address, balances})
		}
	}
	return all
}

var (
	keepalivedComment = regexp.MustCompile(`[#!].*`)
	keepalivedBlock   = regexp.MustCompile(`\bvirtual_ipaddress(?:_excluded)?\s*\{([^}]*)\}`)
	// An included file may define a virtual server too.
	keepalivedBalancing = regexp.MustCompile(`(?m)^\s*(?:virtual_server|include)`)
)

// keepalivedAddresses reads keepalived.conf(5). It does not follow include directives.
func keepalivedAddresses(text string) (all []VirtualIP) {
	text = keepalivedComment.ReplaceAllString(text, "")
	for _, block := range keepalivedBlock.FindAllStringSubmatch(text, -1) {
		for line := range strings.Lines(block[1]) {
			if words := strings.Fields(line); len(words) > 0 {
				address, _, _ := strings.Cut(words[0], "/")
				if ip := net.ParseIP(address); ip != nil {
					all = append(all, VirtualIP{ip.String(), keepalivedBalancing.MatchString(text)})
				}
			}
		}
	}
	return all
}
