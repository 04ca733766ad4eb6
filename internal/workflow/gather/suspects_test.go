package gather

import (
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/needs"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/progress"
	"github.com/salvor-project/salvor/internal/workflow/suspects"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/wait"
)

const (
	systemCore      = "/api/v1/namespaces/kube-system/"
	systemApps      = "/apis/apps/v1/namespaces/kube-system/"
	rbacAPI         = "/apis/rbac.authorization.k8s.io/v1/"
	corefilePath    = systemCore + "configmaps/coredns"
	corednsPath     = systemApps + "deployments/coredns"
	restartedAtPath = "spec template metadata annotations kubectl.kubernetes.io/restartedAt"
)

// addOnWorld is a real API server with kubeadm's add-ons. No kubelet runs, so a story supplies the facts of its nodes.
type addOnWorld struct {
	*testing.T
	api *client.Client
	w   *workflow.Workflow
	cfg cluster.Config
}

func newAddOnWorld(t *testing.T) addOnWorld {
	server, dir := apiserver.Start(t), t.TempDir()
	server.Controllers(t, "deployment,replicaset,resourcequota")
	side := transport.Command{Version: "test", Sources: rpc.Sources(), Methods: func(string) transport.Methods { return run.Methods("test") }}
	a := addOnWorld{T: t, api: server.Client(t), w: &workflow.Workflow{Cases: filepath.Join(dir, "cases"), Version: "test", Timeout: 3 * time.Minute,
		Progress: progress.Reporter{Write: t.Logf}, Transport: func(h cluster.Host) (transport.Transport, error) {
			return transport.Local{Run: side.Run, Name: h.Name}, nil
		}}}
	a.cfg = cluster.Config{Cluster: "test", Hosts: []cluster.Host{{Name: "hm1", Via: cluster.ViaLocal, StateDir: filepath.Join(dir, "state")}},
		Members: []cluster.Member{{Name: "default", Host: "hm1", DataDir: server.Data, ClientURLs: []string{server.Etcd}}}}
	a.cfg.Kubernetes.Nodes = []cluster.Node{{Host: "hm1", Kubeconfig: server.Kubeconfig, API: server.URL, APIServer: cluster.Component{StaticPod: "/m/a.yaml"}}}
	workload := func(name, label, more string) string {
		return fmt.Sprintf(`{"metadata":{"name":%[1]q},"spec":{"selector":{"matchLabels":{"k8s-app":%[2]q}},"template":{"metadata":{"labels":{"k8s-app":%[2]q}},
			"spec":{"serviceAccountName":%[1]q,"containers":[{"name":"c","image":"i:1"}],"volumes":[{"name":"config","configMap":{"name":%[1]q}}%[3]s}}}}`, name, label, more)
	}
	for _, name := range []string{"coredns", "kube-proxy", "unrelated"} {
		a.send(http.MethodPost, systemCore+"serviceaccounts", `{"metadata":{"name":"`+name+`"}}`)
		a.send(http.MethodPost, systemCore+"configmaps", `{"metadata":{"name":"`+name+`"},"data":{"file":"errors\nforward . upstream\nserver: https://10.77.0.11:6443\n"}}`)
	}
	a.send(http.MethodPost, systemApps+"deployments", workload("coredns", "kube-dns", "]"))
	a.send(http.MethodPost, systemApps+"deployments", workload("unrelated", "unrelated", "]"))
	a.send(http.MethodPost, systemApps+"daemonsets", workload("kube-proxy", "kube-proxy",
		`,{"name":"lock","hostPath":{"path":"/run/xtables.lock"}}],"hostNetwork":true,"priorityClassName":"system-node-critical"`))
	a.send(http.MethodPost, systemCore+"services", `{"metadata":{"name":"kube-dns"},"spec":{"clusterIP":"10.96.0.10","selector":{"k8s-app":"kube-dns"},"ports":[{"port":53}]}}`)
	a.send(http.MethodPost, rbacAPI+"clusterroles", `{"metadata":{"name":"system:coredns"},"rules":[{"apiGroups":[""],"resources":["services"],"verbs":["list"]}]}`)
	for _, name := range []string{"system:coredns", "ingress", cluster.KubeadmAdmins} {
		a.send(http.MethodPost, rbacAPI+"clusterrolebindings", `{"metadata":{"name":"`+name+`"},"roleRef":{"kind":"ClusterRole","name":"system:coredns"},
			"subjects":[{"kind":"ServiceAccount","namespace":"kube-system","name":"coredns"}]}`)
	}
	return a
}

