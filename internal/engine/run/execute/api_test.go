package execute

import (
	"encoding/json"
	"fmt"
	"net/http"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/systemd"
)

// These subtests need only a real API server.
func TestIntegrationWithAPIServer(t *testing.T) {
	t.Parallel()
	share(t, apiserver.Start(t), map[string]func(realAPI){
		"write":        realAPI.testAwaitAPIWrite,
		"balancer":     realAPI.testAwaitBalancer,
		"pod-network":  realAPI.testEditKeepsPodNetworksApart,
		"edits":        realAPI.testEditAndUndo,
		"others":       realAPI.testEditKeepsForeignChanges,
		"finalizers":   realAPI.testEditWaitsForFinalizers,
		"claims":       realAPI.testPVCInUseNotParked,
		"rebind":       realAPI.testRefusedRebindUndo,
		"field":        realAPI.testAwaitField,
		"objects":      realAPI.testMakeObjectsAndUndo,
		"listed":       realAPI.testListedObjects,
		"registration": realAPI.testResetRegistration,
		"keep-node":    realAPI.testKeepNode,
		"cordon":       realAPI.testCordon,
		"alive":        realAPI.testLiveNodeNotFenced,
		"release":      realAPI.testReleaseDeadNode,
		"successor":    realAPI.testReplacementPodNotDeleted,
		"quarantine":   realAPI.testAwaitQuarantine,
		"await-pods":   realAPI.testAwaitPods,
		"restart-pods": realAPI.testRestartPods,
		"canary":       realAPI.testStartAndEndCanary,
		"unwanted":     realAPI.testCanaryNotAdmitted,
		"readdress":    realAPI.testReaddressObjects,
		"serving":      realAPI.testRenewServingSecret,
	})
}

// The addresses for a test that has its own network namespace.
const (
	ownAddress = "10.0.0.11"
	// lostAddress has no route.
	lostAddress = "10.0.9.9"
)

// These subtests also need systemd units, addresses or well-known ports.
func TestIntegrationOnIsolatedNode(t *testing.T) {
	apiserver.Program(t) // a skip in the child process would not be reported
	if !systemd.Inside(t) {
		return
	}
	testHost{T: t}.shell("ip address add " + ownAddress + "/32 dev lo; ip route add unreachable " + lostAddress)
	share(t, apiserver.Start(t, "--bind-address=0.0.0.0"), map[string]func(realAPI){
		"service":   realAPI.testService,
		"held-up":   realAPI.testStuckPods,
		"silence":   realAPI.testFenceSilentHost,
		"untried":   realAPI.testCanarySkipped,
		"no-pod":    realAPI.testCanaryWithoutPod,
		"no-ip":     realAPI.testCanaryWithoutAddress,
		"walk":      realAPI.testWalkCanary,
		"stuck":     realAPI.testStuckLayerRestartedOnce,
		"dns":       realAPI.testFlakyLayerRestarted,
		"reconnect": realAPI.testPodsWithoutNetworkRestarted,
		"disk":      realAPI.testSmallDisk,
		"program":   realAPI.testPlaceBinary,
	})
}

// realAPI is a test host with a real API server that other subtests share. Its node and its
// namespace are both called name.
type realAPI struct {
	testHost
	*client.Client
	server apiserver.Server
	name   string
}

// share runs all subtests at once, regardless of the number of cores, because they mostly wait.
func share(t *testing.T, s apiserver.Server, parts map[string]func(realAPI)) {
	var all sync.WaitGroup
	for name, part := range parts {
		all.Go(func() {
			t.Run(name, func(t *testing.T) {
				n := cluster.Node{Name: name, API: s.URL, Kubeconfig: s.Kubeconfig, CRI: filepath.Join(t.TempDir(), "none.sock")}
				r := realAPI{newTestHost(t, n), s.Client(t), s, name}
				r.send(http.MethodPost, "/api/v1/namespaces", `{"metadata":{"name":%q}}`, name)
				part(r)
			})
		})
	}
	all.Wait()
}

// localNode returns the host's node in the configuration.
func (m testHost) localNode() *cluster.Node { return &m.env.Config.Kubernetes.Nodes[0] }

func (r realAPI) send(method, path, body string, args ...any) {
	r.Helper()
	_, err := r.Do(r.Context(), method, path, json.RawMessage(fmt.Sprintf(body, args...)), nil)
	r.must(err)
}

// create creates an object with the given fields in addition to its metadata.
func (r realAPI) create(at edit.Ref, fields string, args ...any) edit.Ref {
	r.Helper()
	r.send(http.MethodPost, at.Collection(), `{"metadata":{"name":%q},%s}`, at.Name, fmt.Sprintf(fields, args...))
	return at
}

