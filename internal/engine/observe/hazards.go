package observe

import (
	"context"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/observe/probe"
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/hazard"
)

// hazardTimeout limits the time to scan the objects of one candidate.
const hazardTimeout = 8 * time.Second

// minHazardTime is the least remaining time for which a scan is worth starting.
const minHazardTime = 500 * time.Millisecond

// scanResult is the result of scanning a db's objects. err is set if the scan failed.
type scanResult struct {
	hazards cluster.Known[cluster.Hazards]
	err     error
}

// readHazards scans the objects of one db if there is enough time, and closes them.
func (m localHost) readHazards(ctx context.Context, objects *datadir.Objects) scanResult {
	if end, ok := ctx.Deadline(); ok && time.Until(end) < minHazardTime {
		objects.Close()
		return scanResult{hazards: cluster.Unknown[cluster.Hazards]("no time left to scan its objects: retry with a larger --budget")}
	}
	ctx, cancel := context.WithTimeout(ctx, hazardTimeout)
	defer cancel()
	return probe.AtLowPriority(ctx, scanResult{hazards: probe.TimedOut[cluster.Hazards]()}, func() scanResult {
		defer objects.Close()
		h, err := m.scan(ctx, objects)
		return scanResult{cluster.From(h, err), err}
	})
}

// Scan reads all objects of a db.
func (m localHost) scan(ctx context.Context, objects *datadir.Objects) (cluster.Hazards, error) {
	scan := hazard.New(m.hazardInputs())
	err := objects.Each(ctx, func(key, value []byte) error {
		scan.Add(string(key), value)
		return nil
	})
	if err != nil {
		return cluster.Hazards{}, err
	}
	return scan.Done(), nil
}

// hazardInputs returns the host's settings and keys that the objects are checked against.
func (m localHost) hazardInputs() hazard.Inputs {
	in := hazard.Inputs{Encryption: cluster.Unknown[kube.Encryption]("no encryption configuration is known on this host"),
		TokenKey: cluster.Unknown[[]byte]("there is no sa.pub on this host"), Now: time.Now()}
	for _, node := range m.cfg.Kubernetes.Nodes {
		in.Inventory = append(in.Inventory, node.NodeName())
	}
	if h, ok := m.cfg.Host(m.host); !ok || h.Via == cluster.ViaChild {
		return in // a child host does not own the files in /etc
	}
	manifests := cluster.From(m.manifests())
	for _, f := range manifests.Value {
		if !f.Pod.OK || !strings.HasPrefix(f.Pod.Value.Name, "kube-apiserver") {
			continue
		}
		in.Minor = minorOf(f.Pod.Value.Image)
		if o, ok := f.Pod.Value.Flag("etcd-servers-overrides"); ok {
			in.Stores = append(in.Stores, "API server: "+f.Path+", --etcd-servers-overrides="+o)
		}
		if _, encrypted := f.Pod.Value.Flag("encryption-provider-config"); !encrypted {
			in.Encryption = cluster.Is(kube.Encryption{Identity: true})
		}
	}
	if s, seen := m.apiServerCommand(); seen && !hasAPIServerManifest(manifests.Value) {
		if _, encrypted := s.Flag("encryption-provider-config"); !encrypted {
			in.Encryption = cluster.Is(kube.Encryption{Identity: true})
		}
	}
	if path := m.encryptionPath(manifests); path != "" {
		b, err := m.read(path)
		if err == nil {
			var e kube.Encryption
			e, err = kube.ReadEncryption(b)
			in.Encryption = cluster.From(e, err)
		} else {
			in.Encryption = cluster.Unknown[kube.Encryption]("%v", err)
		}
	}
	for _, dir := range m.pkiDirs() {
		if b, err := m.read(filepath.Join(dir, "sa.pub")); err == nil {
			in.TokenKey = cluster.Is(b)
			break
		}
	}
	return in
}

// minorOf returns the Kubernetes minor version in an image tag ("…:v1.34.2"), or 0 if there is none.
func minorOf(image string) int {
	_, tag, ok := strings.Cut(image[strings.LastIndexByte(image, '/')+1:], ":")
	if !ok {
		return 0
	}
	parts := strings.SplitN(strings.TrimPrefix(tag, "v"), ".", 3)
	if len(parts) < 2 || parts[0] != "1" {
		return 0
	}
	n, err := strconv.Atoi(parts[1])
	if err != nil {
		return 0
	}
	return n
}

// deviceOf returns the device number of a file's file system, or 0 if it is unknown.
func deviceOf(path string) uint64 {
	info, err := os.Stat(path)
	if err != nil {
		return 0
	}
	if st, ok := info.Sys().(*syscall.Stat_t); ok {
		return uint64(st.Dev)
	}
	return 0
}
