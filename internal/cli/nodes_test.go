package cli

import (
	"fmt"
	"net/http"
	"os"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/repair/nodehealth"
	"github.com/salvor-project/salvor/test/ports"
)

// noPort is out of range, so a connection fails without any traffic. A closed port would refuse it,
// which shows that the host is up.
const noPort = 1 << 16

// node creates a Node on the loopback address, with one pod.
func (s apiFixture) node(name, ready, rack string, kubeletPort int) {
	s.post(fmt.Sprintf(`- /api/v1/nodes: {metadata: {name: %q, labels: {rack: %s, os: linux}}, spec: {providerID: "cloud://%[1]s"}, status: {daemonEndpoints: {kubeletEndpoint: {Port: %[3]d}},
    addresses: [{type: InternalIP, address: 127.0.0.1}], conditions: [{type: Ready, status: %q, lastTransitionTime: "2026-01-01T00:00:00Z"}]}}
- /api/v1/namespaces/default/pods: {metadata: {name: on-%[1]s}, spec: {nodeName: %[1]q, containers: [{name: c, image: i}]}}`, name, rack, kubeletPort, ready))
}

func TestIntegrationNodes(t *testing.T) {
	t.Parallel()
	const pods, taint = "/api/v1/namespaces/default/pods/", "spec taints key=" + nodehealth.OutOfService + " effect"
	s, closed := newAPIFixture(t), ports.Free(t)
	s.node("well", "True", "a", closed)
	s.node("alive", "Unknown", "b", closed)
	s.wantOutput(exit.Findings, "nodes", "alive running, not reporting", "well ready", "!within ten minutes")
	s.node("off", "Unknown", "b", noPort)
	s.wantOutput(exit.Findings, "nodes", "off down or unreachable", "cloud://off", "2 of 3 nodes failed", "share: rack=b !")
	s.wantOutput(exit.Findings, "nodes release well --yes --powered-off", "is Ready")
	s.wantOutput(exit.Findings, "nodes release alive --yes --powered-off", "is still running")
	s.wantOutput(exit.Findings, "nodes release off --yes", "may still be running")
	s.wantOutput(exit.Usage, "nodes release other --yes", "no node")
	s.wantOutput(exit.OK, "nodes hold --yes")
	if got := s.dryRunAs("kube-system/node-controller", "DELETE", pods+"on-off", ""); got != "forbidden" {
		t.Errorf("eviction: got %s, want forbidden", got)
	}

	s.appendConfig(fmt.Sprintf(`hooks: {fence: [test, -e, "%s/{node}"], replace: [touch, "%[1]s/new-{node}"]}`, s.dir))
	s.wantOutput(exit.Findings, "nodes replace alive --yes", "run `salvor workloads nodes release alive` first")
	stopped := s.wantOutput(exit.Stopped, "nodes release alive --yes", "exit status 1")
	check(t, os.WriteFile(s.at("alive"), nil, 0o600))
	s.wantOutput(exit.Stopped, "resume "+stopped, "the host is not powered off")
	s.wantField("/api/v1/nodes/alive", taint, absent)
	s.wantField(pods+"on-alive", "kind", "Pod")
	s.node("fenced", "Unknown", "b", noPort)
	stopped = s.wantOutput(exit.Stopped, "nodes release fenced --yes", "exit status 1")
	s.wantField("/api/v1/nodes/fenced", taint, absent)
	check(t, os.WriteFile(s.at("fenced"), nil, 0o600))
	s.wantOutput(exit.OK, "resume "+stopped)
	s.wantField("/api/v1/nodes/fenced", taint, "NoExecute")
	s.wantField(pods+"on-fenced", "kind", absent)
	s.wantOutput(exit.Error, "rollback --yes "+stopped, "cannot be rolled back")
	s.wantOutput(exit.OK, "nodes replace fenced --yes")
	check(t, os.Remove(s.at("new-fenced")))

	s.post(`- /apis/storage.k8s.io/v1/volumeattachments: {metadata: {name: disk}, spec: {attacher: disks.example.com, nodeName: "off", source: {persistentVolumeName: data}}}
- /api/v1/namespaces/default/pods: {metadata: {name: daemon}, spec: {nodeName: "off", tolerations: [{operator: Exists}], containers: [{name: c, image: i}]}}`)
	done := make(chan string, 1)
	go func() {
		done <- s.wantOutput(exit.OK, "nodes release off --powered-off --yes", "relies on your statement")
	}()
	s.waitForField(pods+"on-off", "kind", absent)
	select {
	case <-done:
		t.Fatal("release did not wait for the volume to detach")
	case <-time.After(time.Second):
	}
	s.send(http.MethodDelete, "/apis/storage.k8s.io/v1/volumeattachments/disk", nil)
	<-done
	s.wantField(pods+"daemon", "kind", "Pod")
	s.wantField(pods+"on-well", "kind", "Pod")
	s.wantOutput(exit.Findings, "nodes return off --yes", "is dead, not Ready")
	s.send(http.MethodPatch, "/api/v1/nodes/off/status", fields{"status": fields{"conditions": []fields{{"type": "Ready", "status": "True"}}, "daemonEndpoints": fields{"kubeletEndpoint": fields{"Port": closed}}}})
	s.wantOutput(exit.OK, "nodes return off --yes", "could not check whether its old pods")
	s.wantField("/api/v1/nodes/off", taint, absent)
	s.wantOutput(exit.OK, "quarantine lift evictions --yes")
}