func (a addOnWorld) must(err error) {
	a.Helper()
	if err != nil {
		a.Fatal(err)
	}
}

func (a addOnWorld) send(method, path, body string) {
	a.Helper()
	_, err := a.api.Do(a.Context(), method, path+"?fieldManager=kubectl-edit", json.RawMessage(body), nil)
	a.must(err)
}

func (a addOnWorld) field(path, field string) string {
	a.Helper()
	o, _, err := a.api.Object(a.Context(), path)
	a.must(err)
	return fmt.Sprint(edit.Get(o, strings.Fields(field)...))
}

func (a addOnWorld) want(path, field, part string) {
	a.Helper()
	if got := a.field(path, field); !strings.Contains(got, part) {
		a.Errorf("%s, %s: got %q, want it to contain %q", path, field, got, part)
	}
}

// repair searches for suspects as a recovery does, and runs the step of its plan that writes objects. It returns
// that plan, which is zero if there is none.
func (a addOnWorld) repair(outage *stories.World, tried ...string) (d diagnose.Diagnosis, repair plan.Plan, ran workflow.Result) {
	a.Helper()
	facts := outage.Facts
	facts.Config.Hosts[0], facts.Config.Kubernetes.Nodes[0], facts.Config.Inquiry.Tried = a.cfg.Hosts[0], a.cfg.Kubernetes.Nodes[0], tried
	ran = a.run(func(ctx context.Context, fleet *rpc.Fleet, name string) (plan.Plan, error) {
		g := planning(a.w, fleet, name, needs.State{Goal: needs.ForRecovery, Facts: facts, Diagnosis: diagnose.Diagnose(facts)})
		g.choices.Repair, g.choices.NoCanary = true, true
		a.must(g.fetch(ctx, needs.Need{Kind: needs.Suspects}))
		g.Diagnosis = diagnose.Diagnose(g.Facts)
		if d = g.Diagnosis; len(d.Repairs()) == 0 || !d.Repairs()[0].Undoes {
			return plan.Plan{}, plan.ErrNothingToDo
		}
		var err error
		if repair, err = g.buildPlan(); err != nil {
			return repair, err
		}
		cfg := a.cfg
		cfg.Kubernetes.Nodes = repair.Config.Kubernetes.Nodes[:1]
		return plan.Compose(plan.TaskUndo, cfg, name, repair.Steps[:1])
	})
	return d, repair, ran
}

func (a addOnWorld) run(planner func(context.Context, *rpc.Fleet, string) (plan.Plan, error)) workflow.Result {
	a.Helper()
	fleet, err := a.w.Fleet(a.cfg)
	a.must(err)
	defer fleet.Close()
	r, err := a.w.RunCase(a.Context(), fleet, workflow.Case{Approve: func(context.Context, plan.Plan) (string, error) { return "yes", nil },
		Plan: func(ctx context.Context, name string) (plan.Plan, error) { return planner(ctx, fleet, name) }})
	if err != plan.ErrNothingToDo { //nolint:errorlint // only the planner above returns it unwrapped
		a.must(err)
	}
	return r
}

