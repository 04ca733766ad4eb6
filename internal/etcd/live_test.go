package etcd

import (
	"net"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestSlowReadOfKubeSystemIsReportedAsSilent(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	c, err := Dial(t.Context(), []string{"http://" + silent.Addr().String()}, cluster.TLS{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	if uid, _ := c.kubeSystem(t.Context()); uid.OK || uid.Reason != cluster.ReasonSilent {
		t.Errorf("got %+v, want an unknown UID with the reason %q", uid, cluster.ReasonSilent)
	}
}
