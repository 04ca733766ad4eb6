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
	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/hazard"
)

// hazardBudget bounds the reading of one candidate's objects.
const hazardBudget = 8 * time.Second

// hazardLeast is the time with which it is not worth to begin.
const hazardLeast = 500 * time.Millisecond

// scanned is what a reading of objects gave; err tells why it gave nothing.
type scanned struct {
	hazards cluster.Known[cluster.Hazards]
	err     error
}

// readHazards reads the objects of one db, if there is time, and closes them.
func (m machine) readHazards(ctx context.Context, objects *datadir.Objects) scanned {
	if end, ok := ctx.Deadline(); ok && time.Until(end) < hazardLeast {
		objects.Close()
		return scanned{hazards: cluster.Unknown[cluster.Hazards]("no time was left to read its objects: look again with a larger --budget")}
	}
	ctx, cancel := context.WithTimeout(ctx, hazardBudget)
	defer cancel()
	return gently(ctx, scanned{hazards: tooLate[cluster.Hazards]()}, func() scanned {
		defer objects.Close()
		h, err := m.scan(ctx, objects)
		return scanned{cluster.From(h, err), err}
	})
}

// scan reads all objects of a db.
func (m machine) scan(ctx context.Context, objects *datadir.Objects) (cluster.Hazards, error) {
	scan := hazard.New(m.inputs())
	err := objects.Each(ctx, func(key, value []byte) error {
		scan.Add(string(key), value)
		return nil
	})
	if err != nil {
		return cluster.Hazards{}, err
	}
	return scan.Done(), nil
}

// inputs is what lies on this machine that data is held against.
func (m machine) inputs() hazard.Inputs {
	in := hazard.Inputs{Encryption: cluster.Unknown[kube.Encryption]("no encryption configuration is known on this host"),
		TokenKey: cluster.Unknown[[]byte]("there is no sa.pub on this host"), Now: time.Now()}
	for _, node := range m.cfg.Kubernetes.Nodes {
		in.Inventory = append(in.Inventory, node.NodeName())
	}
	if h, ok := m.cfg.Host(m.host); !ok || h.Via == cluster.ViaChild {
		return in // what lies in /etc here is not its own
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
		if _, sealed := f.Pod.Value.Flag("encryption-provider-config"); !sealed {
			in.Encryption = cluster.Is(kube.Encryption{Identity: true})
		}
	}
	if s, seen := m.serverCommand(); seen && !hasServer(manifests.Value) {
		if _, sealed := s.Flag("encryption-provider-config"); !sealed {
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

// minorOf reads the minor version from an image's tag ("…:v1.34.2"); 0 when it
// has none.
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

// deviceOf is the file system that a file lies on; 0 when it cannot be told.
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
