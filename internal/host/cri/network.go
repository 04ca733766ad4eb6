package cri

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	cri "k8s.io/cri-api/pkg/apis/runtime/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Network is the CNI configuration with which a runtime creates the next pod.
type Network struct {
	Name string
	// Plugins are the programs that it runs, and Dirs the directories that it searches for them.
	Plugins, Dirs []string
}

// Network returns the configuration that containerd has loaded. It is zero for the runtimes that do not report one.
func (c *Client) Network(ctx context.Context) Network {
	ctx, cancel := context.WithTimeout(ctx, requestTimeout)
	defer cancel()
	r, _ := c.runtime.Status(ctx, &cri.StatusRequest{Verbose: true}) // a failure reports none
	return parseNetwork(r.GetInfo()["cniconfig"])
}

// parseNetwork reads the JSON of a ConfigResult (containerd/go-cni types.go).
func parseNetwork(text string) (n Network) {
	var loaded struct {
		PluginDirs []string
		Networks   []struct {
			IFName string
			Config struct {
				Name    string
				Plugins []struct{ Network plugin }
			}
		}
	}
	_ = json.Unmarshal([]byte(text), &loaded) // it stays empty
	for _, network := range loaded.Networks {
		if network.IFName == podInterface {
			n.Name, n.Dirs = network.Config.Name, loaded.PluginDirs
		}
		for _, p := range network.Config.Plugins {
			n.Plugins = append(n.Plugins, p.Network.programs()...)
		}
	}
	return n
}

const podInterface = "eth0"

type plugin struct {
	Type string
	IPAM struct{ Type string }
}

// programs returns the plugin, and the one from which it gets addresses. Other plugins than these may assign them without a program.
func (p plugin) programs() []string {
	if p.IPAM.Type != "" && slices.Contains([]string{"bridge", "ptp", "macvlan", "ipvlan", "calico"}, p.Type) {
		return []string{p.Type, p.IPAM.Type}
	}
	return []string{p.Type}
}

// MissingPlugin returns the first plugin that none of the directories has. It returns "" if none of those can be seen.
func (n Network) MissingPlugin() string {
	mayHave := func(name string) bool {
		return slices.ContainsFunc(n.Dirs, func(dir string) bool {
			_, err := os.Stat(filepath.Join(dir, name))
			return !errors.Is(err, fs.ErrNotExist)
		})
	}
	i := slices.IndexFunc(n.Plugins, func(name string) bool { return !mayHave(name) })
	if i < 0 || !mayHave(".") {
		return ""
	}
	return n.Plugins[i]
}

// ResultDir is where the CNI library keeps a file NETWORK-SANDBOX-INTERFACE for each pod that has got its network.
const ResultDir = "/var/lib/cni/results"

// IsUntried reports whether some of the sandboxes have a result in a directory, and all of those are from another network.
func (n Network) IsUntried(resultDir string, sandboxIDs []string) (untried bool) {
	results, _ := os.ReadDir(resultDir) // without results, nothing is known against it
	for _, r := range results {
		rest, isOfPod := strings.CutSuffix(r.Name(), "-"+podInterface)
		network, id, _ := strings.CutLast(rest, "-")
		if !isOfPod || !slices.Contains(sandboxIDs, id) {
			continue
		}
		if network == n.Name {
			return false
		}
		untried = n.Name != ""
	}
	return untried
}

// TriedNetworkFile has the name of the network that a host's last canary pod has used. Its result is deleted with the pod.
func TriedNetworkFile(h cluster.Host) string { return filepath.Join(h.StatePath(), "canary-network") }
