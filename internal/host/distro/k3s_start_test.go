package distro

import (
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestClusterResetIsRemoved(t *testing.T) {
	for text, want := range map[string]string{
		"cluster-init: true\ncluster-reset: true\n\"cluster-reset-restore-path\": /a b\ntoken: x\n":        "cluster-init: true\ntoken: x\n",
		"cluster-reset-restore-path:\n  /snapshot\ntoken: x\n":                                             "token: x\n",
		"k3s server --cluster-reset --cluster-reset-restore-path=/a --cluster-init":                        "k3s server   --cluster-init",
		"server \\\n\t'--cluster-reset' \\\n\t'--cluster-reset-restore-path' \\\n\t'/a b' \\\n\t'--debug'": "server \\\n\t \\\n\t \\\n\t'--debug'",
		"sh -c 'k3s server --cluster-reset=true'":                                                          "sh -c 'k3s server '",
		"K3S_CLUSTER_RESET='true'\nK3S_CLUSTER_INIT=true":                                                  "K3S_CLUSTER_RESET='false'\nK3S_CLUSTER_INIT=true",
	} {
		if got, err := (k3sServer{}).WithoutForce(cluster.Member{}, "", text); got != want || err != nil {
			t.Errorf("%q: got %q, %v; want %q", text, got, err, want)
		}
	}
}
