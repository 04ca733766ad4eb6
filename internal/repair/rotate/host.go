// Package rotate computes the files that each host needs for a new CA or service account key. All
// hosts must get the same keys, so these pass through the coordinator's memory, as they do for a
// backup. The package does not modify the cluster's files.
package rotate

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// HostFiles are one host's certificates, keys and kubeconfigs.
type HostFiles struct {
	Host  string        `json:"host"`
	At    time.Time     `json:"at"`
	Files []bundle.File `json:"files"`
	// CA is the path of the API server's client CA. SAKey signs service account tokens, and SAPub
	// verifies them. Manifest is the controller manager's static pod manifest.
	CA       string `json:"ca,omitempty"`
	SAKey    string `json:"saKey,omitempty"`
	SAPub    string `json:"saPub,omitempty"`
	Manifest string `json:"manifest,omitempty"`
	// EtcdCAs are the CA files that the host's etcd trusts.
	EtcdCAs []string `json:"etcdCAs,omitempty"`
	// HasKeys is true if the host still has the cluster CA's key or the service account key.
	HasKeys bool `json:"hasKeys,omitempty"`
	// ChecksKubelets is true if the API server verifies kubelet certificates. It reads that CA
	// only at startup.
	ChecksKubelets bool `json:"checksKubelets,omitempty"`
	// KubeVIP is true if kube-vip uses one of the files.
	KubeVIP bool `json:"kubeVIP,omitempty"`
	// CalicoToken is the token of Calico's CNI plugin, and APIServerSince the start of the API server's process. Each is
	// absent if it is unknown.
	CalicoToken    string    `json:"calicoToken,omitempty"`
	APIServerSince time.Time `json:"apiServerSince,omitzero"`
	// Missing are the files that the API server is configured to read and that cannot be regenerated.
	Missing []string `json:"missing,omitempty"`

	changedPaths []string
}

// Collect reads the files on this host.
func Collect(ctx context.Context, cfg cluster.Config, name string) (*HostFiles, error) {
	n, _ := cfg.Node(name)
	list := certs.Read(ctx, cfg, name, "")
	m := &HostFiles{Host: name, At: list.At, Manifest: n.ControllerManager.StaticPod}
	if i := slices.IndexFunc(list.Unread, func(u certs.Unread) bool { return u.Denied }); i >= 0 {
		return nil, i18n.Errorf("%s: %s", list.Unread[i].Path, list.Unread[i].Explain())
	}
	server, _ := node.Component{Program: string(cluster.RoleAPIServer), Run: n.APIServer}.Process() // its start stays unknown
	m.APIServerSince = server.Since
	m.CalicoToken, _ = kubeconfig.Token(calicoKubeconfig) // CheckCalico treats a missing token as unknown
	paths, err := m.extraPaths(n)
	for _, c := range list.Certificates {
		if strings.HasPrefix(c.Source, "/home/") && len(c.Users) == 0 {
			continue // the operator decides which users keep their access
		}
		paths = append(paths, c.RealPath(), c.Key)
		m.KubeVIP = m.KubeVIP || slices.ContainsFunc(c.Users, func(u certs.User) bool { return u.Program == certs.ProgramKubeVIP })
		if c.CA() && slices.ContainsFunc(c.Users, func(u certs.User) bool { return u.Program == "etcd" }) {
			m.EtcdCAs = append(m.EtcdCAs, resolved(c.RealPath()))
		}
	}
	for _, path := range paths {
		err = errors.Join(err, m.read(resolved(path), resolved(path)))
	}
	return m, err
}

// extraPaths returns the node's files that the certificate list may not include.
func (m *HostFiles) extraPaths(n cluster.Node) ([]string, error) {
	if n.Host == "" {
		return nil, nil
	}
	paths := []string{m.Manifest, "/etc/kubernetes/kubelet.conf", kubeadmPKI + "ca.crt", kubeadmPKI + "ca.key", "/etc/kubernetes/ssl/ca.crt"}
	programs, err := node.Programs("")
	for _, p := range programs {
		if p.Name == string(cluster.RoleAPIServer) {
			m.ChecksKubelets = p.Flags["kubelet-certificate-authority"] != ""
			m.CA, m.SAKey, m.SAPub = resolved(p.Flags["client-ca-file"]), resolved(p.Flags["service-account-signing-key-file"]), resolved(p.Flags["service-account-key-file"])
		}
		paths = append(paths, p.Flags["kubeconfig"])
	}
	m.HasKeys = m.SAKey+resolved(kubeadmPKI+"ca.key")+resolved("/etc/kubernetes/ssl/ca.key") != ""
	return append(paths, m.SAKey, m.SAPub), err
}

// resolved returns a path with symbolic links resolved, or "" if it does not exist.
func resolved(path string) string {
	if to, err := filepath.EvalSymlinks(path); err == nil && path != "" {
		return to
	}
	return ""
}

// read adds the file at from to m.Files under the path as, unless from is empty or as is already there.
func (m *HostFiles) read(from, as string) error {
	if from == "" || m.file(as).Path != "" {
		return nil
	}
	info, err := os.Stat(from)
	if err != nil {
		return err
	}
	f := bundle.File{Path: as, Mode: info.Mode().Perm(), Modified: info.ModTime()}
	if own, ok := info.Sys().(*syscall.Stat_t); ok {
		f.UID, f.GID = int(own.Uid), int(own.Gid)
	}
	f.Data, err = os.ReadFile(from)
	m.Files = append(m.Files, f)
	return err
}

// file returns the collected file at path. If there is none, it returns an empty File, whose Path is "".
func (m *HostFiles) file(path string) *bundle.File {
	if i := slices.IndexFunc(m.Files, func(f bundle.File) bool { return f.Path == path }); i >= 0 {
		return &m.Files[i]
	}
	return &bundle.File{}
}

// set replaces a file's content. A new file gets mode 0600 and the service account key's owner.
func (m *HostFiles) set(path string, data []byte) {
	if like := m.file(m.SAKey); m.file(path).Path == "" {
		m.Files = append(m.Files, bundle.File{Path: path, Mode: 0o600, UID: like.UID, GID: like.GID})
	}
	f := m.file(path)
	if !bytes.Equal(f.Data, data) && !slices.Contains(m.changedPaths, path) {
		m.changedPaths = append(m.changedPaths, path)
	}
	f.Data = data
}

// Stage is the files that change together, by host, in the order in which to write them.
type Stage map[string][]bundle.File

// applyStage applies a change to all hosts and returns the files that it modified.
func applyStage(all []*HostFiles, change func(*HostFiles) error) (Stage, error) {
	s := Stage{}
	for _, m := range all {
		if err := change(m); err != nil {
			return nil, i18n.Errorf("%s: %w", m.Host, err)
		}
		for _, path := range m.changedPaths {
			f := *m.file(path)
			f.Modified = time.Time{}
			s[m.Host] = append(s[m.Host], f)
		}
		m.changedPaths = nil
	}
	return s, nil
}
