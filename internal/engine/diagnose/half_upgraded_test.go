package diagnose_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

func TestHalfDoneUpgradeShowsBothWays(t *testing.T) {
	const apply, node = "kubeadm upgrade apply v1.32.3", "kubeadm upgrade node"
	old := func() *stories.World { return stories.HealthyControlPlane().WithVersions() }
	whole := []string{"kube-apiserver", "kube-controller-manager", "kube-scheduler"}
	configured := func(w *stories.World, version string) *stories.World {
		return w.EachObjects(func(o *cluster.APIObjects) { o.KubeadmVersion = version })
	}
	recently := func(w *stories.World) *stories.World {
		w.Node("m3").Upgraded = w.Facts.At.Add(-time.Hour)
		return w
	}
	for name, c := range map[string]struct {
		world         *stories.World
		host, command string
	}{
		"killed after the API server": {old().Upgraded("m2", "1.32.3", "kube-apiserver"), "hm2", apply},
		"killed before the ConfigMap": {configured(old().Upgraded("m1", "1.32.3", whole...), "1.31.4"), "hm1", apply},
		"first node done":             {configured(old().Upgraded("m1", "1.32.3", whole...), "1.32.3"), "hm2", node},
		"killed on the third node":    {old().Upgraded("m1", "1.32.3", whole...).Upgraded("m3", "1.32.3", "kube-apiserver"), "hm3", node},
		"killed after etcd":           {old().Upgraded("m2", "3.6.5", "etcd"), "hm2", `kubeadm upgrade apply "$(kubeadm version -o short)"`},
		"down after the upgrade":      {recently(old().Dead("m1", "m2", "m3")), "hm3", `kubeadm upgrade apply "$(kubeadm version -o short)"`},
		"the cluster is down":         {old().Upgraded("m1", "1.32.3", "kube-apiserver").Dead("m1", "m2", "m3"), "hm1", apply},
	} {
		c.world.Facts.Config.Vault = &cluster.Vault{}
		u := diagnose.Diagnose(c.world.Facts).Upgrade
		if u == nil || u.Host != c.host || u.Continue != c.command || u.Back.String() != "salvor restore vault:newest --downgrade" {
			t.Errorf("%s: got %+v, want %q on %s and the way back", name, u, c.command, c.host)
		}
	}
	for name, w := range map[string]*stories.World{"an older kubelet": old().Upgraded("m1", "1.29.0", "kubelet"), "a pinned etcd": old().Upgraded("m1", "3.5.26", "etcd"),
		"a finished upgrade": recently(old()), "down without an upgrade": old().Dead("m1", "m2", "m3")} {
		if u := diagnose.Diagnose(w.Facts).Upgrade; u != nil {
			t.Errorf("%s: got %+v, want no upgrade", name, u)
		}
	}
}

func TestUnsupportedSkew(t *testing.T) {
	for _, c := range []struct{ program, version, want string }{
		{"kubelet", "1.31.9", ""},
		{"kubelet", "1.28.0", ""},
		{"kubelet", "1.27.9", "the kubelet on hm1 is too old"},
		{"kubelet", "1.32.0", "the kubelet on hm1 is newer"},
		{"kube-apiserver", "1.32.3", ""},
		{"kube-apiserver", "1.33.0", "more than one minor version apart"},
		{"kube-scheduler", "1.30.0", ""},
		{"kube-scheduler", "1.29.0", "kube-scheduler on hm1"},
		{"kube-scheduler", "1.32.0", "kube-scheduler on hm1"},
	} {
		d := diagnose.Diagnose(stories.HealthyControlPlane().WithVersions().Upgraded("m1", c.version, c.program).Facts)
		if found := rules.Has(d.Findings, rules.VersionSkew); found != (c.want != "") || found && !strings.Contains(fmt.Sprint(d.Upgrade.Skew), c.want) {
			t.Errorf("%s %s: got %+v, want %q", c.program, c.version, d.Upgrade, c.want)
		}
	}
}

func TestRunningUpgradeIsAwaited(t *testing.T) {
	d := diagnose.Diagnose(stories.HealthyControlPlane().WithVersions().BadManifest("m1").KubeadmRuns("m1").Facts)
	if len(d.Repairs()) > 0 || d.Step.Shell != "tail --pid=4711 -f /dev/null" || !slices.Equal(d.Step.Hosts, []string{"hm1"}) {
		t.Errorf("got the repairs %v and the step %+v, want only to wait on hm1", d.Repairs(), d.Step)
	}
}
