package node

import (
	"fmt"
	"net"
	"testing"

	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/proc"
)

const keepalivedSample = `vrrp_instance api {
  unicast_peer { 192.0.2.2 }
  virtual_ipaddress {
    192.0.2.100/24 dev eth0 # the API
    ! 192.0.2.101
    2001:db8:0::1
  }
}
# virtual_server 192.0.2.100 6443 {
`

func TestVirtualIPs(t *testing.T) {
	for _, c := range []struct {
		command           []string
		environ, settings string
		want              string
	}{
		{[]string{"/kube-vip", "manager"}, "address=192.0.2.100\x00", "", "[{192.0.2.100 false}]"},
		{[]string{"/kube-vip", "manager"}, "vip_address=192.0.2.100,2001:db8::1\x00lb_enable=true\x00", "", "[{192.0.2.100 true} {2001:db8::1 true}]"},
		{[]string{"/kube-vip", "manager", "--enableLoadBalancer", "--address", "api.example"}, "", "", "[{api.example true}]"},
		{[]string{"/kube-vip", "manager"}, "svc_enable=true\x00", "", "[]"},
		{[]string{"keepalived", "-f", "/settings"}, "", keepalivedSample, "[{192.0.2.100 false} {2001:db8::1 false}]"},
		{[]string{"keepalived", "--use-file=/settings"}, "", "virtual_ipaddress { 192.0.2.100 }\nvirtual_server 192.0.2.100 6443 {}", "[{192.0.2.100 true}]"},
		{[]string{"keepalived"}, "", keepalivedSample, "[]"},
		{[]string{"other"}, "address=192.0.2.100\x00", "", "[]"},
	} {
		root := t.TempDir()
		nodetest.Write(t, root+"/7/environ", c.environ)
		nodetest.Write(t, root+"/settings", c.settings)
		p := proc.At(root, 7)
		p.Command = c.command
		if got := fmt.Sprint(VirtualIPs(root, []proc.Process{p})); got != c.want {
			t.Errorf("%q with %q: got %s, want %s", c.command, c.environ, got, c.want)
		}
	}
}

func FuzzKeepalivedAddresses(f *testing.F) {
	f.Add(keepalivedSample)
	f.Fuzz(func(t *testing.T, text string) {
		for _, v := range keepalivedAddresses(text) {
			if net.ParseIP(v.Address) == nil {
				t.Errorf("got %q, want an IP address", v.Address)
			}
		}
	})
}
