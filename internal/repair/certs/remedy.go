package certs

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// RenewCommand renews every certificate other than a CA.
const RenewCommand = "salvor cluster certs renew"

// Remedy returns the command that replaces one of the host's certificates, or that explains how to.
func (l List) Remedy(c cluster.Certificate) string {
	ownedByDistribution := slices.ContainsFunc(l.Certificates, func(c Certificate) bool { return c.Reissue != "" })
	switch {
	case c.Use != useCA:
		return RenewCommand
	case ownedByDistribution:
		return "k3s certificate rotate-ca --help"
	case l.At.After(c.NotAfter):
		return "salvor cluster certs new-ca --source vault:newest"
	case l.isRotatable(c):
		return "salvor cluster certs rotate-ca prepare"
	}
	return "salvor explain ca-expired"
}

// isRotatable reports whether a CA belongs to neither etcd nor the front proxy, which a rotation leaves alone.
func (l List) isRotatable(ca cluster.Certificate) bool {
	signsForEtcd := slices.ContainsFunc(l.Ports, func(p Port) bool { return p.Program == programEtcd && p.Certificate.Issuer == ca.Subject })
	name := ca.Source + " " + ca.Subject
	return !signsForEtcd && !strings.Contains(name, "etcd") && !strings.Contains(name, "front-proxy")
}
