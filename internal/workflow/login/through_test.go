package login

import (
	"errors"
	"fmt"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/ports"
)

func TestIntegrationDialFrom(t *testing.T) {
	s, home := sshtest.Start(t), t.TempDir()
	text := fmt.Sprintf("Host hidden\n ProxyJump down\nHost down\n Port %d\nHost *\n HostName %s\n Port %d\n IdentityFile %s\n UserKnownHostsFile %s\n",
		ports.Free(t), s.Host, s.Port, s.Identity, s.KnownHosts)
	config := sshconfig.Config{Home: home, User: nodetest.Write(t, home+"/config", text)}
	d := Dialer{Timeout: time.Minute, Transport: func(h cluster.Host) (transport.Transport, error) {
		o, _ := ssh.OptionsFor(h, config, "")
		return ssh.New(o)
	}}
	at := func(address string) cluster.Host {
		return cluster.Host{Via: cluster.ViaSSH, Address: address, StateDir: home}
	}
	for address, want := range map[string]string{"open": "", "hidden": "first"} {
		h, err := d.DialFrom(t.Context(), at("first"), at(address))
		if err != nil {
			t.Fatal(err)
		}
		if got, _ := Relay(cluster.Config{Hosts: []cluster.Host{at("first")}}, h.Host); got.Address != want {
			t.Errorf("%s is reached through %q, want %q", address, got.Address, want)
		}
	}
	if _, err := d.DialFrom(t.Context(), at("first"), at("down")); !errors.Is(err, syscall.ECONNREFUSED) {
		t.Errorf("got %v, want the error of the direct connection", err)
	}
}