// get returns a field of an object that must exist.
func (r realAPI) get(at edit.Ref, path ...string) any {
	r.Helper()
	o, there, err := r.Object(r.Context(), at.Path())
	if !there {
		r.Fatalf("%s does not exist: %v", at, err)
	}
	return edit.Get(o, path...)
}

func (r realAPI) uid(at edit.Ref) string { return r.get(at, "metadata", "uid").(string) }

func (r realAPI) gone(at edit.Ref) {
	r.Helper()
	if _, there, err := r.Object(r.Context(), at.Path()); there || err != nil {
		r.Fatalf("%s still exists: %v", at, err)
	}
}

// names returns the names of the objects at a path.
func (r realAPI) names(path string) (out []string) {
	r.Helper()
	all, err := r.List(r.Context(), path)
	r.must(err)
	for _, o := range all {
		out = append(out, edit.Text(o, "metadata", "name"))
	}
	return out
}

func configMap(namespace, name string) edit.Ref {
	return edit.Ref{Resource: "configmaps", Namespace: namespace, Name: name}
}

func lease(node string) edit.Ref {
	return edit.Ref{Group: "coordination.k8s.io", Resource: "leases", Namespace: "kube-node-lease", Name: node}
}

// node creates a Node and its lease. The Ready condition has had the given status since the given
// time.
func (r realAPI) node(name, ready string, since, renewed time.Time) edit.Ref {
	r.Helper()
	r.create(lease(name), `"spec":{}`)
	r.renew(name, renewed)
	return r.create(edit.Ref{Resource: "nodes", Name: name},
		`"status":{"conditions":[{"type":"Ready","status":%q,"reason":"R","message":"m","lastTransitionTime":%q}]}`, ready, since.UTC().Format(time.RFC3339))
}

func (r realAPI) renew(node string, at time.Time) {
	r.Helper()
	r.send(http.MethodPatch, lease(node).Path(), `{"spec":{"renewTime":%q}}`, at.UTC().Format("2006-01-02T15:04:05.000000Z"))
}

// pod creates a pod on a node, with extra spec fields, which must end in a comma, and a status.
func (r realAPI) pod(name, node, spec, status string) edit.Ref {
	r.Helper()
	at := r.create(edit.Ref{Resource: "pods", Namespace: r.name, Name: name}, `"spec":{%s"nodeName":%q,"containers":[{"name":"canary","image":"i"}]}`, spec, node)
	r.send(http.MethodPatch, at.Path()+"/status", `{"status":{%s}}`, status)
	return at
}

const admission = "admissionregistration.k8s.io"

// forbid installs a policy that rejects creating the object. spec is a valid spec for it.
func (r realAPI) forbid(at edit.Ref, spec string) {
	r.Helper()
	r.create(edit.Ref{Group: admission, Resource: "validatingadmissionpolicies", Name: at.Name},
		`"spec":{"matchConstraints":{"resourceRules":[%s]},"validations":[{"expression":"object.metadata.name != '%s'","message":"not here"}]}`, making(at), at.Name)
	r.create(edit.Ref{Group: admission, Resource: "validatingadmissionpolicybindings", Name: at.Name}, `"spec":{"policyName":%q,"validationActions":["Deny"]}`, at.Name)
	r.awaitRejection(at, spec, "not here")
}

// deadWebhook installs an unreachable webhook for creating the object.
func (r realAPI) deadWebhook(at edit.Ref, spec string) {
	r.Helper()
	r.create(edit.Ref{Group: admission, Resource: "validatingwebhookconfigurations", Name: at.Name},
		`"webhooks":[{"name":"dead.salvor.test","admissionReviewVersions":["v1"],"sideEffects":"None","clientConfig":{"url":"https://%s"},
"rules":[%s],"matchConditions":[{"name":"own","expression":"object.metadata.name == '%s'"}]}]`, r.closedPort(), making(at), at.Name)
	r.awaitRejection(at, spec, "failed calling webhook")
}

func making(at edit.Ref) string {
	return fmt.Sprintf(`{"apiGroups":[%q],"apiVersions":["v1"],"operations":["CREATE"],"resources":[%q]}`, at.Group, at.Resource)
}

// awaitRejection waits until a dry-run create of the object fails with an error that contains words.
func (r realAPI) awaitRejection(at edit.Ref, spec, words string) {
	r.Helper()
	r.eventually("the API server responds with "+words, func() bool {
		_, err := r.Do(r.Context(), http.MethodPost, at.Collection()+"?dryRun=All", json.RawMessage(fmt.Sprintf(`{"metadata":{"name":%q},"spec":%s}`, at.Name, spec)), nil)
		return err != nil && strings.Contains(err.Error(), words)
	})
}
