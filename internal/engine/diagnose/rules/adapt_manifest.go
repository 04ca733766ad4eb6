package rules

import (
	"fmt"
	"path"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// adaptManifestCommand returns a shell command that builds a host's missing manifest from another
// host's copy, for the operator to review before moving it into place. It returns "" if too little
// is known. Flags that list all members are left unchanged.
func adaptManifestCommand(v view.Cluster, host, pod string) string {
	to, ok := v.Facts.Config.Host(host)
	target := addressOf(v, host)
	if !ok || target == "" {
		return ""
	}
	for _, k := range kubeHosts(v) {
		from, known := v.Facts.Config.Host(k.host)
		source := addressOf(v, k.host)
		if k.host == host || !known || source == "" {
			continue
		}
		for _, f := range k.facts.Manifests.Value {
			read, write := sshPrefix(from), sshPrefix(to)
			if !f.Pod.OK || f.Pod.Value.Name != pod || read == "" || write == "" || !shellSafe(f.Path) {
				continue
			}
			newPath := path.Join(path.Dir(path.Dir(f.Path)), path.Base(f.Path)+".new")
			renameNode := ""
			if a, b := nodeName(v, k.host), nodeName(v, host); shellSafe(a) && shellSafe(b) {
				renameNode = fmt.Sprintf(`; s/\b%s\b/%s/g`, escapeForSed(a), b)
			}
			return fmt.Sprintf(`%scat %s | sed -E '/--(initial-cluster|etcd-servers)=/!{s/\b%s\b/%s/g%s}' | %stee %s   # review the output, then: %smv %s %s`,
				read, f.Path, escapeForSed(source), target, renameNode, write, newPath, write, newPath, f.Path)
		}
	}
	return ""
}

// sshPrefix returns the prefix that runs a command on a host, or "" if there is no safe one.
func sshPrefix(h cluster.Host) string {
	a, err := cluster.ParseSSHAddress(h.Address)
	if h.Via != cluster.ViaSSH || err != nil || !shellSafe(h.Address) {
		return ""
	}
	to := a.Host
	if a.User != "" {
		to = a.User + "@" + a.Host
	}
	out := "ssh "
	if a.Port != 0 && a.Port != 22 {
		out += "-p " + strconv.Itoa(a.Port) + " "
	}
	out += to + " "
	if h.Sudo {
		out += "sudo "
	}
	return out
}

// addressOf returns the address that a host's manifests use for it.
func addressOf(v view.Cluster, host string) string {
	address := ""
	if n, ok := v.Facts.Config.Node(host); ok {
		address = urlHost(n.API)
	}
	for _, m := range v.Facts.Config.Members {
		if m.Host == host && len(m.PeerURLs) > 0 && address == "" {
			address = urlHost(m.PeerURLs[0])
		}
	}
	if !shellSafe(address) || address == "127.0.0.1" || address == "localhost" {
		return ""
	}
	return address
}

func nodeName(v view.Cluster, host string) string {
	if n, ok := v.Facts.Config.Node(host); ok {
		return n.NodeName()
	}
	return host
}

// shellSafe reports whether a word needs no quoting in a shell command or a sed script.
func shellSafe(word string) bool {
	const safe = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._:@/-"
	return word != "" && word[0] != '-' && !strings.ContainsFunc(word, func(r rune) bool { return !strings.ContainsRune(safe, r) })
}

func escapeForSed(word string) string { return strings.NewReplacer(".", `\.`, "/", `\/`).Replace(word) }
