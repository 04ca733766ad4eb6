package k3s

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Datastore returns where the server keeps the cluster's data at its next start
// (assignManagedDriver in k3s's pkg/cluster/managed.go).
func (s Settings) Datastore() cluster.Datastore {
	endpoint := s.Value("datastore-endpoint")
	switch {
	case s.HasEtcdData():
		return cluster.DatastoreEtcd
	case strings.HasPrefix(endpoint, "sqlite:"):
		return cluster.DatastoreSQLite
	case endpoint != "":
		return cluster.DatastoreExternal
	case s.Bool("cluster-init") || s.Value("server") != "":
		return cluster.DatastoreEtcd
	}
	return cluster.DatastoreSQLite
}

// HasEtcdData reports whether the server has a WAL directory. The data dir itself proves nothing,
// because a server on SQLite creates it too.
func (s Settings) HasEtcdData() bool { return s.exists(cluster.Member{DataDir: s.Paths().Etcd}.WAL()) }

// ManagedBy returns "Rancher" if Rancher provisions the node, and otherwise "".
func (s Settings) ManagedBy() string {
	if slices.Contains(s.Files, filepath.Join(s.DropInDir(), "50-rancher.yaml")) {
		return "Rancher"
	}
	return ""
}
