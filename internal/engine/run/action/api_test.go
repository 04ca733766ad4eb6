package action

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
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/test/apiserver"
	"github.com/salvor-project/salvor/test/systemd"
)

// TestIntegrationThroughAnAPIServer has all that needs nothing but a real one.
func TestIntegrationThroughAnAPIServer(t *testing.T) {
	t.Parallel()
	share(t, apiserver.Start(t), map[string]func(realAPI){
		"write":        realAPI.aWriteIsProven,
		"balancer":     realAPI.aBalancerLeadsToAll,
		"edits":        realAPI.editsAreMadeAndTakenBack,
		"others":       realAPI.whatOthersChangedStays,
		"finalizers":   realAPI.whatIsBeingDeletedIsWaitedFor,
		"claims":       realAPI.aClaimInUseIsNotParked,
		"rebind":       realAPI.aRefusedRebindIsTakenBack,
		"field":        realAPI.aFieldIsAwaited,
		"objects":      realAPI.objectsAreMadeAndTakenBack,
		"cordon":       realAPI.onlyOwnCordonsAreLifted,
		"alive":        realAPI.aNodeThatLivesIsNotFenced,
		"release":      realAPI.aDeadNodeIsReleased,
		"successor":    realAPI.aPodsSuccessorIsNotDeleted,
		"quarantine":   realAPI.aQuarantineIsProven,
		"await-pods":   realAPI.podsAreAwaitedFromSinceTheStart,
		"restart-pods": realAPI.podsAreRestartedOnlyIfTheyComeBack,
		"canary":       realAPI.aCanaryComesAndGoes,
		"unwanted":     realAPI.aCanaryThatIsNotAdmitted,
		"readdress":    realAPI.objectsAreReaddressed,
	})
}

// The addresses of a test with a network of its own.
const (
	ownAddress = "10.0.0.11"
	// To lostAddress there is no route.
	lostAddress = "10.0.9.9"
)

// TestIntegrationOnANodeOfItsOwn has what needs units, addresses or well-known ports besides.
func TestIntegrationOnANodeOfItsOwn(t *testing.T) {
	apiserver.Program(t) // a skip inside would not be seen
	if !systemd.Inside(t) {
		return
	}
	machine{T: t}.shell("ip address add " + ownAddress + "/32 dev lo; ip route add unreachable " + lostAddress)
	share(t, apiserver.Start(t, "--bind-address=0.0.0.0"), map[string]func(realAPI){
		"service":   realAPI.theService,
		"held-up":   realAPI.heldUpPods,
		"silence":   realAPI.aSilentMachineIsFenced,
		"untried":   realAPI.aCanaryThatCannotBeTried,
		"no-pod":    realAPI.aCanaryWithoutAPod,
		"walk":      realAPI.aCanaryWalks,
		"stuck":     realAPI.aStuckLayerIsRestartedOnce,
		"dns":       realAPI.aLayerThatFailsNowAndThenIsRestarted,
		"reconnect": realAPI.podsWithoutANetworkAreRestarted,
		"disk":      realAPI.aSmallDisk,
		"program":   realAPI.theProgramIsPlaced,
	})
}

// realAPI is a machine with a real API server, which others use meanwhile. Its node and a
// namespace have its name.
type realAPI struct {
	machine
	*kube.Client
	server apiserver.Server
	name   string
}

// share runs all parts at once, however few cores there are: they mostly wait.
func share(t *testing.T, s apiserver.Server, parts map[string]func(realAPI)) {
	var all sync.WaitGroup
	for name, part := range parts {
		all.Go(func() {
			t.Run(name, func(t *testing.T) {
				n := cluster.Node{Name: name, API: s.URL, Kubeconfig: s.Kubeconfig, CRI: filepath.Join(t.TempDir(), "none.sock")}
				r := realAPI{machineOf(t, n), s.Client(t), s, name}
				r.send(http.MethodPost, "/api/v1/namespaces", `{"metadata":{"name":%q}}`, name)
				part(r)
			})
		})
	}
	all.Wait()
}

