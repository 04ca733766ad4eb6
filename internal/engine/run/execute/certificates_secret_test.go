package execute

import (
	"encoding/base64"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

func (r realAPI) testRenewServingSecret() {
	x := newExpired(r.T)
	a := action.RenewServingSecret{Aside: x.at("secret")}
	shared := distro.SharedCertificate{Secret: r.name, CA: x.at("pki/ca.crt"), CAKey: x.at("pki/ca.key"), Kubeconfig: r.localNode().Kubeconfig}
	renew := func(want string) {
		got, err := renewServingSecret{a}.renew(r.Context(), shared)
		r.must(err)
		r.same("note", got, want)
	}
	renew("the server creates the Secret")
	old := base64.StdEncoding.EncodeToString([]byte(x.read("pki/server.crt")))
	r.create(edit.Ref{Resource: "secrets", Namespace: "kube-system", Name: r.name}, `"type":"kubernetes.io/tls","data":{"tls.crt":%q,"tls.key":""}`, old)
	renew("renewed")
	renew("the certificate is valid")
	r.same("copies of the old Secret", r.shell("grep -cF "+old+" "+filepath.Join(a.Aside, "*")), "1")
}
