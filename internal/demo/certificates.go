package demo

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/pki"
)

// issueAll creates the CA and all certificates, valid at now.
func (c *Cluster) issueAll(now time.Time) error {
	var err error
	if c.authority, err = pki.NewAuthority("etcd-ca", now); err != nil {
		return err
	}
	if err := pki.WriteFile(c.caPath(), c.authority.Certificate()); err != nil {
		return err
	}
	from, until := now.Add(-time.Hour), now.AddDate(1, 0, 0)
	pair, err := c.authority.Issue(pki.Request{Use: pki.Client, CommonName: "salvor-demo-client", NotBefore: from, NotAfter: until})
	if err != nil {
		return err
	}
	if err := pair.Write(c.path("pki", "client.crt"), c.path("pki", "client.key")); err != nil {
		return err
	}
	return c.issueMembers(from, until)
}

func (c *Cluster) issueMembers(from, until time.Time) error {
	for _, m := range c.members {
		for _, use := range []pki.Use{pki.Server, pki.Peer} {
			pair, err := c.authority.Issue(pki.Request{
				Use: use, CommonName: m.name, Hosts: []string{"127.0.0.1", "localhost", m.name},
				NotBefore: from, NotAfter: until,
			})
			if err != nil {
				return i18n.Errorf("issue %s certificate of %s: %w", use, m.name, err)
			}
			if err := pair.Write(c.certPath(m.name, string(use)), c.keyPath(m.name, string(use))); err != nil {
				return err
			}
		}
	}
	return nil
}

// expireCertificates replaces the members' certificates with expired ones. It stores the CA's key beside its
// certificate, as kubeadm does, because a renewal needs it.
func (c *Cluster) expireCertificates(now time.Time) error {
	key, err := c.authority.Key()
	if err != nil {
		return err
	}
	if err := pki.WriteFile(c.path("pki", "ca.key"), key); err != nil {
		return err
	}
	return c.issueMembers(now.AddDate(-1, 0, -1), now.AddDate(0, 0, -1))
}
