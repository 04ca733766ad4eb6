package execute

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
	"github.com/salvor-project/salvor/test/systemd"
)

// downgradeFixture is a node with one upgraded manifest, and the action that puts the earlier one back.
type downgradeFixture struct {
	*testing.T
	env               Env
	files             action.DowngradeFiles
	enabled, disabled string
}

func newDowngradeFixture(t *testing.T, current string) downgradeFixture {
	dir := t.TempDir()
	f := downgradeFixture{T: t, enabled: filepath.Join(dir, "manifests/api.yaml"), disabled: filepath.Join(dir, "manifests.salvor/api.yaml")}
	f.env = Env{Host: "cp-1", Config: cluster.Config{Kubernetes: cluster.ControlPlane{Nodes: []cluster.Node{{Host: "cp-1", APIServer: cluster.Component{StaticPod: f.enabled}}}}}}
	edit := cluster.FileEdit{Change: cluster.SetupChange{Name: f.enabled}, Before: hostfiles.Digest([]byte(current)), After: hostfiles.Digest([]byte("old"))}
	f.files = action.DowngradeFiles{Edits: []cluster.FileEdit{edit}, From: filepath.Join(dir, "from"), Aside: filepath.Join(dir, "aside")}
	f.put(filepath.Join(f.files.From, edit.After), "old")
	f.put(filepath.Join(dir, "manifests/.keep"), "")
	return f
}

func (f downgradeFixture) put(path, content string) {
	if err := errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)); err != nil {
		f.Fatal(err)
	}
}

// run performs an action twice, and checks the error and both places of the manifest.
func (f downgradeFixture) run(a action.Action, wantErr, enabled, disabled string) {
	f.Helper()
	for range 2 {
		_, err := mustExecutor(f, a).do(f.Context(), f.env, nil)
		state, _, _ := mustExecutor(f, a).done(f.Context(), f.env)
		in, _ := os.ReadFile(f.enabled)
		out, _ := os.ReadFile(f.disabled)
		if string(in) != enabled || string(out) != disabled || !strings.Contains(fmt.Sprint(err), wantErr) || (state == action.Yes) != (err == nil) {
			f.Fatalf("got %q, disabled %q, %v and done=%s; want %q, disabled %q and %s", in, out, err, state, enabled, disabled, wantErr)
		}
	}
}

func TestDowngradeKeepsAManifestDisabled(t *testing.T) {
	f := newDowngradeFixture(t, "new")
	f.files.Stopped = true
	f.put(f.disabled, "edited")
	f.run(f.files, "has changed since the plan", "", "edited")
	f.put(f.disabled, "new")
	f.run(f.files, "<nil>", "", "old")
	f.put(f.disabled, "old, with a member list") // as a later step leaves it
	f.run(f.files, "<nil>", "", "old, with a member list")
	f.run(action.Undo(f.files)[0], "<nil>", "", "new")
}

func TestDowngradeBringsBackAMissingManifest(t *testing.T) {
	live, stopped := newDowngradeFixture(t, ""), newDowngradeFixture(t, "")
	live.run(live.files, "<nil>", "old", "")
	stopped.files.Stopped = true
	stopped.run(stopped.files, "<nil>", "", "old")
}

func TestDowngradeWritesOnlyWhatIsSafe(t *testing.T) {
	f := newDowngradeFixture(t, "new")
	f.put(f.enabled, "new")
	f.env.Config.Members = []cluster.Member{{Name: "m", Host: "cp-1", DataDir: t.TempDir()}}
	f.run(f.files, "the data of m is no longer", "new", "")
	f.env.Config.Members = nil
	f.put(filepath.Join(f.files.From, f.files.Edits[0].After), "other")
	f.run(f.files, "approved content", "new", "")
}

func TestRollbackOfADowngradeLeavesALaterUpgrade(t *testing.T) {
	f := newDowngradeFixture(t, "new")
	f.put(f.enabled, "new")
	f.run(f.files, "<nil>", "old", "")
	f.put(f.enabled, "next minor")
	f.run(action.Undo(f.files)[0], "something else has changed", "next minor", "")
	f.put(f.enabled, "old")
	f.run(action.Undo(f.files)[0], "<nil>", "new", "")
}

func TestIntegrationDowngradeWaitsForKubeadm(t *testing.T) {
	if !systemd.Inside(t) { // other tests must not see the process
		return
	}
	f := newDowngradeFixture(t, "new")
	f.put(f.enabled, "new")
	kubeadm := exec.CommandContext(t.Context(), "bash", "-c", "sleep 300; :", "upgrade", "apply")
	kubeadm.Args[0] = "kubeadm"
	testHost{T: t}.must(kubeadm.Start())
	t.Cleanup(func() { _ = kubeadm.Wait() })
	testHost{T: t}.eventually("kubeadm runs", func() bool { return node.CheckNoUpgrade() != nil })
	if _, err := Do(t.Context(), permit.Grant(), f.env, f.files, nil); !strings.Contains(fmt.Sprint(err), "`kubeadm upgrade` is running") {
		t.Errorf("got %v, want a refusal", err)
	}
}

func TestImageIsNotPresentWithoutARuntime(t *testing.T) {
	m, pull := newTestHost(t, cluster.Node{CRI: filepath.Join(t.TempDir(), "none.sock")}), action.PullImage{Image: "etcd"}
	if state, _, err := (pullImage{pull}).done(t.Context(), m.env); state != action.Unsure || err == nil {
		t.Errorf("got %s, %v; want an error", state, err)
	}
	m.refuses(pull, "none.sock")
}
