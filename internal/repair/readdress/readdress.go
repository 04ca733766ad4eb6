// Package readdress works out how the files of this host change when addresses or its
// hostname have changed: manifests, kubeconfigs, kubelet flags and certificates. It writes
// nothing, and no private key leaves the host.
package readdress

import (
	"cmp"
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Host is the host whose files are read.
type Host struct {
	Config cluster.Config
	// Name is the host's name in Config.
	Name string
	// Root is prepended to the standard paths, and Hostname overrides the real one. Tests set them.
	Root, Hostname string
}

// Change is the new content of a file.
type Change struct {
	Path string
	Data []byte
}

// Observe returns what is outdated on the host, and the changes that update it.
func (h Host) Observe(ctx context.Context) (facts cluster.AddressFacts, changes []Change, err error) {
	var own distro.Addresses
	n, isNode := h.Config.Node(h.Name)
	if isNode {
		if own, err = distro.OfNode(n).Addresses(h.Root, n); err != nil {
			return facts, nil, err
		}
	}
	nameFile := h.underRoot(cmp.Or(own.NameFile, distro.KubeadmFlags))
	kubelet, err := readAll(h.allUnderRoot(own.Kubelet))
	if err != nil {
		return facts, nil, err
	}
	facts.NodeIPs, facts.NodeName = append(own.NodeIPs, nodeIPs(kubelet)...), h.nameToKeep(kubelet)
	if own.NameLine != "" {
		facts.NodeName = n.NodeName()
	}
	files, moves := kubelet, h.Config.Moves
	if len(moves) > 0 {
		if files, err = readAll(h.textFiles(ctx, own)); err != nil {
			return facts, nil, err
		}
		if changes, facts.Unsignable, err = h.reissueCertificates(); err != nil {
			return facts, nil, err
		}
		facts.Unmanaged, facts.NeedsRestart = h.unmanagedFiles(own), h.awaitsReissue(own)
	}
	for _, f := range files {
		text := string(f.Data)
		if isOutdated(text, moves) {
			text = moves.Replace(text)
		}
		if slices.Contains(h.allUnderRoot(own.Files), f.Path) {
			text = h.replaceNames(text, own.Names)
		}
		switch {
		case facts.NodeName == "" || f.Path != nameFile:
		case own.NameLine != "":
			text = strings.TrimRight(text, "\n") + "\n" + own.NameLine + "\n"
		default:
			text = withNodeName(text, facts.NodeName)
		}
		if text != string(f.Data) {
			changes = append(changes, Change{f.Path, []byte(text)})
		}
	}
	for _, c := range changes {
		facts.Outdated = append(facts.Outdated, c.Path)
	}
	if facts.NeedsRestart {
		facts.Outdated = append(facts.Outdated, h.underRoot(own.Certificate))
	}
	return facts, changes, nil
}

// isOutdated reports whether a file has an old address outside etcd's initial cluster. A
// member with data ignores that list, and changing its manifest would restart it.
func isOutdated(text string, moves cluster.Moves) bool {
	initialCluster := regexp.MustCompile(`(?i)initial[-_]cluster(=|: *| +)\S+`)
	return moves.Mentioned(initialCluster.ReplaceAllString(text, ""))
}

// Locate returns where a file is now. It follows links, and finds a manifest that Salvor has
// taken out of the kubelet's directory.
func Locate(path string) string {
	if _, err := os.Lstat(path); err != nil {
		if m, err := node.FindManifest(path); err == nil {
			path = m.Path()
		}
	}
	return node.Resolve(path)
}

// RestorePath is Locate for a file that may have been deleted. Such a file belongs at its own
// path. A manifest comes back disabled, so that its pod starts only when the plan enables it.
func (h Host) RestorePath(path string) string {
	n, _ := h.Config.Node(h.Name)
	isManifest := slices.ContainsFunc(cluster.Roles(), func(r cluster.Role) bool { return n.Component(r).StaticPod == path }) ||
		slices.ContainsFunc(h.Config.Members, func(m cluster.Member) bool { return m.Run.StaticPod == path })
	at := Locate(path)
	if _, err := os.Lstat(at); err == nil || isManifest {
		return at
	}
	return node.Resolve(path)
}

// readAll reads the files that exist, each once.
func readAll(paths []string) ([]Change, error) {
	var out []Change
	var seen []string
	for _, path := range paths {
		at := Locate(path)
		if info, err := os.Stat(at); err == nil && !info.Mode().IsRegular() || slices.Contains(seen, at) {
			continue
		}
		seen = append(seen, at)
		data, err := os.ReadFile(at)
		if errors.Is(err, fs.ErrNotExist) {
			continue
		}
		if err != nil {
			return nil, i18n.Errorf("look for old addresses: %w", err)
		}
		out = append(out, Change{path, data})
	}
	return out, nil
}

func (h Host) underRoot(path string) string { return filepath.Join(h.Root, path) }
