package certificates

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/certs"
)

// KubeconfigCommand returns the command that copies the renewed kubeconfig to the operator's home
// directory, or "" if the plan renews none.
func KubeconfigCommand(p plan.Plan) string {
	for _, n := range p.Config.Kubernetes.Nodes {
		h, ok := p.Config.Host(n.Host)
		if !ok || !planRenewsFile(p, n.Host, n.Kubeconfig) {
			continue
		}
		if h.Via != cluster.ViaSSH {
			return fmt.Sprintf("cp %s ~/.kube/config", n.Kubeconfig)
		}
		port, login := sshArgs(h)
		if strings.Contains(login, ":") { // scp needs brackets around an IPv6 address
			user, host, _ := strings.Cut(login, "@")
			login = user + "@[" + host + "]"
		}
		return fmt.Sprintf("scp %s%s:%s ~/.kube/config", strings.Replace(port, "-p", "-P", 1), login, n.Kubeconfig)
	}
	return ""
}

func planRenewsFile(p plan.Plan, host, path string) bool {
	return slices.ContainsFunc(p.Steps, func(s plan.Step) bool {
		r, ok := s.Action.(action.RenewCertificates)
		return ok && s.Host == host && slices.ContainsFunc(r.Files, func(f certs.Renewal) bool { return f.Path == path })
	})
}

// FetchCertificateCommand returns the command that root runs on an unreachable worker to install
// the certificate that a renewal issued for it, or "" if none was issued.
func FetchCertificateCommand(p plan.Plan, host string) string {
	for _, s := range p.Steps {
		a, ok := s.Action.(action.IssueCertificates)
		if !ok || a.For != host || len(a.Files) == 0 || a.Files[0].CommonName == "" {
			continue
		}
		from, _ := p.Config.Host(s.Host)
		port, login := sshArgs(from)
		dir, name := filepath.Split(certs.KubeletFile)
		// The old certificate stays in place until the new one has arrived, and is kept as before.pem.
		return fmt.Sprintf("cd %s && umask 077 && ssh %s%s sudo cat %s > new.pem && grep -q KEY new.pem && cp -L %s before.pem && cp new.pem %s && systemctl restart kubelet",
			dir, port, login, filepath.Join(a.To, certs.IssuedName(a.Files[0].Path)), name, name)
	}
	return ""
}

// sshArgs returns the ssh arguments for a host: the port flag, if one is needed, and USER@HOST.
func sshArgs(h cluster.Host) (port, login string) {
	a, err := cluster.ParseSSHAddress(h.Address)
	if h.Via != cluster.ViaSSH || err != nil {
		return "", "root@" + h.Name
	}
	if a.Port != 0 && a.Port != 22 {
		port = fmt.Sprintf("-p %d ", a.Port)
	}
	return port, cmp.Or(a.User, "root") + "@" + a.Host
}
