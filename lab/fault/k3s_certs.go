package fault

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/lab/layout/k3s"
	"github.com/salvor-project/salvor/lab/machine"
)

// k3sCertificates returns the leaf certificates that the option "of" selects. They name no process,
// because they expire only under a k3s that has not restarted for a year.
func (s *Env) k3sCertificates(m machine.Machine, of string) ([]certSet, error) {
	if m.Role != machine.ControlPlane || of != "etcd" && of != "all" {
		return nil, errors.New("expire-certs: in the k3s layout, name a server, with of=etcd or of=all")
	}
	byCA := map[string][]string{
		"etcd/server-ca": {"etcd/server-client.crt", "etcd/client.crt"},
		"etcd/peer-ca":   {"etcd/peer-server-client.crt"},
	}
	if of == "all" {
		byCA["server-ca"] = []string{"serving-*.crt", "kube-*/*.crt", "../../agent/serving-kubelet.crt"}
		byCA["request-header-ca"] = []string{"client-auth-proxy.crt"}
		byCA["client-ca"] = []string{"client-admin.crt", "client-controller.crt", "client-[ks]*.crt", "../../agent/client-k*.crt", "../../../../../.." + k3s.ConfigDir + "/k3s.yaml"}
	}
	var sets []certSet
	dir := s.root(m, k3s.ServerDir+"/tls") + "/"
	for ca, patterns := range byCA {
		set, err := certSet{ca: dir + ca + ".crt", key: dir + ca + ".key"}.with(dir, patterns...)
		if err != nil {
			return nil, err
		}
		sets = append(sets, set)
	}
	return sets, nil
}

// stuckServingCert expires the certificate of port 6443, which all servers take from one Secret
// (k3s-io/k3s#3144). Older versions failed to renew it in any case; this one does if it is static.
func stuckServingCert() Fault {
	return Fault{
		Name:         "stuck-serving-cert",
		Description:  "expire the certificate in the Secret k3s-serving and mark it as static, so that no restart renews it (name one server; it affects all)",
		Irreversible: "clients reject the API; renew the certificates",
		Inject: func(ctx context.Context, s *Env, m machine.Machine) (map[string]string, error) {
			name := []string{"secret", "k3s-serving", "--namespace=kube-system"}
			out, err := s.k3sKubectl(ctx, m, slices.Concat([]string{"get", "--output=json"}, name)...)
			if err != nil {
				return nil, err
			}
			var secret struct{ Data map[string][]byte }
			if err := json.Unmarshal([]byte(out), &secret); err != nil {
				return nil, err
			}
			ca := s.root(m, k3s.ServerDir+"/tls/server-ca")
			authority, err := loadAuthority(ca+".crt", ca+".key")
			if err != nil {
				return nil, err
			}
			expired, err := reissuePEM(authority, secret.Data["tls.crt"], time.Now().AddDate(0, 0, -1))
			if err != nil {
				return nil, err
			}
			patch := fmt.Sprintf(`{"metadata":{"annotations":{"listener.cattle.io/static":"true"}},"stringData":{"tls.crt":%q}}`, expired)
			_, err = s.k3sKubectl(ctx, m, slices.Concat([]string{"patch", "--patch", patch}, name)...)
			return nil, err
		},
	}
}
