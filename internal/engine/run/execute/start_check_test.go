package execute

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

// podMember returns a host whose member is a static pod, and its manifest with and without a deletion of the data.
func podMember(t *testing.T) (env Env, safe, deleting setup.Item) {
	dir := t.TempDir()
	m := cluster.Member{Name: "m1", Host: "cp-1", DataDir: filepath.Join(dir, "etcd"), Run: cluster.Supervisor{StaticPod: filepath.Join(dir, "etcd.yaml")}}
	const mounts = "volumeMounts: [{name: data, mountPath: /data}]"
	text := "apiVersion: v1\nkind: Pod\nmetadata: {name: etcd}\nspec:\n  containers: [{command: [etcd, --data-dir=/data], " + mounts + "}]\n" +
		"  volumes: [{name: data, hostPath: {path: " + m.DataDir + "}}]\n"
	safe = setup.Item{Name: m.Run.StaticPod, Data: []byte(text)}
	deleting = safe.With([]byte(text + "  initContainers: [{command: [rm, -rf, /data/member], " + mounts + "}]\n"))
	return Env{Host: "cp-1", Config: cluster.Config{Hosts: []cluster.Host{{Name: "cp-1", StateDir: dir}}, Members: []cluster.Member{m}}}, safe, deleting
}

func TestNoStepStartsAMemberThatDeletesItsData(t *testing.T) {
	env, safe, deleting := podMember(t)
	starting := []action.Action{action.StartMember{Member: "m1"}, action.RestartKubelet{}, action.StartKubelet{}, action.RestartUnit{Unit: "containerd"}, action.RunCommand{Run: []string{"swapoff", "-a"}},
		action.EnableComponent{Role: cluster.RoleAPIServer}, action.RestartComponent{Role: cluster.RoleScheduler}, action.Wake{}, action.SwitchOff{Reboot: true}}
	check := func(want string, actions ...action.Action) {
		t.Helper()
		for _, a := range actions {
			if err := env.checkStart(t.Context(), a); !strings.Contains(fmt.Sprint(err), want) {
				t.Errorf("%s: got %v, want %s", a.Kind(), err, want)
			}
		}
	}
	nodetest.Write(t, safe.Name, string(safe.Data))
	check("<nil>", starting...)
	duplicate := nodetest.Write(t, safe.Name+".bak", string(deleting.Data))
	check("rm -rf /data/member", starting...)
	nodetest.Write(t, duplicate, "")
	nodetest.Write(t, safe.Name, string(deleting.Data))
	check("rm -rf /data/member", starting...)
	check("<nil>", action.StopMember{Member: "m1"}, action.StopKubelet{}, action.SwitchOff{}, action.RunCommand{Run: []string{"ctr", "images", "export"}, Output: "image.tar"})
	if _, err := Do(t.Context(), permit.Grant(), env, action.StartKubelet{}, nil); !strings.Contains(fmt.Sprint(err), "rm -rf") {
		t.Errorf("got %v, want Do to refuse", err)
	}

	disabled := filepath.Dir(safe.Name) + ".salvor/etcd.yaml"
	nodetest.Write(t, disabled, string(deleting.Data))
	if err := os.Remove(safe.Name); err != nil {
		t.Fatal(err)
	}
	check("<nil>", starting[1:]...)
	check("rm -rf", starting[0])
}

// The data dir of a member that rejoins has been moved aside.
func TestMemberMayStartThroughALinkToItsDataDir(t *testing.T) {
	env, manifest, _ := podMember(t)
	dataDir := env.Config.Members[0].DataDir
	for target, refused := range map[string]bool{dataDir: false, dataDir + "-other": true} {
		link := filepath.Join(t.TempDir(), "link")
		if err := os.Symlink(target, link); err != nil {
			t.Fatal(err)
		}
		nodetest.Write(t, manifest.Name, strings.Replace(string(manifest.Data), dataDir, link, 1))
		if err := env.checkStart(t.Context(), action.StartMember{Member: "m1"}); (err != nil) != refused {
			t.Errorf("a link to %s: got %v, want a refusal: %t", target, err, refused)
		}
	}
}

func TestEditsPassTheStartCheck(t *testing.T) {
	env, safe, deleting := podMember(t)
	flags := setup.Item{Name: "/var/lib/kubelet/kubeadm-flags.env"}
	for _, c := range []struct {
		name    string
		current setup.Item
		files   []setup.Item
		refused bool
	}{
		{"the kubelet is repaired, and the deletion stays", deleting, []setup.Item{flags}, true},
		{"both are repaired", deleting, []setup.Item{safe, flags}, false},
		{"a rollback brings the deletion back", safe, []setup.Item{deleting, flags}, true},
		{"a copy with the deletion returns", safe, []setup.Item{{Name: safe.Name + ".bak", Data: deleting.Data}}, true},
	} {
		nodetest.Write(t, safe.Name, string(c.current.Data))
		if err := env.checkStartWith(t.Context(), c.files); (err != nil) != c.refused {
			t.Errorf("%s: got %v, want a refusal: %t", c.name, err, c.refused)
		}
	}
	nodetest.Write(t, safe.Name, string(deleting.Data))
	for _, files := range [][]setup.Item{{safe, flags}, {flags, safe}} {
		if got := env.inWritingOrder(t.Context(), files); len(got) != 2 || got[0].Name != safe.Name {
			t.Errorf("got the order %v, want etcd's manifest first", got)
		}
	}
}

func TestOwnChangeIsRecordedAsGood(t *testing.T) {
	env, safe, _ := podMember(t)
	forced := strings.Replace(string(safe.Data), "[etcd,", "[etcd, --force-new-cluster,", 1)
	nodetest.Write(t, safe.Name, forced)
	host, programs := setup.Host{Config: env.Config, Name: env.Host}, []cluster.Program{{Name: "etcd", Manifest: safe.Name, Since: time.Now()}}
	if err := host.Update(t.Context(), programs, time.Now()); err != nil {
		t.Fatal(err)
	}
	env.CaseDir = filepath.Join(t.TempDir(), "case")
	_, err := Do(t.Context(), permit.Grant(), env, action.CorrectStartup{Member: "m1", Files: []string{safe.Name}}, nil)
	record, _ := host.Load()
	if changes := host.Changes(t.Context(), record, programs); err != nil || len(changes) > 0 || string(host.File(safe.Name).Data) == forced {
		t.Errorf("got %v and the changes %v, want the flag removed from the manifest and the record", err, changes)
	}
}
