package execute

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/test/systemd"
)

func (r realAPI) testCordon() {
	nodes := []edit.Ref{r.create(edit.Ref{Resource: "nodes", Name: "cordon-open"}, `"spec":{}`),
		r.create(edit.Ref{Resource: "nodes", Name: "cordon-theirs"}, `"spec":{"unschedulable":true}`),
		r.create(edit.Ref{Resource: "nodes", Name: "cordon-unnamed"}, `"spec":{}`)}
	state := func() (out []string) {
		for _, n := range nodes {
			out = append(out, fmt.Sprint(r.get(n, "spec", "unschedulable") == true, " ", r.get(n, "metadata", "annotations", cordonAnnotation)))
		}
		return out
	}
	a := action.Cordon{Nodes: []string{"cordon-open", "cordon-theirs", "cordon-absent"}}
	for range 2 {
		r.passes(a)
		r.same("cordoned, and by which case", state(), []string{"true case", "true <nil>", "false <nil>"})
	}
	a.Lift = true
	for range 2 {
		r.passes(a)
		r.same("after the lift", state(), []string{"false <nil>", "true <nil>", "false <nil>"})
	}
	r.localNode().API = "https://" + r.closedPort()
	r.waitsFor(action.Cordon{Nodes: a.Nodes}, "connection refused")
}

func (r realAPI) testAwaitPods() {
	since := time.Now().Truncate(time.Second)
	status := func(ready string, started time.Time) string {
		return fmt.Sprintf(`%s,"containerStatuses":[{"name":"canary","state":{"running":{"startedAt":%q}}}]`, readiness(ready, ready), started.UTC().Format(time.RFC3339))
	}
	fresh, stale := r.pod("fresh", r.name, "", status("True", since)), r.pod("stale", r.name, "", status("True", since.Add(-time.Second)))
	unready, ended := r.pod("unready", r.name, "", status("False", since)), r.pod("ended", r.name, "", `"phase":"Succeeded"`)
	await := func(uids ...string) action.AwaitPods { return action.AwaitPods{Node: r.name, UIDs: uids, Since: since} }
	r.passes(await(r.uid(fresh), r.uid(ended), "deleted"))
	r.waitsFor(await(r.uid(fresh), r.uid(stale)), "pod await-pods/stale is not ready")
	r.waitsFor(await(r.uid(unready)), "pod await-pods/unready is not ready")
	r.send(http.MethodPatch, stale.Path()+"/status", `{"status":{%s}}`, status("True", since.Add(time.Second)))
	r.passes(await(r.uid(stale)))
}

// A host that has not rebooted yet is waited for.
func TestIntegrationRebootedHostIsNotStoppedAgain(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	m := newTestHost(t, cluster.Node{})
	this := m.is(action.AwaitBoot{}, action.Yes).(action.BootSession)
	m.same("boot ID", this.Boot, m.shell("cat /proc/sys/kernel/random/boot_id"))
	for boot, want := range map[action.BootSession]action.State{this: action.No, {Boot: "an earlier one"}: action.Yes} {
		for _, a := range []action.Action{action.Halt{BootSession: boot}, action.HaltPods{BootSession: boot}, action.SwitchOff{BootSession: boot}, action.AwaitBoot{BootSession: boot}} {
			m.is(a, want)
		}
	}
	m.refuses(action.AwaitBoot{BootSession: this}, "has not rebooted")
}

// The test's systemd has no target that would power anything off.
func TestIntegrationUnitsAreHaltedAndWoken(t *testing.T) {
	if !systemd.Inside(t) {
		return
	}
	for _, unit := range []string{"etcd", "kubelet", "api", "theirs"} {
		systemd.Service(t, unit, "ExecStart=/bin/sleep 300")
	}
	m := newTestHost(t, cluster.Node{APIServer: cluster.Component{Systemd: "api"}, Scheduler: cluster.Component{StaticPod: filepath.Join(t.TempDir(), "scheduler.yaml")}},
		cluster.Member{Name: "m1", Run: cluster.Supervisor{Systemd: "etcd"}}, cluster.Member{Name: "m2", Host: "another", Run: cluster.Supervisor{Systemd: "theirs"}})
	active := func() string {
		return m.shell("for u in etcd kubelet api theirs salvor-power.timer; do ! systemctl -q is-active $u || printf '%s ' $u; done")
	}
	m.shell("systemctl start etcd kubelet api theirs")
	for _, x := range []struct {
		role cluster.Role
		left string
	}{{cluster.RoleControllerManager, "etcd kubelet api theirs"}, {action.RoleKubelet, "etcd api theirs"}, {cluster.RoleAPIServer, "etcd theirs"}, {action.RoleEtcd, "theirs"}, {action.RoleEtcd, "theirs"}} {
		m.passes(action.Halt{Role: x.role})
		m.same("active after "+string(x.role), active(), x.left)
	}
	m.shell("systemctl stop theirs")
	for target, a := range map[string]action.SwitchOff{"poweroff.target": {}, "reboot.target": {Reboot: true}} {
		if m.passes(a); !strings.Contains(m.shell("systemctl cat salvor-power.service"), target) {
			t.Errorf("%s is not scheduled", target)
		}
		m.passes(action.Wake{})
		if strings.Contains(active(), "timer") {
			t.Error("the power-off is still scheduled")
		}
	}
	m.eventually("all halted units are running", func() bool { return active() == "etcd kubelet api" })

	m.env.Config.Kubernetes = cluster.ControlPlane{}
	m.passes(action.Halt{Role: action.RoleKubelet})
	m.same("active on a host that is not a node", active(), "etcd kubelet api")
}

