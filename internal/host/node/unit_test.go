package node

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

const shown = `LoadState=loaded
ActiveState=activating
SubState=auto-restart
Result=exit-code
MainPID=4711
ExecStart={ path=/usr/bin/etcd ; argv[]=/usr/bin/etcd --name=a --initial-cluster=a=http://old --initial-cluster-state new --x=50% ; ignore_errors=no ; start_time=[n/a] ; stop_time=[n/a] ; pid=0 ; code=(null) ; status=0/0 }
Environment=ETCD_DATA_DIR=/var/lib/etcd
EnvironmentFiles=/etc/etcd.env (ignore_errors=yes)
`

func TestParseShow(t *testing.T) {
	u := parseUnit(shown)
	if u.Active != "activating" || u.Sub != "auto-restart" || u.MainPID != 4711 || u.Load != "loaded" || u.Result != "exit-code" {
		t.Errorf("%+v", u)
	}
	if !slices.Equal(u.EnvFiles, []string{"/etc/etcd.env"}) {
		t.Errorf("environment files %q", u.EnvFiles)
	}
	args, err := u.Argv()
	if err != nil {
		t.Fatal(err)
	}
	if diff := cmp.Diff([]string{"/usr/bin/etcd", "--name=a", "--initial-cluster=a=http://old", "--initial-cluster-state", "new", "--x=50%"}, args); diff != "" {
		t.Error(diff)
	}
	twice := parseUnit(shown + strings.Split(shown, "\n")[5] + "\n")
	if _, err := twice.Argv(); err == nil {
		t.Error("Argv() accepted two ExecStart commands, want an error")
	}
}

func TestUnitNameAndArgs(t *testing.T) {
	for name, want := range map[string]string{"etcd": "etcd.service", "etcd.service": "etcd.service", "etcd@a.b": "etcd@a.b.service"} {
		if got := UnitName(name); got != want {
			t.Errorf("%s: %s, want %s", name, got, want)
		}
	}
	want := []string{"--no-pager", "--output=cat", "--lines=200", "--since=@100", "--unit=etcd.service"}
	if diff := cmp.Diff(want, journalArgs("etcd.service", time.Unix(100, 5))); diff != "" {
		t.Error(diff)
	}
	if uid, gid, ok := userOf("User=root\nGroup=\n"); uid != 0 || gid != 0 || !ok {
		t.Error(uid, gid, ok)
	}
	if _, _, ok := userOf("User=nobody-of-this-name\n"); ok {
		t.Error("an unknown user was found")
	}
}

func TestDisabledUnits(t *testing.T) {
	root := t.TempDir()
	nodetest.Write(t, filepath.Join(root, "etc/systemd/system/etcd.service.d", disableConf), "")
	nodetest.Write(t, filepath.Join(root, "run/systemd/system/kubelet.service.d", disableConf), "")
	nodetest.Write(t, filepath.Join(root, "etc/systemd/system/other.service.d/10-own.conf"), "")
	want := []string{"/etc/systemd/system/etcd.service.d/" + disableConf, "/run/systemd/system/kubelet.service.d/" + disableConf}
	if found, err := DisabledUnits(root); err != nil || !slices.Equal(found, want) {
		t.Errorf("found %v, %v; want %v", found, err, want)
	}
	if found, err := DisabledUnits(t.TempDir()); err != nil || found == nil || len(found) > 0 {
		t.Errorf("found %v, %v on a host without any, want an empty list", found, err)
	}
}