func (a addOnWorld) rollBack(r workflow.Result) {
	a.Helper()
	a.run(func(_ context.Context, _ *rpc.Fleet, name string) (plan.Plan, error) {
		return plan.Rollback(r.Plan, cluster.Facts{}, map[plan.StepID]plan.Effect{r.Plan.Steps[0].ID: plan.EffectApplied}, plan.Choices{Case: name})
	})
}

func withPods() *stories.World { return stories.HealthyControlPlane().WithPrograms().WithWorkloads() }

func dnsIsSilent() *stories.World {
	return withPods().DNSCrashes().EachWorkloads(func(x *cluster.Workloads) { x.AddOns = nil })
}

func TestIntegrationRepairUndoesChanges(t *testing.T) {
	a := newAddOnWorld(t)
	if d, p, _ := a.repair(withPods().DNSCrashes()); p.ID != "" || len(d.Outages[0].Changes) > 0 {
		t.Fatalf("got the suspects %+v, want none: the add-ons were only installed", d.Outages[0].Changes)
	}
	for _, step := range []func(){a.triesOneHypothesisAtATime, a.undoesTheProxysAddress, a.undoesWhatDNSNeeds, a.removesARejectingQuota,
		a.triesADeletionOnce, a.leavesRevokedAccess, a.bringsAllBindingsBack} {
		step()
	}
}

func (a addOnWorld) triesOneHypothesisAtATime() {
	a.send(http.MethodPatch, corefilePath, `{"data":{"file":"errors\nproxy . upstream\n"}}`)
	a.send(http.MethodPatch, corefilePath, `{"metadata":{"labels":{"team":"network"}}}`)
	a.send(http.MethodPatch, corednsPath, `{"spec":{"replicas":3}}`)
	a.send(http.MethodPatch, systemCore+"configmaps/unrelated", `{"data":{"file":"proxy"}}`)
	var tried []string
	for _, want := range []struct{ corefile, replicas string }{{"forward", "3"}, {"proxy", "1"}, {"forward", "1"}} {
		d, p, ran := a.repair(withPods().DNSCrashes(), tried...)
		if all := d.Outages[0].Changes; p.ID == "" || len(all) != 3 || !strings.Contains(all[2].Name, "unrelated") || !p.IsWorthUndoing() {
			a.Fatalf("after %q: got the suspects %+v and the plan %q, want two before the unrelated one, and a plan that can be undone", tried, all, p.ID)
		}
		a.want(corefilePath, "data file", want.corefile)
		a.want(corednsPath, "spec replicas", want.replicas)
		a.want(corefilePath, "metadata labels team", "network")
		a.want(systemCore+"configmaps/unrelated", "data file", "proxy")
		a.rollBack(ran)
		tried = append(tried, suspects.Tried(d.Repairs())...)
	}
	if d, p, _ := a.repair(withPods().DNSCrashes(), tried...); p.ID != "" || !strings.HasPrefix(d.Next, "salvor undo ") {
		a.Errorf("after %q: got the plan %q and next %q, want only the command for the last suspect", tried, p.ID, d.Next)
	}
	a.send(http.MethodPatch, corednsPath, `{"spec":{"replicas":1}}`)
	_, p, _ := a.repair(withPods().DNSCrashes())
	if _, shown := p.FileChanges(); !strings.Contains(fmt.Sprint(shown), "forward . upstream") {
		a.Errorf("the plan shows %v, want the Corefile's diff", shown)
	}
	a.want(corednsPath, restartedAtPath, "T")
	a.want(systemApps+"deployments/unrelated", restartedAtPath, "<nil>")
}

func (a addOnWorld) undoesTheProxysAddress() {
	a.send(http.MethodPatch, systemCore+"configmaps/kube-proxy", `{"data":{"file":"server: https://10.77.0.99:6443\n"}}`)
	d, _, _ := a.repair(dnsIsSilent().EachWorkloads(func(x *cluster.Workloads) { x.ServiceIP.Error = "i/o timeout" }))
	if all := d.Outages[0].Changes; !strings.Contains(all[0].Name, "kube-proxy") {
		a.Errorf("got the suspects %+v, want kube-proxy's ConfigMap first", all)
	}
	a.want(systemCore+"configmaps/unrelated", "data file", "proxy")
	a.want(systemCore+"configmaps/kube-proxy", "data file", "10.77.0.11")
	a.want(systemApps+"daemonsets/kube-proxy", restartedAtPath, "T")
}