func TestHaltKeepsStaticPodManifests(t *testing.T) {
	api := strings.ReplaceAll(nodetest.Etcd, "etcd", "kube-apiserver")
	dir := nodetest.Manifests(t, map[string]string{"etcd.yaml": nodetest.Etcd, "api.yaml": api})
	at := func(name string) string { return filepath.Join(dir, name) }
	m := newTestHost(t, cluster.Node{Name: "cp-1", CRI: at("none.sock"), APIServer: cluster.Component{StaticPod: at("api.yaml")}},
		cluster.Member{Name: "m1", Run: cluster.Supervisor{StaticPod: at("etcd.yaml")}})
	m.refuses(action.Halt{Role: action.RoleEtcd}, "get the version of the container runtime")
	runtime := m.runtime(sandbox{name: "kube-system/etcd-cp-1", static: true}, sandbox{name: "kube-system/kube-apiserver-cp-1", static: true})
	m.passes(action.Halt{Role: cluster.RoleAPIServer})
	m.same("stopped", runtime.gracePeriods(), map[string][]int64{"kube-system/kube-apiserver-cp-1": {5}})
	m.passes(action.Halt{Role: action.RoleEtcd})
	m.same("stopped", runtime.gracePeriods(), map[string][]int64{"kube-system/etcd-cp-1": {20}})
	wantContent(t, at("etcd.yaml"), nodetest.Etcd)
}

func TestPodsAreHaltedInWaves(t *testing.T) {
	m := newTestHost(t, cluster.Node{})
	runtime := m.runtime(sandbox{name: "shop/web"}, sandbox{name: "shop/worker", stubborn: true}, sandbox{name: "shop/db", uid: "later"}, sandbox{name: "kube-system/etcd", static: true})
	a := action.HaltPods{Wave: "stateless", Except: []string{"later"}, Grace: cluster.Duration(time.Minute)}
	m.same("result", m.do(a), action.Killed{Pods: []string{"shop/worker"}})
	m.same("stopped", runtime.stopped(), []string{"shop/web", "shop/worker"})
	runtime = m.runtime(sandbox{name: "shop/web"}, sandbox{name: "shop/stuck", stuck: true})
	m.refuses(a, "shop/stuck hangs on a disk")
	m.same("stopped beside one that hangs", runtime.stopped(), []string{"shop/web"})
}

// The commands and ports are real. synctest skips the waits.
func TestSwitchOnRetriesUntilHostResponds(t *testing.T) {
	const never = 0
	for name, x := range map[string]struct {
		failures      int
		noAddress     bool
		boots, within time.Duration
		runs          int
		want          string
	}{
		"without an address":             {noAddress: true, runs: 1, want: "{sent} <nil>"},
		"it boots":                       {boots: 5 * time.Second, within: 6 * time.Second, runs: 1, want: "{sent} <nil>"},
		"it was still shutting down":     {boots: 40 * time.Second, within: 41 * time.Second, runs: 3, want: "{sent} <nil>"},
		"its controller starts too":      {failures: 2, noAddress: true, within: 20 * time.Second, runs: 3, want: "{sent} <nil>"},
		"it comes up without a command":  {failures: 99, boots: 15 * time.Second, within: 20 * time.Second, runs: 2, want: "{the host is on} <nil>"},
		"its controller does not answer": {failures: 99, within: 2 * time.Minute, runs: 13, want: "exit status 1"},
		"it stays off":                   {within: action.BootTimeout + time.Second, runs: 40, want: "does not respond"},
	} {
		synctest.Test(t, func(t *testing.T) {
			m, log := testHost{T: t}, filepath.Join(t.TempDir(), "log")
			a := action.SwitchOn{Command: []string{"sh", "-c", fmt.Sprintf(`echo >>%s; [ $(wc -l <%[1]s) -gt %d ] && echo sent`, log, x.failures)}}
			if !x.noAddress {
				a.Address = m.closedPort()
			}
			if x.boots != never {
				defer time.AfterFunc(x.boots, func() {
					if l, err := net.Listen("tcp", a.Address); err == nil {
						t.Cleanup(func() { _ = l.Close() })
					}
				}).Stop()
			}
			m.is(a, action.No)
			begin := time.Now()
			result, err := m.try(a, time.Hour)
			runs, _ := os.ReadFile(log)
			if got, took := fmt.Sprint(result, " ", err), time.Since(begin); !strings.Contains(got, x.want) || len(runs) != x.runs || took > x.within {
				t.Errorf("%s: got %s after %d commands and %s; want %s after %d within %s", name, got, len(runs), took, x.want, x.runs, x.within)
			}
			m.is(a, stateOf(x.boots != never))
		})
	}
}
