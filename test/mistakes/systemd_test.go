package mistakes_test

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/child"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/mistakes"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

// units is a site of systemd units. It has a network namespace of its own, so its ports are fixed.
type units struct {
	t                *testing.T
	dir, etcd        string
	names, addresses [mistakes.Members]string
}

func startUnits(t *testing.T) *units {
	t.Helper()
	u := &units{t: t, dir: t.TempDir(), etcd: etcds.Path(t, etcds.V3_7)}
	for m := range mistakes.Members {
		u.names[m], u.addresses[m] = fmt.Sprint("m", m), fmt.Sprint("127.0.1.", m+1)
		u.check(errors.Join(os.MkdirAll(u.path(m, "backup"), 0o700), os.MkdirAll(u.hidden(m), 0o700)))
	}
	t.Cleanup(func() {
		_ = exec.Command("systemctl", "kill", "--signal=KILL", "etcd-*").Run()
		u.systemctl("stop", "etcd-*")
	})
	systemd.Journal(t)
	t.Cleanup(u.logFailure)
	u.reconfigure([]int{0, 1, 2})
	for key, value := range mistakes.DefaultObjects() {
		wait.Until(t, "the default Kubernetes objects to be written", func() error {
			_, err := u.Shell(0, fmt.Sprintf("etcdctl put %s '%s'", key, value))
			return err
		})
	}
	return u
}

// logFailure adds the members' journals to the log of a failed test. Many failures depend on
// timing and do not happen again with the same seed.
func (u *units) logFailure() {
	if !u.t.Failed() {
		return
	}
	for m := range mistakes.Members {
		out, _ := exec.Command("journalctl", "--output=cat", "--lines=300", "--unit", unit(m)).CombinedOutput()
		u.t.Logf("journal of member %d:\n%s", m, out)
	}
}

func (u *units) check(err error) {
	u.t.Helper()
	if err != nil {
		u.t.Fatal(err)
	}
}

func unit(m int) string { return fmt.Sprint("etcd-", m) }

func (u *units) path(m int, name string) string {
	return filepath.Join(u.dir, fmt.Sprint("member", m), name)
}
func (u *units) hidden(m int) string    { return filepath.Join(u.dir, "hidden", fmt.Sprint(m)) }
func (u *units) clientURL(m int) string { return "http://" + u.addresses[m] + ":2379" }
func (u *units) peerURL(m int) string   { return "http://" + u.addresses[m] + ":2380" }

func (u *units) initialCluster() string {
	var list []string
	for m, name := range u.names {
		list = append(list, name+"="+u.peerURL(m))
	}
	return strings.Join(list, ",")
}

// reconfigure writes all units and salvor.yaml, and restarts some members.
func (u *units) reconfigure(restart []int) {
	var members, snapshots string
	for m, name := range u.names {
		systemd.Service(u.t, unit(m), "Restart=always", "RestartSec=1", "TimeoutStopSec=2", "EnvironmentFile="+u.path(m, "etcd.env"), "ExecStart="+u.etcd,
			"StandardOutput=journal", "[Unit]", "StartLimitIntervalSec=0")
		env := []string{"NAME=" + name, "DATA_DIR=" + u.path(m, "etcd"), "LISTEN_CLIENT_URLS=" + u.clientURL(m), "ADVERTISE_CLIENT_URLS=" + u.clientURL(m),
			"LISTEN_PEER_URLS=" + u.peerURL(m), "INITIAL_ADVERTISE_PEER_URLS=" + u.peerURL(m), "INITIAL_CLUSTER=" + u.initialCluster(),
			"INITIAL_CLUSTER_STATE=new", "HEARTBEAT_INTERVAL=50", "ELECTION_TIMEOUT=500"}
		u.check(os.WriteFile(u.path(m, "etcd.env"), []byte("ETCD_"+strings.Join(env, "\nETCD_")+"\n"), 0o600))
		members += fmt.Sprintf("  - {name: %s, host: here, dataDir: %q, clientURLs: [%q], peerURLs: [%q], run: {systemd: %s.service}}\n",
			name, u.path(m, "etcd"), u.clientURL(m), u.peerURL(m), unit(m))
		snapshots += fmt.Sprintf("  - {host: here, path: %q}\n", u.path(m, "backup"))
	}
	config := fmt.Sprintf("cluster: mistakes\nhosts: [{name: here, via: local, stateDir: %q}]\nmembers:\n%ssnapshots:\n%s", filepath.Join(u.dir, "state"), members, snapshots)
	u.check(os.WriteFile(filepath.Join(u.dir, "salvor.yaml"), []byte(config), 0o600))
	for _, m := range restart {
		u.systemctl("restart", unit(m))
	}
}

func (u *units) systemctl(args ...string) {
	if out, err := exec.Command("systemctl", args...).CombinedOutput(); err != nil {
		u.t.Logf("systemctl %v: %v: %s", args, err, out) // expected if a member has just exited
	}
}

func (u *units) Shell(m int, script string) (string, error) {
	cmd := exec.Command("sh", "-c", script)
	cmd.Env = []string{"PATH=" + filepath.Dir(u.etcd) + ":" + os.Getenv("PATH"), "ETCDCTL_ENDPOINTS=" + u.clientURL(m), "ETCDCTL_DIAL_TIMEOUT=3s", "ETCDCTL_COMMAND_TIMEOUT=3s",
		"DATA=" + u.path(m, "etcd"), "NAME=" + u.names[m], "PEER_URL=" + u.peerURL(m), "CLUSTER=" + u.initialCluster(), "BACKUP=" + u.path(m, "backup"), "HIDDEN=" + u.hidden(m)}
	out, err := cmd.Output()
	if exit := new(exec.ExitError); errors.As(err, &exit) {
		err = fmt.Errorf("%w: %s", err, exit.Stderr)
	}
	return string(out), err
}

func (u *units) Stop(m int)  { u.systemctl("stop", unit(m)) }
func (u *units) Start(m int) { u.systemctl("start", unit(m)) }
func (u *units) Kill(m int)  { u.Signal(m, "KILL") }

func (u *units) Signal(m int, signal string) { u.systemctl("kill", "--signal="+signal, unit(m)) }

func (u *units) Readdress(members []int) {
	for _, m := range members {
		u.addresses[m] += "0"
		if len(u.addresses[m]) > len("127.0.1.10") {
			u.addresses[m] = fmt.Sprint("127.0.2.", m+1)
		}
	}
	u.reconfigure(members)
}

func (u *units) Rename(members []int) {
	for _, m := range members {
		u.names[m] += "x"
	}
	u.reconfigure(members)
}

func (u *units) Salvor(args ...string) (stdout, stderr string, code int) {
	cmd, out, errs := child.Command(u.t, os.Getenv(programVariable), append([]string{"--config", filepath.Join(u.dir, "salvor.yaml"), "--cases", filepath.Join(u.dir, "cases")}, args...)...)
	if err := cmd.Run(); cmd.ProcessState == nil {
		u.t.Fatal(err)
	}
	return out.String(), errs.String(), cmd.ProcessState.ExitCode()
}
