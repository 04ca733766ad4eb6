package plan_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

const (
	apiManifest  = "/etc/kubernetes/manifests/kube-apiserver.yaml"
	etcdManifest = "/etc/kubernetes/manifests/etcd.yaml"
)

// upgraded returns a cluster whose first two nodes have another API server, and the choices that go back.
func upgraded(version string) (*stories.World, plan.Choices) {
	w, c := stories.HealthyControlPlane().WithVersions(), choices()
	c.Downgrade, c.Rewind = &plan.Downgrade{Backup: "b", Version: "1.31.4", Etcd: "3.5.21"}, true
	for _, n := range []string{"m1", "m2"} {
		w.Upgraded(n, version, "kube-apiserver")
		c.Setups = append(c.Setups, hostfiles.Downgrade{Host: "h" + n, Restart: []string{"kube-apiserver"},
			Edits: []cluster.FileEdit{{Change: cluster.SetupChange{Name: apiManifest}}}, Images: []cluster.Image{{Name: "old", For: []string{apiManifest}, Present: true}}})
	}
	if c.Downgrade.NeedsData(w.Facts) {
		w.Facts.Hosts[0].Snapshots, c.Source = nil, theSnapshot
		w.Snapshot(70).Facts.Hosts[0].Snapshots[0].Hazards = cluster.Is(cluster.Hazards{APIServerVersions: []string{"1.31"}})
	}
	return w, c
}

func mustBuild(t *testing.T, w *stories.World, c plan.Choices) plan.Plan {
	t.Helper()
	p, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
	if err != nil {
		t.Fatal(err)
	}
	return p
}

func rollBackAll(t *testing.T, p plan.Plan, w *stories.World) plan.Plan {
	t.Helper()
	effects := map[plan.StepID]plan.Effect{}
	for _, s := range p.Steps {
		effects[s.ID] = plan.EffectApplied
	}
	back, err := plan.Rollback(p, w.Facts, effects, plan.Choices{Case: "back"})
	if err != nil {
		t.Fatal(err)
	}
	return back
}

func TestPatchReleaseGoesBackNodeByNode(t *testing.T) {
	w, c := upgraded("1.31.5")
	p := mustBuild(t, w, c)
	if p.Task != plan.TaskDowngrade || !p.Loss.None() || p.HasStep(action.KindStopMember, action.KindSetAside) || !slices.Contains(p.Checks(), plan.CheckVersions) {
		t.Fatalf("got %s with the checks %v, want a verified plan that leaves the data alone", stepsInOrder(p), p.Checks())
	}
	inOrder(t, p, "downgrade-files@hm1", "restart-unit@kubelet.hm1", "await-api@hm1", "downgrade-files@hm2", "await-api@hm2")
	inOrder(t, rollBackAll(t, p, w), "undo-downgrade@hm2", "restart-unit@kubelet.hm2", "await-quorum@m2", "undo-downgrade@hm1")

	w.Gone("m3")
	_, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
	wantError(t, "a member without data", err, "refusing")
}

func TestMinorReleaseGoesBackWithItsData(t *testing.T) {
	w, c := upgraded("1.32.3")
	w.Upgraded("m1", "1.32.3", "kubelet")
	c.Setups[0].Edits = append(c.Setups[0].Edits, cluster.FileEdit{Change: cluster.SetupChange{Name: etcdManifest}})
	p := mustBuild(t, w, c)
	for _, stop := range []plan.StepID{"stop-member@m3", "fence-component@kube-scheduler.hm1"} {
		inOrder(t, p, stop, "downgrade-files@hm1", "start-member@m3", "release-component@kube-apiserver.hm1")
	}
	if build, _ := p.Step(p.Expect.BuiltBy); build.Action.(action.BuildMember).Target != "3.5" {
		t.Errorf("got %+v, want data for etcd 3.5, although the members run 3.6", build.Action)
	}
	if !warns(p, "warning.newer-kubelets") || warns(p, "warning.other-version") || !slices.Contains(p.Checks(), plan.CheckVersions) {
		t.Errorf("got the warnings %v and the checks %v", p.Warnings, p.Checks())
	}
	if got := p.Downgrade.Undelete; !strings.HasPrefix(got, "salvor undelete --all --source copy:hm1:/d/m1") || !strings.HasSuffix(got, " --created-after 70") {
		t.Errorf("got %q, want the objects after revision 70 in the old data dir", got)
	}
	back := rollBackAll(t, p, w)
	inOrder(t, back, "stop-member@m1", "undo-downgrade@hm1", "start-member@m1")
	if start, _ := back.Step("start-member@m1"); start.Action.(action.StartMember).Original != "" {
		t.Error("the rollback would start the upgraded data with the earlier etcd")
	}
}