func (a addOnWorld) undoesWhatDNSNeeds() {
	a.send(http.MethodPatch, rbacAPI+"clusterroles/system:coredns", `{"rules":[]}`)
	a.repair(dnsIsSilent())
	a.want(rbacAPI+"clusterroles/system:coredns", "rules", "services")

	a.send(http.MethodPatch, systemCore+"services/kube-dns", `{"spec":{"selector":{"k8s-app":"typo"}}}`)
	a.repair(dnsIsSilent())
	a.want(systemCore+"services/kube-dns", "spec selector", "kube-dns")

	a.send(http.MethodDelete, systemCore+"services/kube-dns", "{}")
	a.repair(dnsIsSilent().EachWorkloads(func(x *cluster.Workloads) { x.DNSService, x.DNSPods = "", cluster.Known[[]cluster.NodeRequest]{} }))
	a.want(systemCore+"services/kube-dns", "spec clusterIP", "10.96.0.10")
}

func (a addOnWorld) removesARejectingQuota() {
	for name, pods := range map[string]string{"generous": "1000", "none": "0"} {
		a.send(http.MethodPost, systemCore+"resourcequotas", `{"metadata":{"name":"`+name+`"},"spec":{"hard":{"pods":"`+pods+`"}}}`)
		wait.For(a, "the quota to take effect", func() bool { return a.field(systemCore+"resourcequotas/"+name, "status used pods") != "<nil>" })
	}
	wait.For(a, "a pod of the DNS to be rejected", func() bool {
		a.send(http.MethodDelete, systemCore+"pods", "{}")
		return strings.Contains(a.field(systemCore+"events?fieldSelector=reason%3DFailedCreate", "items"), `pods "coredns-`) &&
			strings.Contains(a.field(corednsPath, "status conditions"), "exceeded quota: none")
	})
	a.repair(dnsIsSilent())
	a.want(systemCore+"resourcequotas/none", "spec", "<nil>")
	a.want(systemCore+"resourcequotas/generous", "spec", "pods")
}

func (a addOnWorld) triesADeletionOnce() {
	a.send(http.MethodDelete, corefilePath, "{}")
	d, _, ran := a.repair(dnsIsSilent())
	a.want(corefilePath, "data file", "forward")
	a.rollBack(ran)
	a.repair(dnsIsSilent(), suspects.Tried(d.Repairs())...)
	a.want(corefilePath, "data", "<nil>")
}

func (a addOnWorld) leavesRevokedAccess() {
	a.send(http.MethodDelete, rbacAPI+"clusterrolebindings/ingress", "{}")
	a.send(http.MethodDelete, rbacAPI+"clusterrolebindings/system:coredns", "{}")
	a.repair(withPods().EachObjects(func(o *cluster.APIObjects) {
		o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:coredns", Namespace: "kube-system", Subject: "coredns"}})
	}))
	a.want(rbacAPI+"clusterrolebindings/system:coredns", "roleRef name", "system:coredns")
	a.want(rbacAPI+"clusterrolebindings/ingress", "roleRef", "<nil>")
}

