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
			if best < 0 || r.better(j, best) {
				best = j
			}
		}
		if best < 0 {
			continue
		}
		own, ca := &r.list.Certificates[i], r.list.Certificates[best]
		if own.Signer, own.SignerPublicKey = ca.Source, ca.PublicKey; ca.Key == "" && !own.CA() {
			own.DER = c.Raw
		}
	}
}

func (r *reader) better(a, b int) bool {
	x, y := r.list.Certificates[a], r.list.Certificates[b]
	if (x.Key != "") != (y.Key != "") {
		return x.Key != ""
	}
	return x.NotAfter.After(y.NotAfter)
}
