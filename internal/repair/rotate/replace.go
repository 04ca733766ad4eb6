package rotate

import (
	"cmp"
	"crypto/x509"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// role is one of a cluster's CAs: all CA certificates that share a path or a key across hosts.
type role struct {
	paths []string
	old   []*x509.Certificate
}

// groupCAsByRole groups the hosts' CA files. Two files have the same role if they have the same path
// or the same CA. clusterCAPath is the path of the cluster CA on the control plane hosts.
func groupCAsByRole(all []*HostFiles, clusterCAPath string) (out []*role) {
	for _, m := range all {
		for _, f := range m.Files {
			cas := parseCAs(f.Data)
			if len(cas) == 0 {
				continue
			}
			if f.Path == kubeadmPKI+"ca.crt" { // workers keep the cluster CA here, even if control plane hosts use another path
				f.Path = cmp.Or(clusterCAPath, f.Path)
			}
			i := slices.IndexFunc(out, func(r *role) bool { return slices.Contains(r.paths, f.Path) || containsCA(r.old, cas[0]) })
			if i < 0 {
				i, out = len(out), append(out, &role{})
			}
			out[i].paths, out[i].old = append(out[i].paths, f.Path), append(out[i].old, cas[0])
		}
	}
	return out
}

// usage reports whether the CA signed any certificate on the hosts, and whether a host has its key.
func (r *role) usage(all []*HostFiles) (used, hasKey bool) {
	for _, m := range all {
		hasKey = hasKey || slices.ContainsFunc(r.old, func(c *x509.Certificate) bool { return m.keyOf(c, "") != "" })
		for _, f := range m.Files {
			c, _ := leafCertificate(f)
			used = used || reissuer{old: r.old}.shouldReissue(c)
		}
	}
	return used, hasKey
}

// repair replaces a CA that is in use if it has expired, has lost its key or differs between hosts.
// It returns the new CA in PEM, or nil if the CA is kept. If the CA was extended on only some hosts,
// the extended certificate replaces the expired copies.
func (r *role) repair(all []*HostFiles, now time.Time) ([]byte, error) {
	slices.SortStableFunc(r.old, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	used, hasKey := r.usage(all)
	differs := slices.ContainsFunc(r.old, func(c *x509.Certificate) bool { return !containsCA(r.old[:1], c) })
	switch {
	case !used:
	case !hasKey || now.After(r.old[0].NotAfter) || differs:
		return r.replace(all, hasKey, now)
	case now.After(r.old[len(r.old)-1].NotAfter):
		for _, m := range all {
			m.replaceTrustedCAs(r.old, certs.PEM(r.old[0].Raw))
		}
	}
	return nil, nil
}

// Replace replaces the expired or lost CAs in a single stage, so it is meant for a cluster that is
// already down. On the hosts listed in bare, all files are written.
func Replace(all []*HostFiles, bare []string, now time.Time) (c Change, err error) {
	i := max(0, slices.IndexFunc(all, func(m *HostFiles) bool { return m.CA != "" }))
	first := all[i]
	for _, r := range groupCAsByRole(all, first.CA) {
		ca, err := r.repair(all, now)
		if err != nil {
			return c, err
		} else if ca == nil {
			continue
		}
		c.Warnings = append(c.Warnings, i18n.New("warning.ca-replaced",
			"%s will be replaced by a new CA. Every certificate signed by the old one stops working, including on hosts that are not in salvor.yaml. If the old key is stored somewhere else, do not continue.", r.paths[0]))
		if slices.Contains(r.paths, first.CA) {
			c.Old, c.Bundle = r.old, ca
		}
	}
	if len(bare) == 0 && !slices.ContainsFunc(all, func(m *HostFiles) bool { return len(m.changedPaths) > 0 }) {
		return c, i18n.Errorf("every CA is valid and has its key; `salvor cluster certs renew` renews the certificates that they signed")
	}
	err = c.addStages(all, func(m *HostFiles) error {
		if !slices.Contains(bare, m.Host) {
			return nil
		}
		m.set(m.SAKey, first.file(first.SAKey).Data)
		m.set(m.SAPub, first.file(first.SAPub).Data)
		m.changedPaths = nil
		for _, f := range m.Files {
			m.changedPaths = append(m.changedPaths, f.Path)
		}
		if len(m.Missing) > 0 {
			c.Warnings = append(c.Warnings, i18n.New("warning.files-missing",
				"The API server on %s will not start without these files, which you must restore manually: %s",
				m.Host, strings.Join(m.Missing, ", ")))
		}
		return nil
	})
	return c, err
}

// replace creates a new CA and reissues its certificates. The new key goes wherever the old one was.
// If no host had it (keyExists is false), it goes to the hosts whose API server or etcd uses the CA.
func (r *role) replace(all []*HostFiles, keyExists bool, now time.Time) ([]byte, error) {
	ca, err := certs.NewCA(r.old[0], now)
	if err != nil {
		return nil, err
	}
	signer, err := certs.NewSigner(ca.Cert, ca.Key)
	if err != nil {
		return nil, err
	}
	for _, m := range all {
		for _, f := range m.Files {
			cas := parseCAs(f.Data)
			if len(cas) == 0 || !containsCA(r.old, cas[0]) {
				continue
			}
			usedByControlPlane := m.CA != "" && filepath.Dir(m.CA) == filepath.Dir(f.Path) || slices.Contains(m.EtcdCAs, f.Path)
			if key := m.keyOf(cas[0], f.Path); key != "" || !keyExists && usedByControlPlane {
				m.set(cmp.Or(key, stem(f.Path)+".key"), ca.Key)
			}
		}
		m.replaceTrustedCAs(r.old, ca.Cert)
		if err := (reissuer{old: r.old, signer: signer, now: now}).apply(m); err != nil {
			return nil, i18n.Errorf("%s: %w", m.Host, err)
		}
	}
	return ca.Cert, nil
}
