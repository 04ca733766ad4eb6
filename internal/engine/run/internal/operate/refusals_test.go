package operate

import (
	"context"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/test/systemd"
)

func TestIntegrationWithoutAKubeletNoPodIsWaitedFor(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	c := node.Component{Program: "none", Run: cluster.Component{StaticPod: dir + "/etcd.yaml"}, Node: cluster.Node{CRI: dir + ".sock"}}
	_, err := Enable(within(t, manifestPickupTimeout), c, Override{})
	wantError(t, err, "as not-found")
}

func TestIntegrationRemoveForceReportsComputedFlag(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	// The flag is assembled when the unit starts, so no line contains it.
	m := unitMember(t, "--force-new-cluster ${MORE}-new-cluster", "Environment=MORE=--force")
	_, err := RemoveForce(t.Context(), m, "case")
	wantError(t, err, "remove it manually")
}

func TestRestoredManifestIsLeftInPlace(t *testing.T) {
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd})
	m, pod, err := node.Component{Run: cluster.Component{StaticPod: dir + "/etcd.yaml"}}.Manifest()
	must(t, err)
	must(t, saveOriginal(m, "case"))
	if must(t, restoreManifest(m, pod, "case")); !exists(m.Enabled()) {
		t.Error("the manifest was moved out, which stops its pod")
	}
}

func TestRunAsCurrentUser(t *testing.T) {
	me, err := user.Current()
	must(t, err)
	cmd, dir := exec.Command("true"), filepath.Join(t.TempDir(), "etcd")
	if must(t, runAs(cmd, dir, me.Username)); exists(dir) || cmd.SysProcAttr != nil {
		t.Errorf("as user %d got %+v, want no credential and no data dir", os.Geteuid(), cmd.SysProcAttr)
	}
}

func TestProcessIsKilledAfterGracePeriod(t *testing.T) {
	t.Parallel()
	p, err := Start(t.Context(), nodetest.Member(t, filepath.Join(t.TempDir(), "etcd"), "--stubborn=yes"), Override{})
	must(t, err)
	ctx := &pollCounter{Context: t.Context()}
	if err := terminate(ctx, p, pollInterval); err != nil || node.Alive(p) {
		t.Errorf("still alive: %v, %v", node.Alive(p), err)
	}
	if ctx.polls > int(killTimeout/pollInterval)/2 {
		t.Errorf("it was polled %d times after a grace period of one poll", ctx.polls)
	}
}

// pollCounter counts how often the code under test has paused. Unlike the time that
// has passed, that number does not grow on a busy machine.
type pollCounter struct {
	context.Context
	polls int
}

func (c *pollCounter) Done() <-chan struct{} {
	c.polls++
	return c.Context.Done()
}
