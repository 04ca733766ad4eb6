package remedy

import (
	"crypto/x509"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/host/logscan"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// restoreCredentials repairs the certificates and keys among a program's recorded files. Each is judged by
// its own content, and one that has changed but is fit for its purpose stays.
func (d *draft) restoreCredentials(p cluster.Program, recorded []setup.Item) {
	recorded = slices.DeleteFunc(slices.Clone(recorded), func(i setup.Item) bool { return i.Unknown || i.Absent || !i.IsPEM() })
	var pairs [][2]setup.Item
	for _, good := range recorded {
		key := slices.IndexFunc(recorded, good.Fits)
		isKeyOfLeaf := slices.ContainsFunc(recorded, func(c setup.Item) bool { return c.Fits(good) && !c.IsCA() })
		switch {
		case key >= 0 && !good.IsCA():
			pairs = append(pairs, [2]setup.Item{good, recorded[key]})
		case !isKeyOfLeaf:
			isMissed := func(ca setup.Item) bool {
				return d.file(ca.Name).Fits(good) && !d.file(ca.Name).Fits(d.file(good.Name))
			}
			d.restoreSingle(p, good, slices.ContainsFunc(recorded, isMissed) || d.leadsToOtherUser(good, recorded))
		}
	}
	for _, pair := range pairs { // the CAs are in place now
		d.restorePair(p, pair[0], pair[1])
	}
}

// leadsToOtherUser reports whether a recorded link now leads to a certificate with another name than it did.
func (d *draft) leadsToOtherUser(link setup.Item, recorded []setup.Item) bool {
	i := slices.IndexFunc(recorded, func(target setup.Item) bool { return link.Link != "" && target.Name == link.Target() })
	if i < 0 {
		return false
	}
	good, now := recorded[i].Certificate(), d.file(link.Name).Certificate()
	return good != nil && now != nil && good.Subject.CommonName != now.Subject.CommonName
}

// restoreSingle repairs a CA, a CA's key, a signing key or a link to a certificate. needed is true for a
// key without which a CA has none, and for a link that leads to another user's certificate.
func (d *draft) restoreSingle(p cluster.Program, good setup.Item, needed bool) {
	v, resolved := setup.Versions{Good: good, Now: d.host.File(good.Name)}, d.file(good.Name)
	if !v.Differ() || d.edits(good.Name) {
		return
	}
	evidence := d.evidence(p)
	switch {
	case needed, !resolved.IsIntact(), d.restoresPKI && !good.IsCA():
	case v.ReplacesCA() && !d.restoresPKI && logscan.IsAboutTLS(evidence): // write says why it refuses
	case strings.Contains(evidence, good.Name) && (!v.Now.IsCA() || d.addsUnusedCAs(v.Now, good)) && v.Now.Link == "":
	default:
		return
	}
	d.revert(p, []setup.Versions{v})
}

// restorePair repairs a certificate and its key, which may be in one file. It replaces only the one that does not fit.
func (d *draft) restorePair(p cluster.Program, certificate, key setup.Item) {
	versions := func(good ...setup.Item) (changed []setup.Versions) {
		for _, g := range slices.CompactFunc(good, func(a, b setup.Item) bool { return a.Name == b.Name }) {
			if v := (setup.Versions{Good: g, Now: d.host.File(g.Name)}); v.Differ() {
				changed = append(changed, v)
			}
		}
		return changed
	}
	if len(versions(certificate, key)) == 0 || d.edits(certificate.Name) || d.edits(key.Name) {
		return
	}
	nowCertificate, nowKey := d.file(certificate.Name), d.file(key.Name)
	good, now := certificate.Certificate(), nowCertificate.Certificate()
	accepted := now != nil && d.isAccepted(p, good, now)
	if accepted && nowCertificate.Fits(nowKey) {
		d.restoreAccess(p, versions(certificate, key))
		return
	}
	if accepted && nowCertificate.Fits(key) && certificate.Name != key.Name {
		d.revert(p, versions(key))
		return
	}
	// What is left of a newer pair shows a renewal, which the recorded pair would undo.
	model, renewed := good, now == nil && nowKey.IsIntact() && !certificate.Fits(nowKey)
	if now != nil && now.NotAfter.After(good.NotAfter) && d.sameIssuer(good, now) {
		renewed = true
		if accepted && now.Subject.CommonName == good.Subject.CommonName {
			model = now
		}
	}
	if pair, ok := d.successor(model, now); ok && (renewed || d.Trouble.At.After(good.NotAfter)) {
		d.writeIssued(p, certificate, key, pair)
		return
	}
	d.revert(p, versions(certificate, key))
}

// isAccepted reports whether nothing speaks against a certificate that has replaced a good one.
func (d *draft) isAccepted(p cluster.Program, good, now *x509.Certificate) bool {
	evidence := d.evidence(p)
	missingName := logscan.MissingName(evidence)
	otherUser := good.Subject.CommonName != now.Subject.CommonName && strings.Contains(evidence, `"`+now.Subject.CommonName)
	switch {
	case d.Trouble.At.After(now.NotAfter) && good.NotAfter.After(now.NotAfter), otherUser:
		return false
	case missingName != "" && good.VerifyHostname(missingName) == nil && now.VerifyHostname(missingName) != nil:
		return false
	}
	ca, known := d.recordedIssuer(good)
	trusted, _ := pki.ParsePEM(d.file(ca.Name).Data)
	otherIssuer := known && !pki.SignedBy([]*x509.Certificate{now}, trusted)
	return !otherIssuer || !d.restoresPKI && !logscan.RejectsIssuer(evidence)
}

// restoreAccess gives sound files their recorded owner and mode, if an error says that they cannot be read.
func (d *draft) restoreAccess(p cluster.Program, changed []setup.Versions) {
	for _, v := range changed {
		if v.Good = v.Good.With(v.Now.Data); v.Differ() && strings.Contains(d.evidence(p), v.Now.Name+": permission denied") {
			d.revert(p, []setup.Versions{v})
		}
	}
}

// sameIssuer reports whether the CA of a recorded certificate has also signed another.
func (d *draft) sameIssuer(recorded, other *x509.Certificate) bool {
	ca, known := d.recordedIssuer(recorded)
	if !known {
		return setup.SameIssuer(recorded, other)
	}
	trusted, _ := pki.ParsePEM(ca.Data)
	return pki.SignedBy([]*x509.Certificate{other}, trusted)
}

// recordedIssuer returns the recorded CA that signed a certificate.
func (d *draft) recordedIssuer(c *x509.Certificate) (setup.Item, bool) {
	for _, ca := range d.record.Files() {
		if trusted, _ := pki.ParsePEM(ca.Data); ca.IsCA() && pki.SignedBy([]*x509.Certificate{c}, trusted) {
			return ca, true
		}
	}
	return setup.Item{}, false
}

// successor issues a certificate like model, if its CA's key is on the host. It is valid for at least as
// long as the one that it replaces, which may be nil.
func (d *draft) successor(model, replaced *x509.Certificate) (pki.Pair, bool) {
	ca, known := d.recordedIssuer(model)
	signer, err := d.signer(ca.Name)
	if !known || err != nil {
		return pki.Pair{}, false
	}
	pair, err := signer.Successor(model, d.Trouble.At, d.lifetime(signer, model, replaced))
	return pair, err == nil
}

// lifetime returns the validity period for the successor of model, so that it does not expire before replaced.
func (d *draft) lifetime(signer certs.Signer, model, replaced *x509.Certificate) time.Duration {
	usual := certs.Lifetime(model, signer.Certificate, 0)
	if replaced == nil {
		return usual
	}
	return max(usual, replaced.NotAfter.Sub(d.Trouble.At))
}

// writeIssued writes a new certificate and its key, with the owners and modes of the given files.
func (d *draft) writeIssued(p cluster.Program, certificate, key setup.Item, pair pki.Pair) {
	files := []setup.Item{certificate.With(pair.Cert), key.With(pair.Key)}
	if certificate.Name == key.Name {
		files = []setup.Item{certificate.With(slices.Concat(pair.Cert, pair.Key))}
	}
	d.issued = append(d.issued, certificate.Name, key.Name)
	d.write(p, i18n.Textf("reissue %s with the cluster's CA", filepath.Base(certificate.Name)), files...)
}

// unexpired returns a kubeconfig with a new client certificate, if its own has expired and can be renewed.
func (d *draft) unexpired(kubeconfig setup.Item) setup.Item {
	c := kubeconfig.Certificate()
	if c == nil || kubeconfig.IsPEM() || d.Trouble.At.Before(c.NotAfter) {
		return kubeconfig
	}
	pair, ok := d.successor(c, nil)
	if !ok {
		return kubeconfig
	}
	d.issued = append(d.issued, kubeconfig.Name)
	return kubeconfig.WithClient(pair)
}
