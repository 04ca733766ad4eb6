package flags

import (
	"fmt"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/config/discover"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
)

func TestIntegrationUnknownHostKeyGivesTheCommand(t *testing.T) {
	s := sshtest.Start(t)
	t.Setenv("SSH_AUTH_SOCK", "")
	o := Hosts{Addresses: []string{s.Address()}, keys: []string{s.Identity}, knownHosts: s.Dir + "/no hosts"}
	_, err := o.Discover(t.Context(), &session.Session{UI: &console.UI{Out: io.Discard, Err: io.Discard}})
	want := fmt.Sprintf("`salvor setup known-hosts accept %s --ssh-key %s --known-hosts '%s'`", s.Address(), s.Identity, o.knownHosts)
	if err == nil || !strings.Contains(err.Error(), want) {
		t.Errorf("got %v, want %s", err, want)
	}
}

func TestCaseKeepsTheDiscoveredConfiguration(t *testing.T) {
	t.Chdir(t.TempDir())
	cfg, err := config.Parse("", []byte(`{cluster: t, hosts: [{name: h, via: local}],
  members: [{name: m, host: h, dataDir: /x, clientURLs: ['http://h:1'], peerURLs: ['http://h:2'], run: {systemd: etcd}}]}`))
	if err != nil {
		t.Fatal(err)
	}
	o := Observe{discovered: &discover.Found{}, vault: Vault{Targets: []string{"./backups", "s3://bucket/prod?endpoint=https://s3.invalid"}, identity: "key"}}
	if o.discovered.Config, err = o.applyVaultFlags(cfg); err != nil {
		t.Fatal(err)
	}
	var said strings.Builder
	sess := &session.Session{UI: &console.UI{Err: &said, Format: "text"}, Cases: t.TempDir()}
	kept := o.KeepWithCase(sess, "case", cfg)
	o.OfferSave(t.Context(), sess, true, kept)
	if got, err := config.Load(kept); err != nil || len(got.Vault.Targets) != 2 || !strings.Contains(said.String(), "--config "+kept) {
		t.Errorf("got %v and %q, want a valid file with the targets, and a line that names it", err, said.String())
	}
	sess.FallBackOnLastRecovery()
	if got, err := sess.LoadConfig(); err != nil || !got.Vault.OnlyReads() || sess.ConfigPath != kept {
		t.Errorf("got %q, %v; want a command that only reads to use %s", sess.ConfigPath, err, kept)
	}
}

func TestSSHFlagsOverrideTheFile(t *testing.T) {
	sess := &session.Session{ConfigPath: t.TempDir() + "/salvor.yaml"}
	if err := os.WriteFile(sess.ConfigPath, []byte(`{cluster: t, hosts: [{name: h, via: ssh, address: h.invalid}],
  members: [{name: m, host: h, dataDir: /x, clientURLs: ['http://h:1'], peerURLs: ['http://h:2'], run: {systemd: etcd}}]}`), 0o600); err != nil {
		t.Fatal(err)
	}
	o := Observe{hosts: Hosts{keys: []string{"/key"}}}
	if cfg, err := o.findConfig(t.Context(), sess, ForRepair); err != nil || fmt.Sprint(cfg.Hosts[0].Identities) != "[/key]" {
		t.Errorf("got %+v, %v, want the key /key", cfg.Hosts, err)
	}
}

func TestMixesRoutes(t *testing.T) {
	via := func(a, b string) cluster.Config {
		return cluster.Config{Hosts: []cluster.Host{{Address: "root@cp", Jump: []string{"root@" + a}}, {Address: "root@worker", Jump: []string{"root@" + b}}}}
	}
	for _, x := range [][2]string{{"prod", "prod"}, {"copy", "prod"}, {"copy", "copy"}} {
		if got := mixesRoutes(sshconfig.Config{}, via("prod", "prod"), via(x[0], x[1])); got != (x[0] != x[1]) {
			t.Errorf("jump hosts %v: got %v", x, got)
		}
	}
}