func TestDowngradeLeavesAHostWithoutEdits(t *testing.T) {
	w, c := upgraded("1.31.5")
	c.Setups[1].Edits = nil
	if steps := stepsInOrder(mustBuild(t, w, c)); strings.Contains(steps, "downgrade-files@hm2") || !strings.Contains(steps, "downgrade-files@hm1") {
		t.Errorf("got %s, want hm1 changed and hm2 left", steps)
	}
}

func TestEarlierImagesComeFirst(t *testing.T) {
	for version, first := range map[string]plan.StepID{"1.31.5": "downgrade-files@hm1", "1.32.3": "fence-component@kube-apiserver.hm3"} {
		w, c := upgraded(version)
		c.Setups[0].Images = append(c.Setups[0].Images, cluster.Image{Name: "unused"})
		if steps := stepsInOrder(mustBuild(t, w, c)); strings.Contains(steps, "pull-image") {
			t.Errorf("%s: got %s, want no step for an image that is present or unused", version, steps)
		}
		c.Setups[1].Images[0].Present = false
		pull := mustBuild(t, w, c)
		inOrder(t, pull, "pull-image@kube-apiserver.yaml.hm2", first)
		if step, _ := pull.Step("pull-image@kube-apiserver.yaml.hm2"); step.Optional {
			t.Errorf("%s: the plan continues without the image", version)
		}
		c.Setups[0].Images[0].Exportable = true
		inOrder(t, mustBuild(t, w, c), "run-command@export-image-1.hm2", "run-command@import-image-1.hm2", first)
	}
}

func TestDowngradeNeedsDataAfterAnyMinorUpgrade(t *testing.T) {
	target, old := plan.Downgrade{Version: "1.31.4", Etcd: "3.5.21"}, func() *stories.World { return stories.HealthyControlPlane().WithVersions() }
	revertedByHand := old()
	revertedByHand.Member("m1").Disk.Value.DB.Value.ClusterVersion = "3.6.0"
	configured := old().EachObjects(func(o *cluster.APIObjects) { o.KubeadmVersion = "1.32.3" })
	for name, w := range map[string]*stories.World{"only kubeadm-config": configured, "etcd": old().Upgraded("m3", "3.6.5", "etcd"), "scheduler": old().Upgraded("m3", "1.32.0", "kube-scheduler"), "only the db": revertedByHand} {
		if !target.NeedsData(w.Facts) {
			t.Errorf("%s: the data would be kept", name)
		}
	}
	if target.NeedsData(old().Upgraded("m1", "3.5.26", "etcd").Upgraded("m1", "1.32.3", "kubelet").Facts) {
		t.Error("the data would be replaced after a patch release")
	}
}

func TestDowngradeIsRefused(t *testing.T) {
	old := func() *stories.World { return stories.HealthyControlPlane().WithVersions() }
	units := old()
	units.Facts.Config.Kubernetes.Nodes[0].APIServer = cluster.Component{Systemd: "kube-apiserver"}
	for says, w := range map[string]*stories.World{"": old(), "systemd starts": units, "hm3 is unreachable": old().Unreached("m3"), "kubeadm upgrade": old().KubeadmRuns("m2")} {
		wantError(t, says, plan.CheckDowngrade(w.Facts, diagnose.Diagnose(w.Facts)), says)
	}
}

func TestNoPlanRacesKubeadm(t *testing.T) {
	for name, w := range map[string]*stories.World{"repair": stories.HealthyControlPlane().WithVersions().BadManifest("m1"), "start": stories.HealthyControlPlane().WithVersions().Dead("m1")} {
		before := diagnose.Diagnose(w.Facts)
		_, err := repairOf(w.KubeadmRuns("m1"), true)
		wantError(t, name, err, "`kubeadm upgrade` is running on hm1")
		if now := diagnose.Diagnose(w.Facts); plan.SameOutage(before, now) || before.Fingerprint() == now.Fingerprint() {
			t.Errorf("%s: a plan from before the upgrade would still run", name)
		}
	}
}

