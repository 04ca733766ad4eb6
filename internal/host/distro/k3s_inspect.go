package distro

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

func (k3sServer) NextStart(_ context.Context, root string, m cluster.Member, stored func() bootstrap.Entries) (cluster.NextStart, error) {
	s, err := k3s.OfMember(root, m)
	if errors.Is(err, fs.ErrNotExist) && s.Role == "" {
		return cluster.NextStart{MissingFiles: []string{m.Run.Systemd}, Reset: len(Glob(root, "/", k3s.PathsOf(m).TLS)) == 0}, nil
	}
	if err != nil {
		return cluster.NextStart{}, i18n.Errorf("read the start settings of %s: %w", m.Name, err)
	}
	p := s.Paths()
	next := cluster.NextStart{DataDir: p.Etcd, Forced: k3sResetFiles(s),
		Server: cluster.ServerStart{Datastore: s.Datastore(), Joins: s.Value("server"), ManagedBy: s.ManagedBy()}}
	if node.Resolve(p.Etcd) != node.Resolve(m.DataDir) {
		next.UnexpectedDir = p.Etcd
	}
	if address := s.Address(); address != "" {
		next.PeerURLs, next.ListenURLs = []string{k3s.PeerURL(address)}, []string{k3s.ClientURL(address), k3s.PeerURL(address)}
	}
	for _, file := range append(slices.Clone(s.Files), s.Program) {
		if info, err := os.Stat(filepath.Join(root, file)); err == nil && info.ModTime().After(next.Changed) {
			next.Changed = info.ModTime().UTC()
		}
	}
	if len(Glob(root, "/", p.SQLite)) > 0 {
		next.Server.DatastorePath = p.SQLite
	}
	var tokens []string
	for _, t := range s.Tokens() {
		tokens = append(tokens, t.Value)
		next.Server.Tokens = append(next.Server.Tokens, cluster.ServerToken{ID: bootstrap.TokenID(t.Value), Path: t.Path, Configured: t.Configured})
	}
	data, _ := stored().Open(tokens...) // the token IDs show whether a token is wrong
	next.Server.Obstacles = findK3sObstacles(root, p, data)
	return next, nil
}

// k3sResetFiles returns the files that make a server reset the cluster when it starts.
func k3sResetFiles(s k3s.Settings) (files []string) {
	if s.Bool("cluster-reset") {
		files = append(files, s.Get("cluster-reset").File)
	}
	if path := s.Get("cluster-reset-restore-path"); path.Value != "" {
		files = append(files, path.File)
	}
	return slices.Compact(files)
}

func findK3sObstacles(root string, p k3s.Paths, data bootstrap.Data) (out []cluster.Obstacle) {
	add := func(kind cluster.ObstacleKind, paths ...string) {
		for _, path := range paths {
			out = append(out, cluster.Obstacle{Kind: kind, Path: path})
		}
	}
	add(cluster.ObstacleTombstone, Glob(root, "/", p.Tombstone)...)
	add(cluster.ObstacleReset, Glob(root, "/", p.ResetFlag)...)
	for _, f := range data.Files {
		if path := filepath.Join(p.Server, f.Path); isNewerThanStored(filepath.Join(root, path), f) {
			add(cluster.ObstacleNewerFile, path)
		}
	}
	if cachedCertIsStale(filepath.Join(root, p.DynamicCert), filepath.Join(root, p.Server, bootstrap.ServerCA)) {
		add(cluster.ObstacleStaleCertificate, p.DynamicCert)
	}
	return out
}

// isNewerThanStored makes the comparison of ReconcileBootstrapData in k3s's pkg/cluster/bootstrap.go.
func isNewerThanStored(path string, stored bootstrap.File) bool {
	const toleranceSeconds = 3
	content, readErr := os.ReadFile(path)
	info, err := os.Stat(path)
	return readErr == nil && err == nil && !bytes.Equal(content, stored.Content) && info.ModTime().Unix()-stored.Modified.Unix() >= toleranceSeconds
}

// cachedCertIsStale reports whether the certificate in a cached Secret has expired or is from another CA.
func cachedCertIsStale(cache, authority string) bool {
	var secret struct{ Data map[string][]byte }
	if text, err := os.ReadFile(cache); err != nil || json.Unmarshal(text, &secret) != nil {
		return false
	}
	chain, err := pki.ParsePEM(secret.Data["tls.crt"])
	if err != nil {
		return false
	}
	ca, _ := os.ReadFile(authority) // Issued then fails
	issued, err := pki.Issued(secret.Data["tls.crt"], ca)
	return time.Now().After(chain[0].NotAfter) || err == nil && !issued
}
