// Package rotate works out the files of all machines for another CA or service-account key.
// Since every machine must get the same, keys pass through the coordinator's memory, as
// they do for a backup. It changes no file of a cluster.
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
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Machine is what one holds of a cluster's trust.
type Machine struct {
	Host  string        `json:"host"`
	At    time.Time     `json:"at"`
	Files []bundle.File `json:"files"`
	// CA is the file by which its API server knows clients, SAKey signs tokens and SAPub
	// checks them. Manifest is the controller manager's.
	CA       string `json:"ca,omitempty"`
	SAKey    string `json:"saKey,omitempty"`
	SAPub    string `json:"saPub,omitempty"`
	Manifest string `json:"manifest,omitempty"`
	// EtcdCAs are the files that its etcd trusts.
	EtcdCAs []string `json:"etcdCAs,omitempty"`
	// HasKeys tells a control plane that has some left.
	HasKeys bool `json:"hasKeys,omitempty"`
	// ChecksKubelets tells an API server that does, by CAs which it reads at its start.
	ChecksKubelets bool `json:"checksKubelets,omitempty"`
	// Missing are files that its API server is told to read, and that nobody can make anew.
	Missing []string `json:"missing,omitempty"`

	changed []string
}

// Collect reads them on this machine.
func Collect(ctx context.Context, cfg cluster.Config, name string) (*Machine, error) {
	n, _ := cfg.Node(name)
	list := certs.Read(ctx, cfg, name, "")
	m := &Machine{Host: name, At: list.At, Manifest: n.ControllerManager.StaticPod}
	if i := slices.IndexFunc(list.Unread, func(u certs.Unread) bool { return u.Denied }); i >= 0 {
		return nil, i18n.Errorf("%s: %s", list.Unread[i].Path, list.Unread[i].Why)
	}
	paths, err := m.named(n)
	for _, c := range list.Certificates {
		if strings.HasPrefix(c.Source, "/home/") && len(c.Users) == 0 {
			continue // who keeps access is the operator's to say
		}
		paths = append(paths, c.Place(), c.Key)
		if c.CA() && slices.ContainsFunc(c.Users, func(u certs.User) bool { return u.Program == "etcd" }) {
			m.EtcdCAs = append(m.EtcdCAs, resolved(c.Place()))
		}
	}
	for _, path := range paths {
		err = errors.Join(err, m.read(resolved(path), resolved(path)))
	}
	return m, err
}

// named are the files of a node that hold no certificate of their own.
func (m *Machine) named(n cluster.Node) ([]string, error) {
	if n.Host == "" {
		return nil, nil
	}
	paths := []string{m.Manifest, "/etc/kubernetes/kubelet.conf", kubeadmPKI + "ca.crt", kubeadmPKI + "ca.key", "/etc/kubernetes/ssl/ca.crt"}
	programs, err := config.Programs("")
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

// resolved is empty for what does not exist.
func resolved(path string) string {
	if to, err := filepath.EvalSymlinks(path); err == nil && path != "" {
		return to
	}
	return ""
}

func (m *Machine) read(from, as string) error {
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

func (m *Machine) file(path string) *bundle.File {
	if i := slices.IndexFunc(m.Files, func(f bundle.File) bool { return f.Path == path }); i >= 0 {
		return &m.Files[i]
	}
	return &bundle.File{}
}

// set gives a file another content; a new one is for the owner of the machine's keys alone.
func (m *Machine) set(path string, data []byte) {
	if like := m.file(m.SAKey); m.file(path).Path == "" {
		m.Files = append(m.Files, bundle.File{Path: path, Mode: 0o600, UID: like.UID, GID: like.GID})
	}
	f := m.file(path)
	if !bytes.Equal(f.Data, data) && !slices.Contains(m.changed, path) {
		m.changed = append(m.changed, path)
	}
	f.Data = data
}

// Stage are the files that change at one time, by host and in their order.
type Stage map[string][]bundle.File

// stage makes a change on all machines.
func stage(all []*Machine, change func(*Machine) error) (Stage, error) {
	s := Stage{}
	for _, m := range all {
		if err := change(m); err != nil {
			return nil, i18n.Errorf("%s: %w", m.Host, err)
		}
		for _, path := range m.changed {
			f := *m.file(path)
			f.Modified = time.Time{}
			s[m.Host] = append(s[m.Host], f)
		}
		m.changed = nil
	}
	return s, nil
}