// own is the machine's node in salvor.yaml.
func (m machine) own() *cluster.Node { return &m.env.Config.Kubernetes.Nodes[0] }

func (r realAPI) send(method, path, body string, args ...any) {
	r.Helper()
	_, err := r.Do(r.Context(), method, path, json.RawMessage(fmt.Sprintf(body, args...)), nil)
	r.must(err)
}

// create makes an object with these fields beside its metadata.
func (r realAPI) create(at edit.Ref, fields string, args ...any) edit.Ref {
	r.Helper()
	r.send(http.MethodPost, at.Collection(), `{"metadata":{"name":%q},%s}`, at.Name, fmt.Sprintf(fields, args...))
	return at
}

// get gives a field of an object that has to be there.
func (r realAPI) get(at edit.Ref, path ...string) any {
	r.Helper()
	o, there, err := r.Object(r.Context(), at.Path())
	if !there {
		r.Fatalf("%s is not there: %v", at, err)
	}
	return edit.Get(o, path...)
}

func (r realAPI) uid(at edit.Ref) string { return r.get(at, "metadata", "uid").(string) }

func (r realAPI) gone(at edit.Ref) {
	r.Helper()
	if _, there, err := r.Object(r.Context(), at.Path()); there || err != nil {
		r.Fatalf("%s is still there: %v", at, err)
	}
}

// names are those of the objects at a path.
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

// node makes a node object with a lease, Ready or not since a time.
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

// pod makes a pod on a node with more of a spec, which ends in a comma, and with what its
// kubelet says of it.
func (r realAPI) pod(name, node, spec, status string) edit.Ref {
	r.Helper()
	at := r.create(edit.Ref{Resource: "pods", Namespace: r.name, Name: name}, `"spec":{%s"nodeName":%q,"containers":[{"name":"canary","image":"i"}]}`, spec, node)
	r.send(http.MethodPatch, at.Path()+"/status", `{"status":{%s}}`, status)
	return at
}

const admission = "admissionregistration.k8s.io"

// forbid has a policy refuse that an object of this name is made; spec is a valid one.
func (r realAPI) forbid(at edit.Ref, spec string) {
	r.Helper()
	r.create(edit.Ref{Group: admission, Resource: "validatingadmissionpolicies", Name: at.Name},
		`"spec":{"matchConstraints":{"resourceRules":[%s]},"validations":[{"expression":"object.metadata.name != '%s'","message":"not here"}]}`, making(at), at.Name)
	r.create(edit.Ref{Group: admission, Resource: "validatingadmissionpolicybindings", Name: at.Name}, `"spec":{"policyName":%q,"validationActions":["Deny"]}`, at.Name)
	r.answers(at, spec, "not here")
}

// deadWebhook has a webhook that does not run asked about such an object.
func (r realAPI) deadWebhook(at edit.Ref, spec string) {
	r.Helper()
	r.create(edit.Ref{Group: admission, Resource: "validatingwebhookconfigurations", Name: at.Name},
		`"webhooks":[{"name":"dead.salvor.test","admissionReviewVersions":["v1"],"sideEffects":"None","clientConfig":{"url":"https://%s"},
"rules":[%s],"matchConditions":[{"name":"own","expression":"object.metadata.name == '%s'"}]}]`, r.closedPort(), making(at), at.Name)
	r.answers(at, spec, "failed calling webhook")
}

func making(at edit.Ref) string {
	return fmt.Sprintf(`{"apiGroups":[%q],"apiVersions":["v1"],"operations":["CREATE"],"resources":[%q]}`, at.Group, at.Resource)
}

// answers waits until the dry run of an object is refused with these words.
func (r realAPI) answers(at edit.Ref, spec, words string) {
	r.Helper()
	r.soon("the API server answers "+words, func() bool {
		_, err := r.Do(r.Context(), http.MethodPost, at.Collection()+"?dryRun=All", json.RawMessage(fmt.Sprintf(`{"metadata":{"name":%q},"spec":%s}`, at.Name, spec)), nil)
		return err != nil && strings.Contains(err.Error(), words)
	})
}
