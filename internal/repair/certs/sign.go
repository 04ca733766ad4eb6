package certs

// findSigners records the issuing CA of each certificate. If a CA has several certificates, it
// prefers one whose key is on this host, and then the one that expires last.
func (r *reader) findSigners() {
	for i, c := range r.parsed {
		best := -1
		for j, ca := range r.parsed {
			if i == j || !ca.IsCA || r.list.Certificates[i].SelfSigned || c.CheckSignatureFrom(ca) != nil {
				continue
			}
			if best < 0 || r.isBetterSigner(j, best) {
				best = j
			}
		}
		if best < 0 {
			continue
		}
		entry, ca := &r.list.Certificates[i], r.list.Certificates[best]
		entry.Signer, entry.SignerPublicKey = ca.Source, ca.PublicKey
		if ca.Key == "" && !entry.CA() { // another host will have to sign its replacement
			entry.DER = c.Raw
		}
	}
}

// isBetterSigner reports whether the listed CA at index a is preferable to the one at index b.
func (r *reader) isBetterSigner(a, b int) bool {
	x, y := r.list.Certificates[a], r.list.Certificates[b]
	if (x.Key != "") != (y.Key != "") {
		return x.Key != ""
	}
	return x.NotAfter.After(y.NotAfter)
}
