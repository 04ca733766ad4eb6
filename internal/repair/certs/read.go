package certs

import (
	"context"
	"crypto/x509"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/config"
)

const (
	kubernetesDir = "/etc/kubernetes"
	kubeletPKI    = "/var/lib/kubelet/pki"
	// maxFile is more than any certificate file or kubeconfig has.
	maxFile = 4 << 20
	// madeBy stands in the names of CAs that programs of Kubernetes make for one
	// certificate and forget: host-ca@1767312000 (client-go, util/cert).
	madeBy = "-ca@"
	// maxFolder is how many files a folder of a control plane's certificates has at
	// most: a system's store of public CAs has more.
	maxFolder = 100
)

// reader gathers one machine's certificates.
type reader struct {
	root string
	list List
	// parsed are those of the list, and infos their files, by the same index.
	parsed []*x509.Certificate
	infos  []fs.FileInfo
	// folders are where certificates of this control plane lie.
	folders []string
}

// Read lists the certificates of the configuration's control plane on this machine,
// whether anything runs or not, and asks its ports for what they show. root is put
// before every path and empty but in tests; with one, no port is asked.
func Read(ctx context.Context, cfg cluster.Config, host, root string) List {
	r := &reader{root: root, list: List{At: time.Now().UTC(), Certificates: []Certificate{}}}
	programs := r.programs(cfg, host)
	for _, p := range programs {
		r.program(p)
	}
	r.configured(cfg, host)
	if whole(cfg, host) {
		r.usual()
		r.list.Validity = r.validity()
	}
	for i := 0; i < len(r.folders); i++ {
		r.folder(r.folders[i])
	}
	r.sign()
	if root == "" {
		r.ports(ctx, programs)
	}
	slices.SortStableFunc(r.list.Certificates, func(a, b Certificate) int { return strings.Compare(a.Source, b.Source) })
	return r.list
}

// whole tells whether the machine belongs to this control plane, and not only some
// processes on it, as those of a demo do.
func whole(cfg cluster.Config, host string) bool {
	if _, ok := cfg.Node(host); ok {
		return true
	}
	return slices.ContainsFunc(cfg.Members, func(m cluster.Member) bool { return m.Host == host && m.Run.Process == nil })
}

func (r *reader) programs(cfg cluster.Config, host string) []config.Program {
	var out []config.Program
	if whole(cfg, host) {
		found, err := config.Programs(r.root)
		if err != nil {
			r.list.Unread = append(r.list.Unread, Unread{Path: "units and manifests", Why: err.Error(), Denied: errors.Is(err, fs.ErrPermission)})
		}
		out = found
	}
	for _, m := range cfg.Members {
		if m.Host != host || m.Run.Process == nil {
			continue
		}
		p, err := config.ProgramOf(*m.Run.Process)
		if err != nil {
			r.miss(m.Name, err)
		}
		out = append(out, p)
	}
	return out
}

// program takes what a program's settings name.
func (r *reader) program(p config.Program) {
	for _, f := range pairs() {
		if path := p.Flags[f.cert]; path != "" {
			r.file(path, p.Flags[f.key], User{Program: p.Name, Reloads: true})
			r.around(path)
		}
	}
	for _, f := range authorities() {
		if path := p.Flags[f.flag]; path != "" {
			key := ""
			if f.flag == "cluster-signing-cert-file" {
				key = p.Flags["cluster-signing-key-file"]
			}
			r.file(path, key, User{Program: p.Name, Reloads: f.reloads})
			r.around(path)
		}
	}
	for _, f := range kubeconfigs() {
		if path := p.Flags[f]; path != "" {
			r.kubeconfig(path, p, true)
		}
	}
	if p.Name == programKubelet {
		r.kubelet(p)
	}
}

