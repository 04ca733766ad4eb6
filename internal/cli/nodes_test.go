package cli

import (
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/test/ports"
)

// nowhere is an address to which no connection can be begun.
const nowhere = "239.255.0.9"

// node registers one with a pod. Its kubelet's port is closed.
func (s shop) node(name, ready, rack, address string) {
	s.post(fmt.Sprintf(`- /api/v1/nodes: {metadata: {name: %q, labels: {rack: %s, os: linux}}, spec: {providerID: "cloud://%[1]s"}, status: {daemonEndpoints: {kubeletEndpoint: {Port: %[3]d}},
    addresses: [{type: InternalIP, address: %s}], conditions: [{type: Ready, status: %q, lastTransitionTime: "2026-01-01T00:00:00Z"}]}}
- /api/v1/namespaces/default/pods: {metadata: {name: on-%[1]s}, spec: {nodeName: %[1]q, containers: [{name: c, image: i}]}}`, name, rack, ports.Free(s), address, ready))
}

func TestIntegrationNodes(t *testing.T) {
	t.Parallel()
	const pods, taint = "/api/v1/namespaces/default/pods/", "spec taints key=" + nodehealth.OutOfService + " effect"
	s := newShop(t)
	s.node("well", "True", "a", "127.0.0.1")
	s.node("alive", "Unknown", "b", "127.0.0.1")
	s.says(codeFindings, "nodes", "alive runs, unseen", "well ready", "!within ten minutes")
	s.node("off", "Unknown", "b", nowhere)
	s.says(codeFindings, "nodes", "off dead or cut off", "cloud://off", "2 of 3 nodes failed", "share: rack=b !")
	s.says(codeFindings, "nodes release well --yes --gone", "is Ready")
	s.says(codeFindings, "nodes release alive --yes --gone", "still runs")
	s.says(codeFindings, "nodes release off --yes", "does not prove")
	s.says(codeUsage, "nodes release other --yes", "no node")
	s.says(codeOK, "nodes hold --yes")
	if got := s.tries("kube-system/node-controller", "DELETE", pods+"on-off", ""); got != "forbidden" {
		t.Errorf("an eviction is %s", got)
	}

	s.configured(fmt.Sprintf(`hooks: {fence: [test, -e, "%s/{node}"], replace: [touch, "%[1]s/new-{node}"]}`, s.dir))
	s.says(codeFindings, "nodes replace alive --yes", "comes first")
	stopped := s.says(codeStopped, "nodes release alive --yes", "exit status 1")
	check(t, os.WriteFile(s.at("alive"), nil, 0o600))
	s.says(codeStopped, "resume "+stopped, "the machine is not off")
	s.is("/api/v1/nodes/alive", taint, absent)
	s.is(pods+"on-alive", "kind", "Pod")
	s.node("fenced", "Unknown", "b", nowhere)
	stopped = s.says(codeStopped, "nodes release fenced --yes", "exit status 1")
	s.is("/api/v1/nodes/fenced", taint, absent)
	check(t, os.WriteFile(s.at("fenced"), nil, 0o600))
	s.says(codeOK, "resume "+stopped)
	s.is("/api/v1/nodes/fenced", taint, "NoExecute")
	s.is(pods+"on-fenced", "kind", absent)
	s.says(codeError, "rollback --yes "+stopped, "cannot be rolled back")
	s.says(codeOK, "nodes replace fenced --yes")
	check(t, os.Remove(s.at("new-fenced")))

	s.post(`- /apis/storage.k8s.io/v1/volumeattachments: {metadata: {name: disk}, spec: {attacher: disks.example.com, nodeName: "off", source: {persistentVolumeName: data}}}
- /api/v1/namespaces/default/pods: {metadata: {name: daemon}, spec: {nodeName: "off", tolerations: [{operator: Exists}], containers: [{name: c, image: i}]}}`)
	done := make(chan string, 1)
	go func() { done <- s.says(codeOK, "nodes release off --gone --yes", "rests on your word") }()
	s.becomes(pods+"on-off", "kind", absent)
	select {
	case <-done:
		t.Fatal("it has not waited for the volume")
	case <-time.After(time.Second):
	}
	s.send(http.MethodDelete, "/apis/storage.k8s.io/v1/volumeattachments/disk", nil)
	<-done
	s.is(pods+"daemon", "kind", "Pod")
	s.is(pods+"on-well", "kind", "Pod")
	s.says(codeFindings, "nodes return off --yes", "is dead, not ready")
	s.send(http.MethodPatch, "/api/v1/nodes/off/status", fields{"status": fields{"conditions": []fields{{"type": "Ready", "status": "True"}}, "addresses": []fields{{"type": "InternalIP", "address": "127.0.0.1"}}}})
	s.says(codeOK, "nodes return off --yes", "could not be asked")
	s.is("/api/v1/nodes/off", taint, absent)
	s.says(codeOK, "quarantine lift evictions --yes")
}
