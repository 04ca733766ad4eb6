package distro

import (
	"regexp"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Lifecycle gives k3s little time to stop, because its API server waits for open watches. Before it
// starts etcd, it may copy the data dir, unpack images or wait for the server that it joins. It exits
// if that server is not ready yet.
func (k3sServer) Lifecycle() Lifecycle {
	return Lifecycle{StopGrace: 500 * time.Millisecond, StartTimeout: 5 * time.Minute, Restarts: 2}
}

// WithoutForce removes cluster-reset and cluster-reset-restore-path from a unit or a configuration file.
// It sets the environment variable to false, which is valid wherever an assignment is.
func (k3sServer) WithoutForce(_ cluster.Member, _, text string) (string, error) {
	const word = `(?:"[^"\n]*"|'[^'\n]*'|[^\s"'\\]+)`
	quoted := func(pattern string) string { return `(?:"` + pattern + `"|'` + pattern + `'|` + pattern + `)` }
	key := regexp.MustCompile(`(?m)^[ \t]*` + quoted(`cluster-reset(?:-restore-path)?`) + `[ \t]*:.*\n?(?:[ \t]+[^\s:#]+\n)?`)
	pathAndValue := regexp.MustCompile(quoted(`--cluster-reset-restore-path`) + `[\s\\]+` + word)
	flag := regexp.MustCompile(quoted(`--cluster-reset(?:-restore-path)?(?:=` + word + `)?`))
	for _, setting := range []*regexp.Regexp{key, pathAndValue, flag} {
		text = setting.ReplaceAllString(text, "")
	}
	return regexp.MustCompile(`(\bK3S_CLUSTER_RESET=["']?)\w+`).ReplaceAllString(text, "${1}false"), nil
}

// APIAddressesKey is the etcd key in which embedded servers list their API servers. They write it again
// if it is missing (pkg/etcd/apiaddresses_controller.go in k3s).
const APIAddressesKey = "k3s/apiaddresses"

// ForgetNodePassword returns the edit that lets a reinstalled host register under its old node name.
// The node stores its current password at its next start (pkg/nodepassword in k3s).
func ForgetNodePassword(name string) edit.Edit {
	return edit.Edit{Op: edit.Park, Object: edit.Ref{Resource: "secrets", Namespace: "kube-system", Name: name + ".node-password.k3s"}}
}

// CancelMemberRemoval returns the edit that removes the annotations for which a node's embedded member
// would be removed again (pkg/etcd/member_controller.go in k3s).
func CancelMemberRemoval(name string) edit.Edit {
	e := edit.Edit{Op: edit.Change, Object: edit.Ref{Resource: "nodes", Name: name}}
	for _, annotation := range []string{"etcd.k3s.cattle.io/remove", "etcd.k3s.cattle.io/removed-node-name"} {
		e.Fields = append(e.Fields, edit.Field{Path: []string{"metadata", "annotations", annotation}, Forced: true})
	}
	return e
}