// kubelet takes what a kubelet keeps by itself: its client certificate, which it
// renews while it runs, and the one that it serves with.
func (r *reader) kubelet(p config.Program) {
	dir := p.Flags["cert-dir"]
	if dir == "" {
		dir = kubeletPKI
	}
	for _, name := range []string{"kubelet-client-current.pem", "kubelet-server-current.pem", "kubelet.crt"} {
		if path := filepath.Join(dir, name); r.there(path) && (name != "kubelet.crt" || p.Flags["tls-cert-file"] == "") {
			r.file(path, "", User{Program: p.Name}) // it may have written them itself since it began
		}
	}
	if p.Flags["kubeconfig"] == "" && r.there(kubernetesDir+"/kubelet.conf") {
		r.kubeconfig(kubernetesDir+"/kubelet.conf", p, true)
	}
}

// from is a program that reads a file when it starts, and never again.
func (r *reader) from(path string, p config.Program) User {
	info, err := os.Stat(r.at(r.real(path)))
	return User{Program: p.Name, Former: err == nil && !p.Since.IsZero() && info.ModTime().After(p.Since)}
}

// configured takes what salvor.yaml names.
func (r *reader) configured(cfg cluster.Config, host string) {
	for _, m := range cfg.Members {
		if m.Host != host {
			continue
		}
		for _, path := range []string{m.Certificates.Server, m.Certificates.Peer} {
			r.known(path, "", User{Program: programEtcd, Reloads: true})
		}
		for _, path := range []string{m.Certificates.CA, m.Certificates.PeerCA} {
			r.known(path, "", User{Program: programEtcd})
		}
	}
	client := cfg.On(host).Client
	r.known(client.Cert, client.Key, User{Program: programSalvor, Reloads: true})
	r.known(client.CA, "", User{Program: programSalvor, Reloads: true})
	if n, ok := cfg.Node(host); ok && n.Kubeconfig != "" && r.there(n.Kubeconfig) {
		r.kubeconfig(n.Kubeconfig, config.Program{Name: programSalvor}, true)
	}
}

// known takes a file that the configuration names; one that is not there is no
// news where the programs themselves name others.
func (r *reader) known(path, key string, u User) {
	if path != "" && r.there(path) {
		r.file(path, key, u)
		r.around(path)
	}
}

// usual takes what is there and that no program names: the kubeconfigs of people.
func (r *reader) usual() {
	for _, pattern := range []string{kubernetesDir + "/admin.conf", kubernetesDir + "/super-admin.conf", kubernetesDir + "/controller-manager.conf",
		kubernetesDir + "/scheduler.conf", "/root/.kube/config", "/home/*/.kube/config"} {
		found, err := filepath.Glob(r.at(pattern))
		if err != nil {
			continue
		}
		for _, f := range found {
			path := "/" + strings.TrimPrefix(strings.TrimPrefix(f, r.root), "/")
			r.kubeconfig(path, config.Program{}, strings.HasPrefix(path, kubernetesDir))
		}
	}
}

func (r *reader) at(path string) string { return filepath.Join(r.root, path) }

func (r *reader) there(path string) bool {
	_, err := os.Lstat(r.at(path))
	return err == nil
}

// around notes that more of the control plane's certificates may lie beside one.
func (r *reader) around(path string) {
	if dir := filepath.Dir(path); r.there(dir) && !slices.Contains(r.folders, dir) {
		r.folders = append(r.folders, dir)
	}
}

// folder takes what lies beside the certificates that programs name, such as
// kubeadm's healthcheck-client.crt.
func (r *reader) folder(dir string) {
	entries, err := os.ReadDir(r.at(dir))
	if err != nil {
		r.miss(dir, err)
		return
	}
	if len(entries) > maxFolder || dir == kubeletPKI { // a kubelet keeps its former ones there
		return
	}
	for _, e := range entries {
		path := filepath.Join(dir, e.Name())
		switch filepath.Ext(path) {
		case ".crt", ".pem", ".cert":
		default:
			continue
		}
		if data, _, err := r.read(path); err == nil && strings.Contains(string(data), "-----BEGIN CERTIFICATE-----") {
			r.file(path, "", User{})
		}
	}
}
