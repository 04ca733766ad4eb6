package cluster

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// RecordedIdentity is the cluster's identity as recorded by `salvor setup init`.
type RecordedIdentity struct {
	// KubeSystemUID is the UID of the namespace kube-system, which survives a restore.
	KubeSystemUID string `json:"kubeSystemUID" yaml:"kubeSystemUID"`
	// CA is the fingerprint of the Kubernetes CA certificate.
	CA string `json:"ca,omitempty" yaml:"ca,omitempty"`
	// Revision is the highest etcd revision that was seen.
	Revision int64 `json:"revision,omitempty" yaml:"revision,omitempty"`
}

// Identity distinguishes Kubernetes clusters with the same name. etcd's cluster ID
// cannot: members that start on empty data dirs compute the same one again.
type Identity struct {
	// KubeSystemUID is the UID of the namespace kube-system, which survives a restore.
	KubeSystemUID string `json:"kubeSystemUID,omitempty"`
	// Backup is the newest backup of that cluster, if the UID is from the vault.
	Backup string `json:"backup,omitempty"`
	// Untrusted is true if no configured key has verified that backup's signature.
	Untrusted bool `json:"untrusted,omitempty"`
	// Case is the earlier case that the UID is from, if neither the vault nor salvor.yaml has one.
	Case string `json:"case,omitempty"`
	// Member is the member that the UID is from, if nothing records one. Only a diagnosis sets it.
	Member string `json:"-"`
	// Partial is true if a target did not respond. It may have backups of a newer cluster.
	Partial bool `json:"partial,omitempty"`
	// Revision is a revision that the cluster had reached before its members were last queried, and
	// RevisionIn is where that is recorded.
	Revision   int64  `json:"revision,omitempty"`
	RevisionIn string `json:"revisionIn,omitempty"`
}

// Source names where the UID is recorded.
func (id Identity) Source() i18n.Text {
	switch {
	case id.Backup != "":
		return i18n.Textf("backup %s", id.Backup)
	case id.Case != "":
		return i18n.Textf("case %s", id.Case)
	case id.Member != "":
		return i18n.Verbatim(id.Member)
	}
	return i18n.Verbatim("salvor.yaml")
}

// ExpectedIdentity returns the cluster that the members should hold. The vault comes before
// salvor.yaml: a copy of that file may predate `salvor backup --new-cluster`, and a new one may
// have been written after the cluster was replaced.
func (f Facts) ExpectedIdentity() Identity {
	id, recorded := f.Identity.Value, f.Config.Identity
	// Without an answer from a configured vault, salvor.yaml's identity could be outdated.
	vaultUnasked := f.Config.Vault != nil && !f.Identity.OK && f.Identity.Why == ""
	if id.KubeSystemUID != "" || recorded.KubeSystemUID == "" || vaultUnasked {
		return id
	}
	id.KubeSystemUID, id.Partial = recorded.KubeSystemUID, id.Partial || f.Identity.Why != ""
	if id.Revision == 0 && !id.Partial {
		id.Revision, id.RevisionIn = recorded.Revision, id.Source().String()
	}
	return id
}

// AcceptCommand returns the command that makes the running cluster the expected one.
func (c Config) AcceptCommand() string {
	if c.Vault != nil {
		return "salvor backup --new-cluster"
	}
	return "salvor setup init --new-cluster"
}

// PeerURLs returns the peer URLs of all members.
func (c Config) PeerURLs() (urls []string) {
	for _, m := range c.Members {
		urls = append(urls, m.PeerURLs...)
	}
	return urls
}

// CAs returns the fingerprints of the Kubernetes CA certificates on the hosts, each once.
func (f Facts) CAs() (digests []string) {
	for _, h := range f.Hosts {
		for _, p := range h.Node.Kubernetes.Value.Identity {
			if p.Name == "ca" && p.Digest.OK && !slices.Contains(digests, p.Digest.Value) {
				digests = append(digests, p.Digest.Value)
			}
		}
	}
	return digests
}
