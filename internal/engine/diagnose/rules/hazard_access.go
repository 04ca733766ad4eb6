package rules

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for data that does not match the certificates and tokens in use.
const (
	HazardCA     Code = "hazard-authority-differs"
	HazardTokens Code = "hazard-service-account-key-differs"
	HazardAdmin  Code = "hazard-admin-without-rights"
)

// hazardAccessRules detects data that does not match the certificates and tokens in use.
func hazardAccessRules() []rule {
	return []rule{
		{
			code: HazardCA, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardCA, params: []string{"file", "host"},
			transient:  true,
			title:      "Data belongs to another CA",
			finding:    "{subject}: the data records a different CA than {file} on {host}. Kubelets and kubeconfigs from that time would not trust this API server.",
			repair:     "Restore the PKI directory from the time of the backup.",
			wrong:      "Running `kubeadm init` before the restore.",
			references: []string{"k0sproject/k0sctl#971", "kubernetes/kubeadm#2027"},
		},
		{
			code: HazardTokens, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardTokens, params: []string{"why"},
			transient:  true,
			title:      "Tokens in the data were signed with another key",
			finding:    "{subject}: the ServiceAccount tokens in the data do not match the key on the hosts: {why}. Pods would get 401.",
			repair:     "Restore sa.key and sa.pub from the time of the backup.",
			wrong:      "Deleting all token Secrets afterwards.",
			references: []string{"kubernetes/kops#7054"},
		},
		{
			code: HazardAdmin, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardAdmin, params: []string{"file", "groups"},
			transient: true,
			title:     "admin.conf would have no permissions",
			finding:   "{subject}: {file} belongs to the group {groups}, which has no permissions in this data: kubectl would get Forbidden for everything.",
			repair:    "Salvor adds the binding to data from before Kubernetes 1.29. For other data, keep super-admin.conf available, because its group system:masters needs no binding. If you do not have it, create it after the restore with `kubeadm init phase kubeconfig super-admin`. Then bind the group again.",
			wrong:     "Mistaking Forbidden for a broken API server.",
		},
	}
}

// hazardCA finds data that records a different CA than the one on the hosts.
func hazardCA(v view.Cluster, data restoreData) []occurrence {
	a := data.hazards.Authority
	if !a.OK {
		return nil
	}
	for _, k := range kubeHosts(v) {
		for _, f := range k.facts.Identity {
			if f.Name == "ca" && f.Digest.OK && f.Digest.Value != a.Value {
				return data.report([]any{f.Path, k.host}, i18n.Textf("the data records CA %s, but %s on %s is %s", shortDigest(a.Value), f.Path, k.host, shortDigest(f.Digest.Value)))
			}
		}
	}
	return nil
}

func hazardTokens(_ view.Cluster, data restoreData) []occurrence {
	if t := data.hazards.TokensSigned; t.OK && !t.Value {
		return data.report([]any{t.Explain()}, i18n.Textf("a stored ServiceAccount token cannot be verified: %s", t.Explain()))
	}
	return nil
}

// hazardAdmin finds data in which admin.conf would have no permissions. Since Kubernetes 1.29, kubeadm
// grants them through a ClusterRoleBinding that older data lacks.
func hazardAdmin(v view.Cluster, data restoreData) []occurrence {
	if data.hazards.Objects == 0 {
		return nil
	}
	for _, k := range kubeHosts(v) {
		for _, c := range k.facts.Certs {
			groups := groupsOf(c.Certificate.Value.Subject)
			if c.Role != "kubeconfig" || !c.Certificate.OK || !strings.HasSuffix(c.Path, "/admin.conf") || len(groups) == 0 || isClusterAdmin(groups, data.hazards.Admins) {
				continue
			}
			return data.report([]any{c.Path, strings.Join(groups, ", ")},
				i18n.Textf("%s on %s has subject %s; the data grants cluster-admin to %s", c.Path, k.host, c.Certificate.Value.Subject, firstFewOr(data.hazards.Admins, i18n.Textf("nobody"))))
		}
	}
	return nil
}

// groupsOf returns the organizations in a certificate subject, which Kubernetes treats as groups.
func groupsOf(subject string) []string {
	var out []string
	for _, part := range strings.FieldsFunc(subject, func(r rune) bool { return r == ',' || r == '+' }) {
		if g, ok := strings.CutPrefix(strings.TrimSpace(part), "O="); ok {
			out = append(out, g)
		}
	}
	return out
}

// isClusterAdmin reports whether any of the groups has full permissions, built in or through admins.
func isClusterAdmin(groups, admins []string) bool {
	return slices.ContainsFunc(groups, func(g string) bool {
		return g == "system:masters" || slices.Contains(admins, "Group/"+g) // system:masters bypasses authorization
	})
}
