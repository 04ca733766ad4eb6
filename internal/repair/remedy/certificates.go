package remedy

import (
	"bytes"
	"crypto/x509/pkix"
	"io/fs"
	"net/netip"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/host/staticpod"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// reissue replaces a program's certificates that are lost, or do not fit their key, their CA or the API's addresses.
func (d *draft) reissue(p cluster.Program) {
	n, _ := d.host.Config.Node(d.host.Name)
	layout := distro.OfNode(n).Layout(d.host.Root, n)
	if layout.Combined != nil {
		return
	}
	used := d.host.Files(p)
	for _, dir := range layout.PKIDirs {
		for _, c := range layout.Certificates {
			name := filepath.Join(dir, c.File)
			if c.Authority != "" && slices.ContainsFunc(used, func(i setup.Item) bool { return i.Name == name }) {
				if d.file(name).Lost() || d.isClusterCA(dir, c, layout) {
					d.reissueOne(p, dir, c)
				}
			}
		}
	}
}

// isClusterCA reports whether c's CA has issued any of the host's certificates. If not, the CA itself may be wrong.
func (d *draft) isClusterCA(dir string, c distro.CertificateFile, layout distro.Layout) bool {
	return slices.ContainsFunc(layout.Certificates, func(other distro.CertificateFile) bool {
		issued, _ := pki.Issued(d.file(filepath.Join(dir, other.File)).Data, d.file(filepath.Join(dir, c.Authority)).Data)
		return issued && other.Authority == c.Authority
	})
}

func (d *draft) reissueOne(p cluster.Program, dir string, c distro.CertificateFile) {
	file := func(name string) setup.Item { return d.file(filepath.Join(dir, name)) }
	certificate, key, ca := file(c.File), file(c.Key), file(c.Authority)
	signer, err := d.signer(ca.Name)
	if err != nil || d.edits(certificate.Name) {
		return
	}
	old, _ := pki.ParsePEM(certificate.Data)
	issued, _ := pki.Issued(certificate.Data, ca.Data)
	fits, _ := pki.KeyMatches(certificate.Data, key.Data)
	subject, names := d.identityOf(c.Role, p)
	missingName := logscan.MissingName(d.evidence(p))
	pair := pki.Pair{Cert: certificate.Data, Key: key.Data}
	switch {
	case certificate.Lost() && subject.CommonName != "":
		pair, err = signer.Issue(subject, names, d.Trouble.At)
		if len(names) > 0 {
			d.Warnings = append(d.Warnings, i18n.Textf("The new %s is valid only for %s.", c.File, strings.Join(names, ", ")))
		}
	case len(old) == 0 || key.Unknown:
	case issued && !fits, !issued && logscan.RejectsIssuer(d.evidence(p)):
		pair, err = signer.Successor(old[0], d.Trouble.At, d.lifetime(signer, old[0], old[0]))
	case issued && missingName != "" && c.Role == "apiserver" && slices.Contains([]cluster.LinkName{cluster.LinkEndpoint, cluster.LinkServices}, d.Trouble.Link) && old[0].VerifyHostname(missingName) != nil:
		pair.Cert, err = signer.AddNames(pair.Cert, []string{missingName})
	}
	if err != nil || bytes.Equal(pair.Cert, certificate.Data) {
		return
	}
	files := []setup.Item{certificate.With(pair.Cert)}
	if !bytes.Equal(pair.Key, key.Data) {
		files = append(files, key.With(pair.Key))
	}
	d.issued = append(d.issued, certificate.Name, key.Name)
	d.write(p, i18n.Textf("reissue %s with the cluster's CA", c.File), files...)
}

// identityOf returns the subject and names that kubeadm gives a certificate (cmd/kubeadm/app/phases/certs).
func (d *draft) identityOf(role string, p cluster.Program) (subject pkix.Name, names []string) {
	n, _ := d.host.Config.Node(d.host.Name)
	switch role {
	case "front-proxy-client":
		subject.CommonName = role
	case "apiserver-etcd-client":
		subject.CommonName = "kube-" + role
	case "apiserver-kubelet-client":
		subject = pkix.Name{CommonName: "kube-" + role, Organization: []string{"system:masters"}}
	case "apiserver":
		pod, err := staticpod.Read(d.file(p.Manifest).Data)
		if err != nil {
			return subject, nil
		}
		subject.CommonName, names = "kube-apiserver", []string{n.NodeName(), "localhost", "127.0.0.1", "kubernetes", "kubernetes.default", "kubernetes.default.svc"}
		flags := cmdline.Flags(pod.Main().Argv())
		for _, raw := range []string{n.API, d.host.Config.Kubernetes.LoadBalancer, flags["service-account-issuer"]} {
			if u, err := url.Parse(raw); err == nil && u.Hostname() != "" && !slices.Contains(names, u.Hostname()) {
				names = append(names, u.Hostname())
			}
		}
		for services := range strings.SplitSeq(flags["service-cluster-ip-range"], ",") {
			if prefix, err := netip.ParsePrefix(services); err == nil {
				names = append(names, prefix.Masked().Addr().Next().String())
			}
		}
	}
	return subject, names
}

// issueKubeletCertificate replaces a kubelet's lost client certificate, if the CA's key is on the host.
func (d *draft) issueKubeletCertificate(p cluster.Program) {
	n, _ := d.host.Config.Node(d.host.Name)
	settings, current := d.kubelet(p), distro.OfNode(n).Layout(d.host.Root, n).KubeletClient.File
	if !d.file(current).Lost() || !bytes.Contains(d.file(settings.Flags["kubeconfig"]).Data, []byte(current)) {
		return
	}
	signer, err := d.signer(settings.ClientCA)
	if err != nil {
		return
	}
	pair, err := signer.Issue(pkix.Name{CommonName: "system:node:" + n.NodeName(), Organization: []string{"system:nodes"}}, nil, d.Trouble.At)
	if err != nil {
		return
	}
	// The kubelet rotates the certificate only if it finds a link.
	file := d.file(strings.Replace(current, "current", d.Trouble.At.UTC().Format("2006-01-02-15-04-05"), 1)).With(slices.Concat(pair.Cert, pair.Key))
	link := setup.Item{Name: current, Link: file.Name, Mode: fs.ModePerm, UID: file.UID, GID: file.GID}
	d.issued = append(d.issued, file.Name)
	d.write(p, i18n.Textf("reissue %s with the cluster's CA", filepath.Base(current)), link, file)
}

func (d *draft) signer(ca string) (certs.Signer, error) {
	return certs.NewSigner(d.file(ca).Data, d.file(keyOf(ca)).Data)
}
