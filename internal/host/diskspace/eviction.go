package diskspace

import (
	"cmp"
	"math"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize"

	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/host/node"
)

// The highest default threshold for a file system, which is that of imagefs.available.
const (
	kubeletDefault = "imagefs.available<15%"
	k3sDefault     = "imagefs.available<5%"
)

// evictionThreshold returns the free space below which the kubelet of the host at root evicts pods,
// or zero if it does not watch this file system. It uses the highest threshold for all file systems of
// the kubelet and the runtime, because only the runtime knows which of them is its imagefs.
func evictionThreshold(root string, s Space) (bytes int64) {
	thresholds, dirs := kubeletThresholds(root)
	watched := slices.ContainsFunc(dirs, func(dir string) bool {
		device, _ := stat(filepath.Join(root, dir))
		return device == s.Device
	})
	if !watched {
		return 0
	}
	for threshold := range strings.SplitSeq(thresholds, ",") {
		if signal, value, _ := strings.Cut(threshold, "<"); strings.HasSuffix(signal, "fs.available") {
			bytes = max(bytes, parseThreshold(strings.TrimSpace(value), s.Size))
		}
	}
	return bytes
}

// kubeletThresholds returns the hard and soft thresholds in the syntax of --eviction-hard, and the
// directories that they apply to. There are none on a host without a kubelet.
func kubeletThresholds(root string) (thresholds string, dirs []string) {
	hostname, _ := os.Hostname() // only for %H in a unit
	kubelet := node.ReadKubelet(root, hostname, "")
	flags, hard := kubelet.Flags, cmp.Or(joinThresholds(kubelet.EvictionHard), kubeletDefault)
	if server, err := k3s.Load(root, "k3s"); err == nil {
		flags, hard = server.Args("kubelet-arg"), k3sDefault
		dirs = append(dirs, cmp.Or(server.Path("data-dir"), k3s.DefaultDataDir))
	} else if !kubelet.Found {
		return "", nil
	}
	dirs = append(dirs, cmp.Or(flags["root-dir"], "/var/lib/kubelet"), "/var/lib/containerd", "/var/lib/docker", "/var/lib/containers")
	return cmp.Or(flags["eviction-hard"], hard) + "," + cmp.Or(flags["eviction-soft"], joinThresholds(kubelet.EvictionSoft)), dirs
}

func joinThresholds(bySignal map[string]string) string {
	var all []string
	for signal, value := range bySignal {
		all = append(all, signal+"<"+value)
	}
	return strings.Join(all, ",")
}

// parseThreshold converts a percentage or a quantity such as 10Gi to bytes. As for the kubelet,
// 100% disables a threshold (pkg/kubelet/eviction/helpers.go). An invalid one counts as zero.
func parseThreshold(value string, size int64) int64 {
	if number, isPercentage := strings.CutSuffix(value, "%"); isPercentage {
		percent, err := strconv.ParseFloat(number, 64)
		if valid := err == nil && percent > 0 && percent < 100; !valid {
			return 0
		}
		return int64(float64(size) * percent / 100)
	}
	bytes, _ := humanize.ParseBytes(value)
	return int64(min(bytes, math.MaxInt64/2))
}
