package operate

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

func names(t *testing.T, dir string) string {
	t.Helper()
	entries, err := os.ReadDir(dir)
	if err != nil {
		t.Fatal(err)
	}
	var out []string
	for _, e := range entries {
		n, _, _ := strings.Cut(e.Name(), ".older-")
		out = append(out, n)
	}
	return strings.Join(out, " ")
}

// A kubelet reads every file in its directory, including backup copies.
func TestMoveOutMovesAllManifestsOfPod(t *testing.T) {
	other := strings.Replace(nodetest.Etcd, "name: etcd\n  namespace", "name: other\n  namespace", 1)
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd, "etcd.yaml.bak": nodetest.Etcd, "other.yaml": other, ".etcd.swp": nodetest.Etcd, "broken.yaml": "{"})
	c := node.Component{Run: cluster.Component{StaticPod: filepath.Join(dir, "etcd.yaml")}, Program: "etcd"}
	s, pod, err := c.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	for range 2 { // moveOut is idempotent
		if err := moveOut(s, pod); err != nil {
			t.Fatal(err)
		}
		if got := names(t, dir); got != ".etcd.swp broken.yaml other.yaml" {
			t.Errorf("the kubelet's directory contains %q", got)
		}
		if got := names(t, dir+".salvor"); got != "etcd.yaml etcd.yaml.bak" {
			t.Errorf("the directory for disabled manifests contains %q", got)
		}
	}
	if is, err := c.Disabled(); !is || err != nil {
		t.Errorf("Disabled = %v, %v; want true", is, err)
	}
	if err := enableManifest(s, pod, Override{}); err != nil {
		t.Fatal(err)
	}
	if got := names(t, dir); got != ".etcd.swp broken.yaml etcd.yaml other.yaml" {
		t.Errorf("afterwards the kubelet's directory contains %q", got)
	}
	b, err := os.ReadFile(filepath.Join(dir, "etcd.yaml"))
	if err != nil || string(b) != nodetest.Etcd {
		t.Errorf("the manifest has changed: %v\n%s", err, b)
	}
}

