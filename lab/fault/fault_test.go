package fault

import (
	"fmt"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/state"
)

func TestOptionsDependOnTheLayout(t *testing.T) {
	for _, c := range []struct{ fault, layout, want string }{
		{"wipe-data-dir", "kubeadm", "dir:/var/lib/etcd"},
		{"wipe-data-dir", "k3s", "dir:/var/lib/rancher/k3s/server/db/etcd"},
		{"break-manifest", "k3s", "needs the kubeadm or external layout, but this lab has k3s"},
		{"cluster-reset", "external", "needs the k3s layout, but this lab has external"},
	} {
		f, err := Find(c.fault)
		if err != nil {
			t.Fatal(err)
		}
		if got := fmt.Sprint(f.ParseOptions(&state.Lab{Layout: c.layout}, nil)); !strings.Contains(got, c.want) {
			t.Errorf("%s on %s: got %s, want %s", c.fault, c.layout, got, c.want)
		}
	}
}