func (a addOnWorld) bringsAllBindingsBack() {
	names := func() (all []string) {
		bindings, err := a.api.List(a.Context(), rbacAPI+"clusterrolebindings")
		a.must(err)
		for _, b := range bindings {
			all = append(all, edit.Text(b, "metadata", "name"))
		}
		return all
	}
	unbound := withPods().ClientsFail(cluster.ClientCheck{Error: "forbidden", Unbound: true})
	node := a.cfg.Kubernetes.Nodes[0]
	superuser := filepath.Join(filepath.Dir(node.Kubeconfig), "super-admin.conf") // it names its CA by a relative path
	a.must(os.Symlink(node.Kubeconfig, superuser))
	unbound.Node("m1").Kubernetes.Value.Configs = append(unbound.Node("m1").Kubernetes.Value.Configs, cluster.KubeConfig{Path: superuser, Server: cluster.Is(node.API)})
	lost := withPods().EachObjects(func(o *cluster.APIObjects) {
		o.LostBindings = cluster.Is([]cluster.Binding{{Name: "system:kube-scheduler"}, {Name: "system:coredns", Namespace: "kube-system", Subject: "coredns"}})
	})
	for _, outage := range []*stories.World{lost, unbound} {
		if outage == unbound {
			a.cfg.Kubernetes.Nodes[0].Kubeconfig = filepath.Join(a.TempDir(), "unusable.conf")
		}
		before := names()
		a.send(http.MethodDelete, rbacAPI+"clusterrolebindings", "{}")
		_, p, _ := a.repair(outage)
		if after := names(); !slices.Equal(after, before) || len(p.Steps) != 1 {
			a.Errorf("got the bindings %v in %d steps, want %v in one", after, len(p.Steps), before)
		}
	}
}

func TestIntegrationRepairInAClusterWithAPast(t *testing.T) {
	a := newAddOnWorld(t)
	for _, step := range []func(){a.keepsWhatDNSHasWorkedWith, a.restartsBeforeItReverts, a.leavesACredentialToAPerson, a.deletesAnAPIServiceWithoutPods,
		a.givesTheSchedulerItsRoleBack} {
		step()
	}
}

// dnsLogs returns a cluster whose DNS pods run, and do not become ready.
func dnsLogs(line string) *stories.World {
	return withPods().DNSCrashes().EachWorkloads(func(x *cluster.Workloads) { x.AddOns[0].Failure, x.AddOns[0].Error = "", line })
}

func (a addOnWorld) keepsWhatDNSHasWorkedWith() {
	a.send(http.MethodPatch, rbacAPI+"clusterroles/system:coredns", `{"rules":[]}`)
	a.send(http.MethodPatch, systemCore+"services/kube-dns", `{"spec":{"selector":{"k8s-app":"coredns"}}}`)
	a.send(http.MethodPatch, systemCore+"services/kube-dns", `{"spec":{"selector":{"k8s-app":"kube-dns"}}}`)
	_, p, ran := a.repair(dnsLogs(`cannot list resource "services"`))
	a.want(rbacAPI+"clusterroles/system:coredns", "rules", "services")
	a.want(systemCore+"services/kube-dns", "spec selector", "kube-dns")
	if !p.HasStep(action.KindAwaitLink) {
		a.Error("the plan does not check whether the undo has helped")
	}
	a.rollBack(ran)

	watched := dnsIsSilent()
	watched.Node("m2").Setup.Value.Worked = map[cluster.LinkName]time.Time{cluster.LinkDNS: time.Now().Add(time.Minute)}
	if d, _, _ := a.repair(watched); len(d.Outages[0].Changes) != 1 {
		a.Errorf("got the suspects %+v, want only the role, which no pod has started with", d.Outages[0].Changes)
	}
	a.want(rbacAPI+"clusterroles/system:coredns", "rules", "services")

	a.send(http.MethodPatch, corefilePath, `{"data":{"note":"harmless"}}`)
	watched.Node("m2").Setup.Value.Worked[cluster.DNSPodsStarted] = time.Now().Add(time.Minute)
	if d, _, _ := a.repair(watched); len(d.Outages[0].Changes) > 0 {
		a.Errorf("got the suspects %+v, want none: pods have started with every change", d.Outages[0].Changes)
	}
	a.send(http.MethodPatch, corefilePath, `{"data":{"note":null}}`)
}