func TestRestoreWarnsOfAnotherVersion(t *testing.T) {
	w, c := upgraded("1.32.3")
	c.Downgrade, c.Setups = nil, nil
	data := &w.Facts.Hosts[0].Snapshots[0].Hazards.Value
	if p := mustBuild(t, w, c); !warns(p, "warning.other-version") || !warns(p, "warning.only-data") || p.HasStep(action.KindDowngradeFiles) {
		t.Errorf("got the warnings %v, want both versions and the option", p.Warnings)
	}
	if data.APIServerVersions = []string{"1.31", "1.32"}; warns(mustBuild(t, w, c), "warning.other-version") {
		t.Error("got a warning for data from the same API servers")
	}
	if *data = (cluster.Hazards{KubeletVersion: "1.30"}); !warns(mustBuild(t, w, c), "warning.other-kubelet-version") {
		t.Error("got no warning for data without mirror pods")
	}
}

func TestDowngradeLeavesOtherCausesToTheirRepair(t *testing.T) {
	w, c := upgraded("1.32.3")
	kubelet := &w.Node("m1").Setup.Value.Programs[1]
	kubelet.Since, kubelet.Fatal, kubelet.Errors = time.Time{}, true, []string{"unknown flag"}
	w.Kube("m1").Kubelet.Value.Answers = cluster.Is(false)
	_, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
	wantError(t, "a kubelet that stays broken", err, "changes none of its files")
	c.Setups[0].Restart = append(c.Setups[0].Restart, "kubelet")
	mustBuild(t, w, c)

	for cause, says := range map[cluster.Cause]string{cluster.CauseBadFlag: "", cluster.CausePortInUse: "refusing"} {
		w, c := upgraded("1.32.3")
		w.Dead("m1", "m2", "m3").Logged("m1", "etcd", cause, 1).Logged("m2", "etcd", cause, 1)
		_, err := plan.Build(w.Facts, diagnose.Diagnose(w.Facts), c)
		wantError(t, string(cause), err, says)
	}
}

func TestWorkerCannotStopADowngrade(t *testing.T) {
	w, c := upgraded("1.32.3")
	w.Facts.Config.Kubernetes.Nodes = append(w.Facts.Config.Kubernetes.Nodes, cluster.Node{Host: "worker"})
	w.Facts.Config.Hosts = append(w.Facts.Config.Hosts, cluster.Host{Name: "worker", Via: cluster.ViaSSH, Address: "w"})
	w.Facts.Hosts = append(w.Facts.Hosts, cluster.HostFacts{Name: "worker", Reached: w.Facts.Hosts[0].Reached})
	c.Setups = append(c.Setups, hostfiles.Downgrade{Host: "worker", Edits: []cluster.FileEdit{{}}})
	p := mustBuild(t, w, c)
	if step, _ := p.Step("downgrade-files@worker"); !step.Optional || step.Action.Traits().Optional != action.AlwaysOptional {
		t.Errorf("got %+v, want an optional step", step)
	}
	inOrder(t, p, "downgrade-files@worker", "restart-kubelet@worker")
}

func TestDowngradeIsStaleOnceAnotherNodeIsUpgraded(t *testing.T) {
	before, _ := upgraded("1.32.3")
	now, _ := upgraded("1.32.3")
	if !plan.SameVersions(before.Facts, now.Upgraded("m3", "1.32.3", "kubelet").Facts) || plan.SameVersions(before.Facts, now.Upgraded("m3", "1.32.3", "kube-apiserver").Facts) {
		t.Error("want only a change of the control plane to count")
	}
}

func TestBrokenNodeGoesBackFirst(t *testing.T) {
	w, c := upgraded("1.31.5")
	d := diagnose.Diagnose(w.Facts)
	d.Chain = []chain.Node{{Host: "hm1"}, {Host: "hm2", Links: []chain.Link{{Name: cluster.LinkAPIServer, State: chain.Broken}}}}
	p, err := plan.Build(w.Facts, d, c)
	if err != nil {
		t.Fatal(err)
	}
	inOrder(t, p, "downgrade-files@hm2", "downgrade-files@hm1")
}
