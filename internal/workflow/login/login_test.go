package login

import (
	"errors"
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/transport"
)

func TestRoutes(t *testing.T) {
	home := t.TempDir()
	nodetest.Write(t, home+"/key", "")
	c := sshconfig.Config{Home: home, User: nodetest.Write(t, home+"/config", `
Host cp-1
 HostName 10.0.0.1
 User ops
 Port 2222
 IdentityFile ~/key
 UserKnownHostsFile ~/known
 ProxyJump me@gw
Host cp-2
 HostName public.example
Host third
 HostName 10.0.0.3
Host 10.0.1.*
 User other
Host *
 User me
`)}
	const inherited = ":2222 [me@gw] [~/key] ~/known"
	for _, x := range []struct{ model, address, name, want string }{
		{"cp-1", "10.0.0.4", "cp-4", "ops@10.0.0.4" + inherited},
		{"cp-1", "fd00::4", "", "ops@[fd00::4]" + inherited},
		{"cp-1", "10.0.0.2", "cp-2", "cp-2 [] [] ;ops@10.0.0.2" + inherited},
		{"cp-1", "10.0.0.3", "cp-3", "third [] [] "},
		{"cp-1", "10.0.1.5", "cp-5", "10.0.1.5 [] [] "},
		{"ops@rehearsal:2222", "10.0.0.2", "cp-2", "ops@10.0.0.2:2222 [] [] "},
		{"", "10.0.0.4", "cp-4", "10.0.0.4 [] [] "},
	} {
		var all []string
		for _, h := range Routes(c, cluster.Host{Name: "cp-1", Address: x.model, Sudo: true}, x.address, x.name) {
			if all = append(all, fmt.Sprintf("%s %s %s %s", h.Address, h.Jump, h.Identities, h.KnownHosts)); !h.Sudo {
				t.Errorf("%s does not inherit sudo", h.Address)
			}
		}
		if got := strings.ReplaceAll(strings.Join(all, ";"), home, "~"); got != x.want {
			t.Errorf("from %q to %s: got %q, want %q", x.model, x.address, got, x.want)
		}
	}
}

func TestIntegrationDialAsksForTheHostKeyAndDetectsSudo(t *testing.T) {
	bin := t.TempDir()
	s := sshtest.Start(t, "SetEnv PATH="+bin+":/usr/bin:/bin")
	h := cluster.Host{Via: cluster.ViaSSH, Address: s.User + "@" + s.Address(), Identities: []string{s.Identity}, KnownHosts: bin + "/known"}
	d := Dialer{Timeout: time.Minute, Transport: func(h cluster.Host) (transport.Transport, error) {
		o, _ := ssh.OptionsFor(h, sshconfig.Config{Home: bin}, "")
		o.StateDir = bin // which the user can use without sudo
		return ssh.New(o)
	}}
	if _, err := d.Dial(t.Context(), h); !errors.Is(err, ssh.ErrHostKey) {
		t.Fatalf("got %v, want an unknown host key", err)
	}
	asked := 0
	d.Trust = func(*ssh.HostKeyError) (bool, error) { asked++; return true, nil }
	for _, x := range []struct {
		id, sudo string
		want     bool
	}{{"echo 0", "true", false}, {"echo 1000", "true", true}, {"echo 1000", "false", false}} {
		for name, script := range map[string]string{"id": x.id, "sudo": x.sudo} {
			if err := os.Chmod(nodetest.Write(t, bin+"/"+name, "#!/bin/sh\n"+script), 0o700); err != nil {
				t.Fatal(err)
			}
		}
		if got, err := d.Dial(t.Context(), h); err != nil || got.Sudo != x.want || asked != 1 {
			t.Errorf("%+v: got %+v, %v after %d questions, want 1", x, got, err, asked)
		}
	}
}
