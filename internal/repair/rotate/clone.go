package rotate

import (
	"crypto/x509"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/kube/kubeconfig"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// Node identifies a kubeadm control plane node in its files.
type Node struct{ Name, Member, Address string }

// Clone derives a control plane node's files from those of another node, which preserves manual
// edits.
type Clone struct {
	From, To Node
	// Manifests are the paths of the static pods to copy.
	Manifests []string
	// Member is the etcd member of the node that gets the files.
	Member cluster.Member
	Now    time.Time
}

const kubeletClient = "/var/lib/kubelet/pki/kubelet-client-current.pem"

// Files returns the node's files in groups that only work together, such as a certificate
// and its key. Each certificate has a new key; the CAs and the service-account key are copied.
func (c Clone) Files(source []bundle.File) ([][]bundle.File, error) {
	m := &HostFiles{Files: source}
	var groups [][]bundle.File
	var manifests []bundle.File
	for _, f := range c.wanted(m) {
		group, err := c.derive(m, f)
		if err != nil {
			return nil, i18n.Errorf("derive %s: %w", f.Path, err)
		}
		if slices.Contains(c.Manifests, f.Path) {
			manifests = append(manifests, group...)
		} else if len(group) > 0 {
			groups = append(groups, group)
		}
	}
	return slices.AppendSeq(groups, slices.Chunk(manifests, 1)), nil // manifests last: a pod starts as soon as its manifest exists
}

// wanted returns the files that every control plane node needs.
func (c Clone) wanted(m *HostFiles) []bundle.File {
	var manifestText strings.Builder
	for _, path := range c.Manifests {
		manifestText.Write(m.file(path).Data)
	}
	always := slices.Concat(c.Manifests, []string{kubeletClient, "/etc/kubernetes/admin.conf", "/etc/kubernetes/kubelet.conf",
		"/var/lib/kubelet/config.yaml", "/var/lib/kubelet/kubeadm-flags.env"})
	return slices.DeleteFunc(slices.Clone(m.Files), func(f bundle.File) bool {
		return !slices.Contains(always, f.Path) && !strings.HasPrefix(f.Path, kubeadmPKI) && !strings.Contains(manifestText.String(), "="+f.Path)
	})
}

// derive returns the node's version of a file, with its key. It returns nothing for the key
// of a certificate, which must never be copied.
func (c Clone) derive(m *HostFiles, f bundle.File) ([]bundle.File, error) {
	f.Modified = time.Time{}
	if f.Path == kubeletClient && f.Link != "" { // the kubelet can only rotate this file if it is a symbolic link
		target := *m.file(filepath.Join(filepath.Dir(f.Path), filepath.Base(f.Link)))
		target.Path = strings.Replace(kubeletClient, "current", "first", 1)
		f.Link = target.Path
		group, err := c.derive(m, target)
		return append(group, f), err
	}
	if old, embedded := leafCertificate(f); old != nil {
		return c.reissue(m, f, old, embedded)
	}
	if slices.ContainsFunc(m.Files, func(o bundle.File) bool { x, _ := leafCertificate(o); return x != nil && certs.HoldsKey(f.Data, x) }) {
		return nil, nil
	}
	var err error
	f.Data = c.rename(f.Data)
	if f.Path == c.Member.Run.StaticPod && f.Link == "" {
		f.Data, err = RequireData(f.Data, c.Member)
	}
	return []bundle.File{f}, err
}

// RequireData changes an etcd manifest so that the member starts only if it has a WAL, in which
// case etcd ignores the changed flags. Without one, it must join an existing cluster but knows
// no peer to ask.
//
// An empty member must not bootstrap a new cluster, nor rejoin under its old ID: it would vote
// without the writes that it has acknowledged. etcd notices that only until the next election.
func RequireData(manifest []byte, m cluster.Member) ([]byte, error) {
	out, _, err := staticpod.WithFlags(manifest, cmdline.IsBootstrapFlag,
		[]string{"--initial-cluster=" + cluster.InitialCluster([]cluster.Member{m}), "--initial-cluster-state=existing"})
	return out, err
}

// rename replaces the address and names of c.From with those of c.To.
func (c Clone) rename(data []byte) []byte {
	text := cluster.Moves{{From: c.From.Address, To: c.To.Address}}.Replace(string(data))
	text = regexp.MustCompile(`(system:node:|--hostname-override=)`+regexp.QuoteMeta(c.From.Name)+`\b`).ReplaceAllString(text, "${1}"+c.To.Name)
	return []byte(regexp.MustCompile(`--name=`+regexp.QuoteMeta(c.From.Member)+`\b`).ReplaceAllString(text, "--name="+c.To.Member))
}

// reissue returns a certificate or kubeconfig for the node, with a new key.
func (c Clone) reissue(m *HostFiles, f bundle.File, old *x509.Certificate, embedded bool) ([]bundle.File, error) {
	signer, ok := m.signerOf(old)
	if !ok {
		return nil, i18n.Errorf("%s does not have the key of the CA %q", c.From.Name, old.Issuer.CommonName)
	}
	p, err := signer.Sibling(old, map[string]string{c.From.Name: c.To.Name, c.From.Address: c.To.Address, "system:node:" + c.From.Name: "system:node:" + c.To.Name}, c.Now)
	switch {
	case err != nil:
	case embedded:
		f.Data, err = kubeconfig.Renew(f.Path, c.rename(f.Data), p.Cert, p.Key)
	case certs.HoldsKey(f.Data, old):
		f.Data = append(p.Cert, p.Key...)
	default:
		key := *m.file(m.keyOf(old, f.Path))
		if key.Path == "" {
			return nil, nil // nothing can use it
		}
		key.Data, key.Modified, f.Data = p.Key, time.Time{}, p.Cert
		return []bundle.File{key, f}, nil
	}
	return []bundle.File{f}, err
}

// signerOf returns the CA that has signed a certificate, if the host has its key.
func (m *HostFiles) signerOf(c *x509.Certificate) (certs.Signer, bool) {
	for _, f := range m.Files {
		for _, ca := range parseCAs(f.Data) {
			if c.CheckSignatureFrom(ca) != nil {
				continue
			}
			if s, err := certs.NewSigner(f.Data, m.file(m.keyOf(ca, f.Path)).Data); err == nil {
				return s, true
			}
		}
	}
	return certs.Signer{}, false
}

// IsShared reports whether a file must be the same on all control plane nodes.
func IsShared(f bundle.File) bool {
	return strings.HasPrefix(f.Path, kubeadmPKI) && (len(parseCAs(f.Data)) > 0 || filepath.Base(f.Path) == "sa.pub")
}
