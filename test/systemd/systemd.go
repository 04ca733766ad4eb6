// Package systemd gives a test its own real systemd. It is isolated from the host's units, processes
// and ports, and is removed when the test ends.
package systemd

import (
	"bytes"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/test/integration"
)

const (
	inside = "SALVOR_TEST_SYSTEMD"
	// enter joins the control group $0 and creates new namespaces.
	enter = `echo 0 >"$0/cgroup.procs" && exec unshare --cgroup --net --pid --mount-proc --kill-child "$@"`
	// boot starts a user manager, because that changes no kernel settings, and places its socket
	// where systemctl expects the system manager's. It enables units in the last directory of its path.
	boot = `set -e
ip link set lo up
mount -t tmpfs none /run
mount -t tmpfs none /etc/systemd/system
mount -t cgroup2 none /sys/fs/cgroup
mkdir -p /run/systemd/system
echo '[Unit]' >/run/systemd/system/basic.target
HOME=/run XDG_RUNTIME_DIR=/run SYSTEMD_GENERATOR_PATH=/run/none SYSTEMD_ENVIRONMENT_GENERATOR_PATH=/run/none \
  SYSTEMD_UNIT_PATH=/etc/systemd/system:/run/systemd/system:/run/.config/systemd/user /lib/systemd/systemd --user --unit=basic.target &
timeout 60 sh -c "until systemctl -q is-active basic.target 2>/dev/null; do kill -0 $! || exit; sleep 0.05; done"
echo booted
"$0" "$@"`
)

// Inside reports whether the test runs under its own systemd. If not, Inside reruns the test in a
// process that has one, and the caller must return. It skips the test if systemd cannot start.
func Inside(t *testing.T) bool {
	t.Helper()
	return InsideFor(t, 15*time.Minute, func() []string { return nil })
}

// InsideFor is Inside with another timeout. It first calls prepare in the outer process, which still
// has a network, and passes the environment variables that it returns to the inner one.
func InsideFor(t *testing.T, timeout time.Duration, prepare func() []string) bool {
	t.Helper()
	integration.RequireName(t)
	if os.Getenv(inside) != "" {
		return true
	}
	t.Parallel()
	self, err := os.Executable()
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("sh", "-c", enter, newCgroup(t), "sh", "-c", boot, self, "-test.run=^"+t.Name()+"$", "-test.timeout="+timeout.String())
	cmd.Args = append(cmd.Args, coverageFlags()...)
	if testing.Verbose() {
		cmd.Args = append(cmd.Args, "-test.v")
	}
	cmd.Env = slices.Concat(os.Environ(), prepare(), []string{inside + "=1"})
	out, err := cmd.CombinedOutput()
	if !bytes.Contains(out, []byte("booted\n")) {
		t.Skipf("no systemd can be started here: %v: %q", err, out)
	}
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	t.Logf("%s", out)
	return false
}

// coverageFlags returns the flags that make the child process contribute to the coverage profile.
func coverageFlags() []string {
	return slices.DeleteFunc(slices.Clone(os.Args[1:]), func(a string) bool { return !strings.HasPrefix(a, "-test.gocoverdir=") })
}

// newCgroup creates a control group that is removed when the test ends.
func newCgroup(t *testing.T) string {
	t.Helper()
	root := "/sys/fs/cgroup/unified"
	if _, err := os.Stat(root); err != nil {
		root = filepath.Dir(root)
	}
	dir, err := os.MkdirTemp(root, "salvor-systemd-")
	if err != nil {
		t.Skipf("no systemd can be started here: %v", err)
	}
	t.Cleanup(func() {
		var groups []string
		_ = filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
			if err == nil && e.IsDir() {
				groups = append(groups, path)
			}
			return nil
		})
		for _, g := range slices.Backward(groups) {
			_ = os.Remove(g)
		}
	})
	return dir
}

// Service writes a unit with the given lines in its [Service] section.
func Service(t *testing.T, name string, lines ...string) {
	t.Helper()
	if os.Getenv(inside) == "" {
		t.Fatal("refusing to change the host's systemd: call Inside first")
	}
	text := "[Service]\n" + strings.Join(lines, "\n") + "\n"
	if err := os.WriteFile("/etc/systemd/system/"+name+".service", []byte(text), 0o644); err != nil {
		t.Fatal(err)
	}
	if out, err := exec.Command("systemctl", "daemon-reload").CombinedOutput(); err != nil {
		t.Fatalf("%v: %s", err, out)
	}
}

// Journal starts a journald that keeps the units' logs in memory.
func Journal(t *testing.T) {
	t.Helper()
	if os.Getenv(inside) == "" {
		t.Fatal("refusing to change the host's systemd: call Inside first")
	}
	const start = `set -e
mount -t tmpfs none /var/log
mkdir -p /run/systemd/journald.conf.d
printf '[Journal]\nReadKMsg=no\nAudit=\nRuntimeMaxFileSize=2M\n' >/run/systemd/journald.conf.d/test.conf
/lib/systemd/systemd-journald >/dev/null 2>&1 &
timeout 60 sh -c 'until test -S /run/systemd/journal/stdout; do sleep 0.05; done'`
	if out, err := exec.Command("sh", "-c", start).CombinedOutput(); err != nil {
		t.Fatalf("start journald: %v: %s", err, out)
	}
}
