package command

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/base/wait"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/config"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/host/ssh/sshtest"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/vault/remote"
	"github.com/salvor-project/salvor/internal/vault/target"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/gather"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/ports"
)

// TestMain lets the test binary stand in for salvor when it is uploaded over SSH.
func TestMain(m *testing.M) {
	if len(os.Args) > 1 && os.Args[1] == "host" {
		_ = newSession(os.Stderr).HostServer().Main(context.Background(), os.Args[1:])
		return
	}
	m.Run()
}

func newSession(out io.Writer) *session.Session {
	return &session.Session{Version: "test", UI: &console.UI{Out: out, Err: out, Format: "text", Log: logging.New(out, i18n.English, logging.Options{})}}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// runningAgent is a running agent.
type runningAgent struct {
	cfg  cluster.Config
	file string
}

func (n runningAgent) log() string {
	b, _ := os.ReadFile(n.file + ".log")
	return string(b)
}

func (n runningAgent) save(t *testing.T) {
	t.Helper()
	text, err := config.Render(n.cfg, nil)
	must(t, errors.Join(err, os.WriteFile(n.file, text, 0o600)))
}

func (n runningAgent) await(t *testing.T, text string) {
	t.Helper()
	for range wait.UpTo(t.Context(), 40*time.Second, 50*time.Millisecond) {
		if strings.Contains(n.log(), text) {
			return
		}
	}
	t.Fatalf("no %q in:\n%s", text, n.log())
}

func freeAddress(t *testing.T) string { return fmt.Sprint("127.0.0.1:", ports.Free(t)) }

// protected returns the operator's configuration of a cluster in which SSH does not work. The host h
// has the etcd member, "store" has the only target, and "other" has no agent.
func protected(t *testing.T) cluster.Config {
	t.Setenv(sshconfig.Variable, "none")
	t.Setenv("SSH_AUTH_SOCK", "")
	w := objectstest.New(t)
	w.Backup()
	cfg := w.Config
	cfg.Hosts = []cluster.Host{{Name: "h", Agent: freeAddress(t)}, {Name: "store", Agent: freeAddress(t)}, {Name: "other"}}
	for i := range cfg.Hosts {
		h := &cfg.Hosts[i]
		h.Via, h.Address, h.StateDir = cluster.ViaSSH, freeAddress(t), t.TempDir()
		h.Identities, h.KnownHosts = []string{h.StateDir + "/none"}, h.StateDir+"/none"
	}
	cfg.Members[0].Run.Process = &cluster.Process{Command: []string{"/bin/false"}}
	cfg.Vault.Targets[0].Hosts = []string{"store"}
	cfg.Vault.Log.Every = cluster.Span(100 * time.Millisecond)
	cfg.Watch.Every = cluster.Duration(10 * time.Second)
	return cfg
}

func startNode(t *testing.T, cfg cluster.Config, i int) runningAgent {
	h := cfg.Hosts[i]
	cfg.Hosts = slices.Clone(cfg.Hosts)
	cfg.Hosts[i] = cluster.Host{Name: h.Name, Via: cluster.ViaLocal, Agent: h.Agent, StateDir: h.StateDir}
	cfg.Backup = &cluster.Backup{Schedule: "0 0 1 1 *", Unproven: true, Files: cfg.Backup.Files, StateDir: h.StateDir + "/agent", PeerKey: h.StateDir + "/key"}
	must(t, os.WriteFile(cfg.Backup.PeerKey, []byte("0123456789abcdef\n"), 0o600))
	n := runningAgent{cfg, h.StateDir + "/salvor.yaml"}
	n.save(t)
	out, err := os.Create(n.file + ".log")
	must(t, err)
	sess := newSession(out)
	sess.ConfigPath = n.file
	c := Agent(sess)
	c.SetArgs([]string{})
	done := make(chan error, 1)
	go func() { done <- c.ExecuteContext(sess.Context(t.Context())) }()
	t.Cleanup(func() { must(t, errors.Join(<-done, out.Close())) })
	n.await(t, "backup schedule")
	return n
}

func TestIntegrationAgentsWithoutSSH(t *testing.T) {
	cfg := protected(t)
	member, store := startNode(t, cfg, 0), startNode(t, cfg, 1)
	member.await(t, "completed in") // the base of the shipped log, stored through the other agent
	if strings.Contains(member.log(), "cannot reach") {
		t.Errorf("the agent did not wait for the other one:\n%s", member.log())
	}
	t.Run("backup", func(t *testing.T) { checkBackup(t, store.cfg) })
	t.Run("refusals", func(t *testing.T) { checkRefusals(t, store.cfg) })
	t.Run("reload", func(t *testing.T) { checkReload(t, store, member.cfg) })
	t.Run("operator", func(t *testing.T) { checkOperator(t, cfg) })
}

func checkBackup(t *testing.T, cfg cluster.Config) {
	sess := newSession(io.Discard)
	sess.UseAgents(cfg)
	ctx := sess.Context(t.Context())
	v, err := backup.OpenVault(cfg, backup.Options{Encrypt: true})
	must(t, err)
	defer v.Close()
	done, err := backups.Take(ctx, sess.Workflow(), cfg, backup.Job{Vault: v})
	must(t, err)
	c, err := v.Find(ctx, backup.Query{ID: done.Manifest.ID})
	must(t, err)
	files, err := v.Bundle(ctx, c)
	must(t, err)
	stored, err := config.Parse("bundle", files.Config)
	if err != nil || len(stored.Hosts) != 3 || len(files.Hosts) != 2 || len(files.Hosts[0].Files) == 0 {
		t.Errorf("%d hosts in salvor.yaml (%v), and files of %d; missing: %v", len(stored.Hosts), err, len(files.Hosts), done.Manifest.Missing)
	}
}

func connect(t *testing.T, cfg cluster.Config, host int) (*rpc.Host, *transport.Client, context.Context) {
	sess := newSession(io.Discard)
	sess.UseAgents(cfg)
	fleet, err := sess.Workflow().Fleet(cfg)
	must(t, err)
	t.Cleanup(func() { _ = fleet.Close() })
	h := fleet.Hosts()[host]
	c, err := h.Client(t.Context())
	must(t, err)
	return h, c, sess.Context(t.Context())
}

func checkRefusals(t *testing.T, cfg cluster.Config) {
	h, c, ctx := connect(t, cfg, 0)
	if facts, err := h.Observe(ctx, cluster.Config{}); err != nil || len(facts.Members) != 1 {
		t.Errorf("the agent did not use its own configuration: %v", err)
	}
	want := func(err error, text string) {
		t.Helper()
		if !strings.Contains(fmt.Sprint(err), text) {
			t.Errorf("got %v, want %q", err, text)
		}
	}
	for _, method := range []string{"do", "done", "lock", "case.put", "case.get", "file.stat", "survey", "api.token"} {
		want(c.Call(ctx, method, struct{}{}, nil, nil), "does not support")
	}
	_, err := h.CopyWAL(ctx, t.TempDir(), h)
	want(err, "needs SSH")
	s, err := h.Salvaged(ctx, cfg, "m1", t.TempDir())
	must(t, err)
	defer s.Close()
	_, err = io.ReadAll(s)
	want(err, "needs SSH")
	root := cfg.Vault.Targets[0].Dir // of the other host
	_, err = remote.New("x", root, cfg.Hosts[:1], target.Properties{}).List(ctx, "")
	want(err, "no vault target")
	down := h.Host
	down.Agent = freeAddress(t)
	_, err = remote.New("x", root, []cluster.Host{down}, target.Properties{}).List(ctx, "")
	want(err, "firewall allows TCP port")
}

func checkReload(t *testing.T, n runningAgent, otherNode cluster.Config) {
	_, c, _ := connect(t, otherNode, 1)
	must(t, os.WriteFile(n.file, []byte("hosts: ["), 0o600))
	n.await(t, "invalid YAML")
	good := *n.cfg.Backup
	n.cfg.Backup.PeerKey += ".missing"
	n.save(t)
	n.await(t, "read backup.peerKey")
	n.cfg.Backup.PeerKey, n.cfg.Backup.Listen = good.PeerKey, otherNode.LocalHost().Agent
	n.save(t)
	n.await(t, "address already in use")
	n.cfg.Backup.Listen, n.cfg.Backup.Schedule = "", "0 0 2 1 *"
	n.save(t)
	n.await(t, "backup schedule: 0 0 2 1 *")
	if strings.Count(n.log(), "keeping the old") != 3 {
		t.Errorf("want one warning for each bad file:\n%s", n.log())
	}
	select {
	case <-c.Broken():
		t.Error("a reload disconnected the other agent")
	default:
	}
}

// checkOperator reads the vault over SSH while the member's host, which has a target too, hangs.
func checkOperator(t *testing.T, cfg cluster.Config) {
	sshd := sshtest.Start(t)
	hung, err := net.Listen("tcp", "127.0.0.1:0")
	must(t, err)
	defer hung.Close()
	cfg.Hosts = slices.Clone(cfg.Hosts[:2])
	for i, address := range []string{hung.Addr().String(), sshd.Address()} {
		h := &cfg.Hosts[i]
		h.Address, h.Identities, h.KnownHosts = sshd.User+"@"+address, []string{sshd.Identity}, sshd.KnownHosts
	}
	cfg.Vault.Targets = append(cfg.Vault.Targets, cluster.VaultTarget{Name: "hung", Dir: t.TempDir(), Hosts: []string{"h"}})
	sess := newSession(io.Discard)
	ctx := sess.Context(t.Context())
	fleet, err := sess.Workflow().Fleet(cfg)
	must(t, err)
	defer fleet.Close()
	gather.ObserveWithIdentity(ctx, sess.Workflow(), fleet)
	v, err := backup.OpenVault(cfg, backup.Options{})
	must(t, err)
	defer v.Close()
	began := time.Now()
	l, err := v.ListCluster(ctx, cfg.Cluster)
	must(t, err)
	if took := time.Since(began); took > 8*time.Second || !slices.Equal(l.Down, []string{"hung"}) || len(l.Segments) == 0 {
		t.Errorf("listed %d log segments in %s; down: %v", len(l.Segments), took, l.Down)
	}
	_, err = v.Bundle(ctx, l.Candidates(v.Home)[0])
	must(t, err)
	if n := strings.Count(sshd.Log(), "Accepted publickey"); n != 1 {
		t.Errorf("%d SSH connections, want one for the fleet and the vault", n)
	}
}
