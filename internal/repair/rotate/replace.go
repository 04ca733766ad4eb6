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

// role is one CA of a cluster: all that lie at the same paths, or have the same key.
type role struct {
	paths []string
	old   []*x509.Certificate
}

func roles(all []*Machine, clusters string) (out []*role) {
	for _, m := range all {
		for _, f := range m.Files {
			cas := authorities(f.Data)
			if len(cas) == 0 {
				continue
			}
			if f.Path == kubeadmPKI+"ca.crt" { // where workers have it, wherever control planes do
				f.Path = cmp.Or(clusters, f.Path)
			}
			i := slices.IndexFunc(out, func(r *role) bool { return slices.Contains(r.paths, f.Path) || among(r.old, cas[0]) })
			if i < 0 {
				i, out = len(out), append(out, &role{})
			}
			out[i].paths, out[i].old = append(out[i].paths, f.Path), append(out[i].old, cas[0])
		}
	}
	return out
}

// look tells whether a CA has signed anything on the machines, and whether one has its key.
func (r *role) look(all []*Machine) (used, key bool) {
	for _, m := range all {
		key = key || slices.ContainsFunc(r.old, func(c *x509.Certificate) bool { return m.keyOf(c, "") != "" })
		for _, f := range m.Files {
			c, _ := leaf(f)
			used = used || issue{old: r.old}.wants(c)
		}
	}
	return used, key
}

// mend gives the CA that the machines have in its place afterwards, PEM; nil where it stays.
// One that somebody has prolonged only takes the place of its expired copies.
func (r *role) mend(all []*Machine, now time.Time) ([]byte, error) {
	slices.SortStableFunc(r.old, func(a, b *x509.Certificate) int { return b.NotAfter.Compare(a.NotAfter) })
	switch used, key := r.look(all); {
	case !used:
	case !key || now.After(r.old[0].NotAfter) || slices.ContainsFunc(r.old, func(c *x509.Certificate) bool { return !among(r.old[:1], c) }):
		return r.replace(all, key, now)
	case now.After(r.old[len(r.old)-1].NotAfter):
		for _, m := range all {
			m.trust(r.old, certs.PEM(r.old[0].Raw))
		}
	}
	return nil, nil
}

// Replace puts new CAs in the place of those that have expired or are lost, at once: it is for
// a cluster in which nobody talks. Of the machines that are named bare, all files are new.
func Replace(all []*Machine, bare []string, now time.Time) (c Change, err error) {
	i := max(0, slices.IndexFunc(all, func(m *Machine) bool { return m.CA != "" }))
	first := all[i]
	for _, r := range roles(all, first.CA) {
		ca, err := r.mend(all, now)
		if err != nil {
			return c, err
		} else if ca == nil {
			continue
		}
		if c.Warnings = append(c.Warnings, i18n.New("warning.ca-replaced", r.paths[0])); slices.Contains(r.paths, first.CA) {
			c.Old, c.Bundle = r.old, ca
		}
	}
	if len(bare) == 0 && !slices.ContainsFunc(all, func(m *Machine) bool { return len(m.changed) > 0 }) {
		return c, i18n.Errorf("every CA is valid and has its key; `salvor certs renew` renews what they have signed")
	}
	err = c.add(all, func(m *Machine) error {
		if !slices.Contains(bare, m.Host) {
			return nil
		}
		m.set(m.SAKey, first.file(first.SAKey).Data)
		m.set(m.SAPub, first.file(first.SAPub).Data)
		m.changed = nil
		for _, f := range m.Files {
			m.changed = append(m.changed, f.Path)
		}
		if len(m.Missing) > 0 {
			c.Warnings = append(c.Warnings, i18n.New("warning.files-missing", m.Host, strings.Join(m.Missing, ", ")))
		}
		return nil
	})
	return c, err
}

// replace puts the new key where the old one was kept, or else where the CA is at home.
func (r *role) replace(all []*Machine, kept bool, now time.Time) ([]byte, error) {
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
			cas := authorities(f.Data)
			if len(cas) == 0 || !among(r.old, cas[0]) {
				continue
			}
			home := m.CA != "" && filepath.Dir(m.CA) == filepath.Dir(f.Path) || slices.Contains(m.EtcdCAs, f.Path)
			if key := m.keyOf(cas[0], f.Path); key != "" || !kept && home {
				m.set(cmp.Or(key, stem(f.Path)+".key"), ca.Key)
			}
		}
		m.trust(r.old, ca.Cert)
		if err := (issue{old: r.old, by: signer, now: now}).on(m); err != nil {
			return nil, i18n.Errorf("%s: %w", m.Host, err)
		}
	}
	return ca.Cert, nil
}
