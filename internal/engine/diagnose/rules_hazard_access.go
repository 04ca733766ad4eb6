package diagnose

import (
	"fmt"
	"strings"
)

// The codes of data that does not fit the certificates and tokens in use.
const (
	HazardCA     Code = "hazard-authority-differs"
	HazardTokens Code = "hazard-service-account-key-differs"
	HazardAdmin  Code = "hazard-admin-without-rights"
)

// hazardAccessRules are data that does not fit the certificates and tokens in use.
func hazardAccessRules() []rule {
	return []rule{
		{
			code: HazardCA, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardAuthority, gives: []string{"file", "host"},
			passing: true,
			title:   text{"Data belongs to another CA", "数据对应的是另一个 CA"},
			finding: text{
				"{subject}: the data names another CA than {file} on {host}: kubelets and kubeconfigs of that time would not trust this API server.",
				"{subject}：数据中记录的 CA 与 {host} 上的 {file} 不同：当时的 kubelet 和 kubeconfig 不会信任这个 API server。",
			},
			repair: text{
				"Put the PKI folder of that time back.",
				"放回当时的 PKI 目录。",
			},
			wrong: text{
				"`kubeadm init` before the restore.",
				"恢复之前先执行 `kubeadm init`。",
			},
			references: []string{"k0sproject/k0sctl#971", "kubernetes/kubeadm#2027"},
		},
		{
			code: HazardTokens, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardTokens, gives: []string{"why"},
			passing: true,
			title:   text{"Tokens in the data were signed with another key", "数据中的 token 由另一个密钥签发"},
			finding: text{
				"{subject}: the ServiceAccount tokens in the data do not fit the key on the machines: {why}. Pods would get 401.",
				"{subject}：数据中的 ServiceAccount token 与机器上的密钥不匹配：{why}。Pod 会得到 401。",
			},
			repair: text{
				"Put sa.key and sa.pub of that time back.",
				"放回当时的 sa.key 和 sa.pub。",
			},
			wrong: text{
				"Deleting all token Secrets afterwards.",
				"恢复后删除所有 token Secret。",
			},
			references: []string{"kubernetes/kops#7054"},
		},
		{
			code: HazardAdmin, severity: Warning, needs: []Need{NeedHazards},
			hazard: hazardAdmin, gives: []string{"file", "groups"},
			passing: true,
			title:   text{"admin.conf would have no permissions", "admin.conf 将没有任何权限"},
			finding: text{
				"{subject}: {file} belongs to the group {groups}, which has no permissions in this data: kubectl would get Forbidden for everything.",
				"{subject}：{file} 属于组 {groups}，而该组在这份数据中没有任何权限：kubectl 做什么都会得到 Forbidden。",
			},
			repair: text{
				"Keep super-admin.conf at hand: the group system:masters needs no binding. Where there is none, make it after the restore with `kubeadm init phase kubeconfig super-admin`. Then bind the group again.",
				"备好 super-admin.conf：system:masters 组不需要绑定。如果没有，恢复后用 `kubeadm init phase kubeconfig super-admin` 生成，再重新绑定该组。",
			},
			wrong: text{
				"Taking Forbidden for a broken API server.",
				"把 Forbidden 当成 API server 的故障。",
			},
		},
	}
}

// hazardAuthority compares the authority that the data names with the one on
// the machines.
func hazardAuthority(v view, in []hazardous) []sighting {
	var out []sighting
	for _, h := range in {
		a := h.hazards.Authority
		if !a.OK {
			continue
		}
		for _, k := range v.kubes() {
			for _, f := range k.facts.Identity {
				if f.Name == "ca" && f.Digest.OK && f.Digest.Value != a.Value && len(out) == 0 {
					out = append(out, sighting{h.subject, []any{f.Path, k.host}, []string{fmt.Sprintf("the data names authority %s, %s on %s is %s", short(a.Value), f.Path, k.host, short(f.Digest.Value))}})
				}
			}
		}
	}
	return out
}

func hazardTokens(_ view, in []hazardous) []sighting {
	var out []sighting
	for _, h := range in {
		if t := h.hazards.TokensSigned; t.OK && !t.Value {
			out = append(out, sighting{h.subject, []any{t.Why}, []string{"a stored service account token does not verify: " + t.Why}})
		}
	}
	return out
}

// hazardAdmin tells that the administrator's kubeconfig would have no rights:
// since Kubernetes 1.29 kubeadm gives them by a binding, which older data lacks.
func hazardAdmin(v view, in []hazardous) []sighting {
	var out []sighting
	for _, h := range in {
		if h.hazards.Objects == 0 {
			continue
		}
		for _, k := range v.kubes() {
			for _, c := range k.facts.Certs {
				groups := groupsOf(c.Certificate.Value.Subject)
				if c.Role != "kubeconfig" || !c.Certificate.OK || !strings.HasSuffix(c.Path, "/admin.conf") || len(groups) == 0 || entitled(groups, h.hazards.Admins) || len(out) > 0 {
					continue
				}
				out = append(out, sighting{h.subject, []any{c.Path, strings.Join(groups, ", ")},
					[]string{fmt.Sprintf("%s on %s is of %s; the data gives cluster-admin to %s", c.Path, k.host, c.Certificate.Value.Subject, orNobody(h.hazards.Admins))}})
			}
		}
	}
	return out
}

func orNobody(list []string) string {
	if len(list) == 0 {
		return "nobody"
	}
	return some(list)
}

// groupsOf are the organizations of a certificate's subject: its groups in
// Kubernetes.
func groupsOf(subject string) []string {
	var out []string
	for _, part := range strings.FieldsFunc(subject, func(r rune) bool { return r == ',' || r == '+' }) {
		if g, ok := strings.CutPrefix(strings.TrimSpace(part), "O="); ok {
			out = append(out, g)
		}
	}
	return out
}

// entitled tells whether one of the groups has all rights by itself or by the
// data.
func entitled(groups, admins []string) bool {
	for _, g := range groups {
		if g == "system:masters" {
			return true // the authorizer never asks for its rights
		}
		for _, a := range admins {
			if a == "Group/"+g {
				return true
			}
		}
	}
	return false
}
