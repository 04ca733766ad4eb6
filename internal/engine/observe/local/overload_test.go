package local

import (
	"bufio"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/test/captured"
)

// occupyInflightSlot takes the only request slot of an API server, with a list that is never read to the
// end, like a slow client that lists everything. Closing the connection releases the slot.
func (c *controlPlane) occupyInflightSlot() net.Conn {
	c.t.Helper()
	body := strings.Repeat("x", 900<<10)
	for i := range 12 { // more than the socket buffers hold
		if err := c.post("/api/v1/namespaces/default/configmaps", fmt.Sprintf(`{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"large-%d"},"data":{"x":%q}}`, i, body)); err != nil {
			c.t.Fatal(err)
		}
	}
	raw, err := net.Dial("tcp", "127.0.0.1:"+strconv.Itoa(c.port))
	if err != nil {
		c.t.Fatal(err)
	}
	if err := raw.(*net.TCPConn).SetReadBuffer(4 << 10); err != nil {
		c.t.Fatal(err)
	}
	conn := tls.Client(raw, &tls.Config{InsecureSkipVerify: true, NextProtos: []string{"http/1.1"}})
	if _, err := fmt.Fprintf(conn, "GET /api/v1/configmaps HTTP/1.1\r\nHost: x\r\nAuthorization: Bearer %s\r\n\r\n", c.token); err != nil {
		c.t.Fatal(err)
	}
	if line, err := bufio.NewReaderSize(conn, 16).ReadString('\n'); err != nil || !strings.Contains(line, "200 OK") {
		c.t.Fatalf("the list that occupies the slot: %q %v", line, err)
	}
	return conn
}

// TestIntegrationRealOverload occupies the only request slot of a real API server, so that it rejects a
// real scheduler and Salvor.
func TestIntegrationRealOverload(t *testing.T) {
	t.Parallel()
	if testing.Short() {
		t.Skip("takes half a minute")
	}
	c := newControlPlane(t)
	c.write("/etc/kubernetes/super-admin.conf", []byte(c.tokenConfig(schedulerToken))) // not in a group that is exempt from the limit
	c.serve("--enable-priority-and-fairness=false", "--max-requests-inflight=1", "--max-mutating-requests-inflight=1")
	c.waitForAPI("an API server that is ready", isReady)
	defer c.occupyInflightSlot().Close()
	// Make the scheduler use lists, as it did before Kubernetes 1.35. Newer versions start with a watch,
	// which is exempt from the limit.
	c.run("kube-scheduler", schedulerLogs+"0.log", filepath.Join(filepath.Dir(c.program), "kube-scheduler"), "--feature-gates=WatchListClient=false",
		"--kubeconfig="+filepath.Join(c.root, "etc/kubernetes/super-admin.conf"), "--secure-port=0", "--leader-elect=false", "--authentication-skip-lookup=true")
	c.waitForLog("0.log", "the server has received too many requests", 3)
	if status := c.statusOf("/api/v1/nodes", schedulerToken); status != http.StatusTooManyRequests {
		t.Errorf("list while the slot is occupied: got status %d, want 429", status)
	}
	f := c.clusterFacts("")
	d := diagnose.Diagnose(f)
	i := slices.IndexFunc(d.Findings, func(f rules.Finding) bool { return f.Code == rules.APIOverloaded })
	if i < 0 || d.Findings[i].Confidence != rules.Certain || len(d.Findings[i].Evidence) < 3 {
		t.Fatalf("%v %+v", codesOf(d), f.Hosts[0].Node.APIServers)
	}
	if a := f.Hosts[0].Node.APIServers; !slices.ContainsFunc(a, func(a cluster.APIServer) bool { return a.Refused == http.StatusTooManyRequests }) {
		t.Errorf("its health: %+v", a)
	}
	c.captureAs(captured.Fixture{Code: rules.APIOverloaded, Cause: rules.APIOverloaded, Facts: f})
}
