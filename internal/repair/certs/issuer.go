package certs

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/host/node"
)

// Reissue says what makes a distribution renew a certificate that it has issued.
type Reissue string

// The values of Reissue.
const (
	// AtStart means that every start renews the certificate.
	AtStart Reissue = "at-start"
	// IfMissing means that a start renews the certificate once it has been moved aside.
	IfMissing Reissue = "if-missing"
	// FromSecret means that the file is a copy of a Secret, which has to be renewed too.
	FromSecret Reissue = "from-secret"
)

// addIssued adds the certificates of a distribution that renews them itself.
func (r *reader) addIssued(found distro.Certificates) {
	user := User{Program: found.Issuer}
	addFile := func(path string) { r.addFile(path, "", user) }
	add := func(how Reissue, paths []string, addOne func(path string)) {
		first, firstUnread := len(r.list.Certificates), len(r.list.Unread)
		for _, path := range paths {
			addOne(path)
		}
		for i := first; i < len(r.list.Certificates); i++ {
			r.list.Certificates[i].Reissue = how
		}
		for i := firstUnread; i < len(r.list.Unread); i++ {
			r.list.Unread[i].Reissue = how
		}
	}
	add("", found.CAs, addFile)
	add(IfMissing, found.Kept, addFile)
	add(AtStart, found.Requested, addFile)
	add(AtStart, found.Kubeconfigs, func(path string) { r.addKubeconfig(path, node.Program{}, true) })
	if cache := found.Shared.Cache; cache != "" && r.exists(cache) {
		add(FromSecret, []string{cache}, func(string) { r.addCache(found.Shared, user) })
	}
}

// addCache adds the certificate in a server's copy of the shared Secret.
func (r *reader) addCache(shared distro.SharedCertificate, u User) {
	data, real, err := r.read(shared.Cache)
	if err != nil {
		r.recordUnread(shared.Cache, err)
		return
	}
	chain, err := secretChain(data)
	if err != nil {
		r.recordUnread(shared.Cache, err)
		return
	}
	ca, _, _ := r.read(shared.CA) // without the CA, the issuer is not checked
	trusted, _ := pki.ParsePEM(ca)
	entry := Certificate{Digest: digest(data), Key: real, Untrusted: len(trusted) > 0 && !pki.SignedBy(chain, trusted)}
	r.addCertificate(chain[0], shared.Cache, real, entry, u)
}

// decideReissue plans the restart that renews a certificate, if it is due. One that is not valid yet
// was issued with a wrong clock, because Decide has checked the current one.
func (d *decider) decideReissue(report HostReport, c Certificate) {
	if _, _, ok := d.findSigner(report, c); !ok {
		return
	}
	if report.State(c.Certificate, d.within) != pki.Valid || c.Untrusted {
		t := d.task(report.Host, "")
		t.Reissue = append(t.Reissue, c)
	}
}

// AcceptsPeers reports whether the host's etcd responds, and presents only valid certificates. Without
// them it keeps its connections, but a member that restarts cannot connect again.
func (m HostReport) AcceptsPeers() bool {
	return m.Answers(programEtcd) && !slices.ContainsFunc(m.Ports, func(p Port) bool {
		return p.Program == programEtcd && m.State(p.Certificate, 0) != pki.Valid
	})
}

// FilesInTheWay returns the files to move aside so that the distribution renews the certificate.
func (c Certificate) FilesInTheWay() []string {
	switch {
	case c.Reissue == AtStart:
		return nil
	case c.Key == "" || c.Key == c.RealPath():
		return []string{c.RealPath()}
	}
	return []string{c.RealPath(), c.Key}
}

// StillUsing returns the ports, and the files that the distribution issues, whose certificates have one
// of the given SHA-256 digests.
func (l List) StillUsing(digests []string) (out []string) {
	for _, c := range l.Certificates {
		if c.Reissue != "" && slices.Contains(digests, c.SHA256) {
			out = append(out, c.Source)
		}
	}
	for _, p := range l.Ports {
		if slices.Contains(digests, p.Certificate.SHA256) {
			out = append(out, p.URL)
		}
	}
	return out
}