func (a addOnWorld) restartsBeforeItReverts() {
	a.send(http.MethodPatch, corefilePath, `{"data":{"file":"cache 60"}}`)
	a.send(http.MethodPatch, corednsPath, `{"spec":{"template":{"metadata":{"annotations":{"kubectl.kubernetes.io/restartedAt":"earlier"}}}}}`)
	d, _, _ := a.repair(dnsLogs("i/o timeout"))
	a.want(corefilePath, "data file", "cache 60")
	a.want(corednsPath, restartedAtPath, "T")
	a.repair(dnsLogs("i/o timeout"), suspects.Tried(d.Repairs())...)
	a.want(corefilePath, "data file", "forward")
}

func (a addOnWorld) leavesACredentialToAPerson() {
	const secret = systemCore + "secrets/upstream"
	a.send(http.MethodPost, systemCore+"secrets", `{"metadata":{"name":"upstream"},"data":{"key":"b2xk"}}`)
	a.send(http.MethodPatch, corednsPath, `{"spec":{"template":{"spec":{"imagePullSecrets":[{"name":"upstream"}]}}}}`)
	a.send(http.MethodPatch, secret, `{"data":{"key":"bmV3"}}`)
	a.send(http.MethodDelete, secret, "{}")
	a.send(http.MethodPost, systemCore+"secrets", `{"metadata":{"name":"upstream"},"data":{"key":"bmV3ZXI="}}`)
	var tried []string
	for range 10 {
		d, p, ran := a.repair(dnsIsSilent(), tried...)
		if a.want(secret, "data key", "bmV3ZXI="); p.ID == "" {
			if !strings.HasPrefix(d.Next, "salvor undo ") {
				a.Errorf("got the next step %q, want the undo of the Secret's change", d.Next)
			}
			return
		}
		a.rollBack(ran)
		tried = append(tried, suspects.Tried(d.Repairs())...)
	}
	a.Errorf("the trials do not end: %q", tried)
}

func (a addOnWorld) deletesAnAPIServiceWithoutPods() {
	const apiServices, name = "/apis/apiregistration.k8s.io/v1/apiservices", "v1beta1.metrics.k8s.io"
	a.send(http.MethodPost, apiServices, `{"metadata":{"name":"`+name+`"},"spec":{"group":"metrics.k8s.io","version":"v1beta1","groupPriorityMinimum":100,
		"versionPriority":100,"insecureSkipTLSVerify":true,"service":{"namespace":"kube-system","name":"metrics-server"}}}`)
	outage := func(after time.Duration) *stories.World {
		w := withPods().EachObjects(func(o *cluster.APIObjects) {
			o.Unavailable = cluster.Is(cluster.Names{Count: 1, First: []string{name + ": ServiceNotFound"}})
		})
		w.Facts.At = time.Now().Add(after)
		return w
	}
	if _, p, _ := a.repair(outage(-time.Minute)); p.ID != "" {
		a.Error("got a plan while its Service may still be applied")
	}
	watched := outage(time.Minute)
	watched.Node("m1").Setup.Value.Worked = map[cluster.LinkName]time.Time{cluster.LinkDiscovery: time.Now().Add(time.Minute)}
	if d, p, _ := a.repair(watched); p.ID != "" || !strings.Contains(d.Step.Shell, "kubectl delete apiservice "+name) {
		a.Errorf("after it has worked: got the plan %q and the command %q, want only a command that deletes it", p.ID, d.Step.Shell)
	}
	a.repair(outage(time.Minute))
	a.want(apiServices+"/"+name, "spec", "<nil>")
}

// No scheduler runs here, so the pods of the DNS wait for one.
func (a addOnWorld) givesTheSchedulerItsRoleBack() {
	const role = rbacAPI + "clusterroles/system:kube-scheduler"
	a.send(http.MethodPatch, role, `{"rules":[]}`)
	a.repair(dnsIsSilent())
	a.want(role, "rules", "pods/binding")
}
