package rules

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for CAs that differ between control plane nodes.
const (
	CADiffers         Code = "ca-differs-between-masters"
	EtcdCADiffers     Code = "etcd-ca-differs-between-masters"
	FrontProxyDiffers Code = "front-proxy-ca-differs-between-masters"
)

// caRules detects CAs that differ between control plane nodes.
func caRules() []rule {
	return []rule{
		{
			code: CADiffers, severity: Critical, needs: []Need{NeedIdentity},
			find: findDifferingFile("ca"), params: []string{"file", "groups"},
			title:      "Control plane nodes have different CAs",
			finding:    "The control plane nodes do not have the same CA {file}: {groups}. Each rejects the certificates that the other has signed.",
			repair:     "Find the CA that kubelets and kubeconfigs trust (ConfigMap kube-root-ca.crt). Copy it to every control plane node, and reissue that node's certificates.",
			wrong:      "`kubeadm init phase certs all` on each node: every run creates another CA.",
			messages:   []string{"x509: certificate signed by unknown authority"},
			references: []string{"kubernetes/kubernetes#72026"},
		},
		{
			code: EtcdCADiffers, link: cluster.LinkEtcd, severity: Critical, needs: []Need{NeedIdentity, NeedCertificates},
			find: findEtcdCADiffers, params: []string{"file", "groups"},
			title:    "etcd members trust different CAs",
			finding:  "The etcd CA {file} is not the same everywhere: {groups}. The members reject each other.",
			repair:   "Copy the CA of the majority to the others, and reissue their server and peer certificates.",
			wrong:    "Restoring a snapshot: the members would still reject each other.",
			messages: []string{"x509: certificate signed by unknown authority", "remote error: tls: bad certificate"},
		},
		{
			code: FrontProxyDiffers, severity: Warning, needs: []Need{NeedIdentity},
			find: findDifferingFile("front-proxy-ca"), params: []string{"file", "groups"},
			title:      "Control plane nodes have different front-proxy CAs",
			finding:    "The control plane nodes do not have the same front-proxy CA {file}: {groups}. Whether an aggregated API works depends on the node that handles the request.",
			repair:     "Copy one CA with its key to all control plane nodes, reissue front-proxy-client, and restart the API servers and the pods behind the aggregated APIs.",
			wrong:      "Looking for the fault in the pod behind the aggregated API.",
			messages:   []string{"x509: certificate signed by unknown authority (… \"front-proxy-ca\")"},
			references: []string{"digitalrebar/provision-content#296"},
		},
	}
}

// findDifferingFile returns a detector for a CA or key file that differs between control plane nodes.
func findDifferingFile(name string) func(view.Cluster) []occurrence {
	return func(v view.Cluster) []occurrence {
		var files []heldFile
		for _, k := range kubeHosts(v) {
			for _, f := range k.facts.Identity {
				if f.Name == name && f.Digest.OK {
					files = append(files, heldFile{k.host, f.Path, f.Digest.Value})
				}
			}
		}
		return differingFiles("kubernetes", files)
	}
}

// findEtcdCADiffers finds members that trust different CAs. It compares the control plane nodes' PKI
// first. The members' own CA files count only while some member is not serving, because they can
// differ harmlessly during a CA rotation.
func findEtcdCADiffers(v view.Cluster) []occurrence {
	if out := findDifferingFile("etcd-ca")(v); len(out) > 0 || len(v.InState(cluster.StateServing)) == len(v.Members) {
		return out
	}
	var files []heldFile
	for _, m := range v.Members {
		for _, c := range m.Facts.Certificates {
			if c.OK && c.Value.Use == "ca" && c.Value.SHA256 != "" && !v.HasStrayServer(m.Config.Host) {
				files = append(files, heldFile{m.Config.Name, c.Value.Source, c.Value.SHA256})
				break
			}
		}
	}
	return differingFiles("etcd", files)
}

// heldFile is the copy of a file that a host or a member has.
type heldFile struct{ holder, path, digest string }

// differingFiles returns an occurrence that groups the holders by digest, if the digests differ.
func differingFiles(subject string, files []heldFile) []occurrence {
	holders := map[string][]string{}
	var digests []string
	for _, f := range files {
		if holders[f.digest] == nil {
			digests = append(digests, f.digest)
		}
		holders[f.digest] = append(holders[f.digest], f.holder)
	}
	if len(digests) < 2 {
		return nil
	}
	var groups []string
	for _, d := range digests {
		groups = append(groups, fmt.Sprintf("%s: %s", strings.Join(holders[d], ", "), shortDigest(d)))
	}
	return []occurrence{occurrenceOf(subject, []any{files[len(files)-1].path, strings.Join(groups, "; ")}, verbatim(groups)...)}
}

// shortDigest returns a prefix of a digest that is long enough to distinguish it.
func shortDigest(digest string) string { return digest[:min(16, len(digest))] }
