package k3s

import (
	"cmp"
	"path/filepath"
	"strings"
)

// ServerName returns the name from which a server derives that of its etcd member.
func (s Settings) ServerName() string {
	return strings.ToLower(cmp.Or(s.Value("node-name"), s.hostname))
}

// NodeName returns the node's name in Kubernetes.
func (s Settings) NodeName() string {
	if id := s.content(NodeIDFile); id != "" && s.Bool("with-node-id") {
		return s.ServerName() + "-" + id
	}
	return s.ServerName()
}

// CRI returns the path of the container runtime's socket.
func (s Settings) CRI() string {
	if s.Bool("docker") {
		return "/run/k3s/cri-dockerd/cri-dockerd.sock"
	}
	return filepath.Clean(strings.TrimPrefix(cmp.Or(s.Value("container-runtime-endpoint"), DefaultCRI), "unix://"))
}
