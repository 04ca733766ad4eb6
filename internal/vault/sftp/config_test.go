package sftp_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/vault/sftp"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func TestIntegrationSSHConfiguration(t *testing.T) {
	gateway, nas, home := sshtest.Start(t), sshtest.Start(t, "Subsystem sftp internal-sftp"), t.TempDir()
	config := sshconfig.Config{Home: home, User: filepath.Join(home, "config")}
	text := "GlobalKnownHostsFile none\nHost nas\n ProxyJump gateway\n"
	for name, s := range map[string]*sshtest.Server{"gateway": gateway, "nas": nas} {
		text += fmt.Sprintf("Host %s\n HostName %s\n Port %d\n User %s\n IdentityFile %s\n UserKnownHostsFile %s\n", name, s.Host, s.Port, s.User, s.Identity, s.KnownHosts)
	}
	if err := os.WriteFile(config.User, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := os.Chmod(nas.Identity, 0o644); err != nil { // as in a mounted Secret
		t.Fatal(err)
	}
	locked := filepath.Join(home, "locked")
	sshtest.WriteKey(t, locked, "secret")
	for want, c := range map[string]cluster.VaultSFTP{
		"<nil>":                  {Address: "nas"},
		"backups run unattended": {Address: "nas", Identity: locked},
		"no SSH key":             {Address: nas.Address()},
	} {
		c.Path = t.TempDir()
		one, err := sftp.New("nas", c, config, target.Properties{})
		if err != nil {
			t.Fatal(err)
		}
		err = one.Put(t.Context(), "a/f", strings.NewReader("x"), target.PutOptions{})
		if one.Close(); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%+v: got %v, want %s", c, err, want)
		}
	}
	if !strings.Contains(gateway.Log(), "Accepted publickey") {
		t.Error("the connection did not go through the jump host")
	}
}

func TestUserDefaultsToRoot(t *testing.T) {
	o, err := sftp.Options(cluster.VaultSFTP{Address: "nas", Identity: "/key"}, sshconfig.Config{})
	if err != nil || o.Address.User != "root" || o.Address.Port != 22 {
		t.Errorf("got %+v, %v; want root and port 22", o.Address, err)
	}
}

func TestTargetWithItsOwnFilesIgnoresTheSSHConfiguration(t *testing.T) {
	home := t.TempDir()
	config := sshconfig.Config{Home: home, User: filepath.Join(home, "config")}
	if err := os.WriteFile(config.User, []byte("Host *\n HostName other\n User me\n Port 2\n ProxyJump gateway\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	o, err := sftp.Options(cluster.VaultSFTP{Address: "nas", Identity: "~/key", KnownHosts: "/known"}, config)
	if err != nil || o.Address.User != "root" || o.Address.HostPort() != "nas:22" || len(o.Jump) > 0 || o.Identities[0] != home+"/key" {
		t.Errorf("got %+v, %v; want a direct connection to root@nas:22", o, err)
	}
}