// An operator writes a new manifest while an older one is disabled.
func TestNoDisabledManifestIsReplaced(t *testing.T) {
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	c := node.Component{Run: cluster.Component{StaticPod: filepath.Join(dir, "etcd.yaml")}, Program: "etcd"}
	s, pod, err := c.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	if err := moveOut(s, pod); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(s.Enabled(), []byte(nodetest.Etcd+"# newer\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	if err := moveOut(s, pod); err != nil {
		t.Fatal(err)
	}
	if got := names(t, s.DisabledDir); got != "etcd.yaml etcd.yaml" {
		t.Errorf("got %q, want both", got)
	}
	b, err := os.ReadFile(s.Disabled())
	if err != nil || !strings.HasSuffix(string(b), "# newer\n") {
		t.Errorf("the disabled manifest is not the newest one: %v", err)
	}
}

func TestOverrideRewritesManifest(t *testing.T) {
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	c := node.Component{Run: cluster.Component{StaticPod: filepath.Join(dir, "etcd.yaml")}, Program: "etcd"}
	s, pod, err := c.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	o := Override{InitialCluster: "cp-1=https://10.0.0.1:2380,cp-2=https://10.0.0.2:2380"}
	for range 2 { // the second time there is nothing to do
		if err := enableManifest(s, pod, o); err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(s.Enabled())
		if err != nil {
			t.Fatal(err)
		}
		text := string(b)
		for _, want := range []string{"# kubeadm wrote this", "--initial-cluster=" + o.InitialCluster, "--initial-cluster-state=existing", "--data-dir=/var/lib/etcd", "image: etcd:3"} {
			if strings.Count(text, want) != 1 {
				t.Errorf("%q appears %d times:\n%s", want, strings.Count(text, want), text)
			}
		}
		for line := range strings.Lines(nodetest.Etcd) {
			if !strings.Contains(line, "--initial-cluster=") && !strings.Contains(text, line) {
				t.Errorf("%q is missing:\n%s", line, text)
			}
		}
		if strings.Contains(text, "cp-1=https://10.0.0.1:2380 #") {
			t.Errorf("the old list is still there:\n%s", text)
		}
		if got := names(t, s.DisabledDir); got != "etcd.yaml" {
			t.Errorf("got %q, want the old one", got)
		}
	}
	old, err := filepath.Glob(s.Disabled() + ".older-*")
	if err != nil || len(old) != 1 {
		t.Fatalf("got %v, %v; want one saved manifest", old, err)
	}
	if b, err := os.ReadFile(old[0]); err != nil || string(b) != nodetest.Etcd {
		t.Errorf("the old manifest has changed: %v", err)
	}
	if info, err := os.Stat(s.Enabled()); err != nil || info.Mode().Perm() != 0o640 {
		t.Errorf("mode %v, %v; want that of the old one", info.Mode(), err)
	}
}

// A rollback restores the manifest from before the case, whatever was written since, and is
// idempotent.
func TestRewrittenManifestIsRestored(t *testing.T) {
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	c := node.Component{Run: cluster.Component{StaticPod: filepath.Join(dir, "etcd.yaml")}, Program: "etcd"}
	s, pod, err := c.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	for _, list := range []string{"cp-1=https://10.0.0.1:2380", "cp-1=https://10.0.0.1:2380,cp-2=https://10.0.0.2:2380"} {
		if err := enableManifest(s, pod, Override{InitialCluster: list, Case: "case-1"}); err != nil {
			t.Fatal(err)
		}
	}
	for _, step := range []struct {
		of   string
		out  bool
		want bool
	}{{"case-0", false, false}, {"case-1", true, true}, {"case-1", false, true}} {
		if step.out {
			if err := moveOut(s, pod); err != nil {
				t.Fatal(err)
			}
		}
		if err := enableManifest(s, pod, Override{RestoreCase: step.of}); err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(s.Enabled())
		if err != nil || (string(b) == nodetest.Etcd) != step.want || exists(s.Disabled()) {
			t.Errorf("%s: restored: %v, want %v (%v); a disabled manifest exists: %v", step.of, string(b) == nodetest.Etcd, step.want, err, exists(s.Disabled()))
		}
	}
}

func TestMissingManifestIsAnError(t *testing.T) {
	dir := nodetest.Manifests(t, nil)
	c := node.Component{Run: cluster.Component{StaticPod: filepath.Join(dir, "etcd.yaml")}, Program: "etcd"}
	s, pod, err := c.Manifest()
	if err != nil {
		t.Fatal(err)
	}
	if err := enableManifest(s, pod, Override{}); !errors.Is(err, node.ErrNoManifest) {
		t.Errorf("got %v, want node.ErrNoManifest", err)
	}
}

// The runtime cannot stop the pod, so the process is killed after the manifest is moved out.
func TestDisableWithADeadRuntime(t *testing.T) {
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	if _, err := Start(t.Context(), m, Override{}); err != nil {
		t.Fatal(err)
	}
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	m.Run.StaticPod = filepath.Join(dir, "etcd.yaml")
	c := node.OfMember(m, cluster.Node{Host: "cp-1", CRI: filepath.Join(dir, "none.sock")})
	if held, err := c.Down(t.Context()); held || err != nil {
		t.Errorf("Down before Disable = %v, %v; want false", held, err)
	}
	for range 2 {
		if err := Disable(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		if f, err := node.Process(m); err != nil || f.Running {
			t.Errorf("process %d runs, %v", f.PID, err)
		}
		if held, err := c.Down(t.Context()); !held || err != nil {
			t.Errorf("Down = %v, %v; want true", held, err)
		}
	}
}

// An unrelated process, such as a backup job, has the member's files open.
func TestDisableLeavesUnrelatedProcessesAlone(t *testing.T) {
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	p, err := Start(t.Context(), m, Override{})
	if err != nil {
		t.Fatal(err)
	}
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	m.Run = cluster.Supervisor{StaticPod: filepath.Join(dir, "etcd.yaml")}
	c := node.OfMember(m, cluster.Node{Host: "cp-1", CRI: filepath.Join(dir, "none.sock")})
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Second)
	defer cancel()
	if err := Disable(ctx, c); err == nil || !strings.Contains(err.Error(), "will not kill it") {
		t.Errorf("got %v, want an error that says that the process is left alone", err)
	}
	if !node.Alive(p) {
		t.Error("the unrelated process was killed")
	}
	_ = syscall.Kill(p.PID, syscall.SIGKILL)
}
