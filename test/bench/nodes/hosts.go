package main

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"path/filepath"
	"slices"
	"time"

	"golang.org/x/crypto/ssh/knownhosts"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/engine/observe/local"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/transport"
)

// startCluster serves the hosts until ctx is done, and writes their salvor.yaml to dir.
func (b bench) startCluster(ctx context.Context, dir string, nodes int) error {
	f, err := lostMajority(ctx, nodes)
	if err != nil {
		return err
	}
	identity, knownHosts := filepath.Join(dir, "identity"), filepath.Join(dir, "known_hosts")
	key, err := newKey(identity)
	if err != nil {
		return err
	}
	cfg, files, port := f.Config, evidence(node.JournalLines), 0
	cfg.Hosts = nil
	var known []byte
	for i, h := range f.Hosts {
		serve := func(rw io.ReadWriter) error {
			return transport.Serve(ctx, rw, methods(f, i, files), transport.ServeOptions{Version: b.version, ReadOnly: true})
		}
		// All hosts use one port, because discovered workers inherit it.
		if port, err = listen(ctx, address(i), port, func(c net.Conn) { serveSSH(c, key, serve) }); err != nil {
			return err
		}
		at := fmt.Sprint(address(i), ":", port)
		known = fmt.Appendln(known, knownhosts.Line([]string{at}, key.PublicKey()))
		cfg.Hosts = append(cfg.Hosts, cluster.Host{Name: h.Name, Via: cluster.ViaSSH, Address: "root@" + at, Identities: []string{identity}, KnownHosts: knownHosts})
	}
	if b.unlisted {
		cfg = cfg.ControlPlanes()
	}
	text, err := config.Render(cfg, nil)
	return errors.Join(err, os.WriteFile(knownHosts, known, 0o600), os.WriteFile(filepath.Join(dir, "salvor.yaml"), text, 0o600))
}

// methods returns the answers of the host with the given index.
func methods(f cluster.Facts, i int, files []local.EvidenceFile) transport.Methods {
	answer := func(value func() any) transport.Method {
		return func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) { return value(), nil }
	}
	return transport.Methods{
		"observe": answer(func() any {
			h := f.Hosts[i]
			h.Reached.Value.Clock = time.Now()
			return h
		}),
		"evidence": func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
			return rpc.CompressFiles(slices.Clone(files[2:]))
		},
		"journals": func(_ context.Context, raw json.RawMessage, _ func(transport.Progress)) (any, error) {
			var q struct{ Lines int }
			if err := json.Unmarshal(raw, &q); err != nil {
				return nil, err
			}
			journals := slices.Clone(files[:2])
			for j, f := range journals {
				journals[j].Data = f.Data[:len(f.Data)*q.Lines/node.JournalLines]
			}
			return rpc.CompressFiles(journals)
		},
		"kubelet": answer(func() any {
			return discover.Kubelet{Node: f.Config.Kubernetes.Nodes[i], Addresses: []string{address(i)}, Server: f.Config.Kubernetes.LoadBalancer, CAs: [][]byte{{1}}}
		}),
		"stored-nodes": answer(func() any {
			var nodes []cluster.StoredNode
			for j, h := range f.Hosts {
				nodes = append(nodes, cluster.StoredNode{Name: h.Name, Address: address(j), Renewed: f.At})
			}
			return nodes
		}),
	}
}

// evidence returns files like those of a worker: two journals and eleven small files.
func evidence(logLines int) []local.EvidenceFile {
	text := func(lines int) (b []byte) {
		for range lines {
			b = fmt.Appendf(b, `%s worker kubelet[812]: status_manager.go:1045] "Failed to get status for pod" err="the server was unable to return a response in the time allotted" podUID=%q pod="default/web-%.10s"`+"\n",
				time.Now().Format(time.RFC3339Nano), rand.Text(), rand.Text())
		}
		return b
	}
	files := []local.EvidenceFile{{Name: "journal-kubelet.txt", Data: text(logLines)}, {Name: "journal-containerd.txt", Data: text(logLines)}}
	for _, name := range []string{"units.txt", "containers.json", "kernel.txt", "mounts.txt", "fstab.txt",
		"files/var/lib/kubelet/config.yaml", "files/var/lib/kubelet/kubeadm-flags.env", "files/etc/systemd/system/kubelet.service.d/10-kubeadm.conf",
		"certificates/etc/kubernetes/pki/ca.crt", "certificates/var/lib/kubelet/pki/kubelet.crt", "certificates/var/lib/kubelet/pki/kubelet-client-current.pem"} {
		files = append(files, local.EvidenceFile{Name: name, Data: text(6)})
	}
	return files
}
