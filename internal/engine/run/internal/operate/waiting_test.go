package operate

import (
	"crypto/tls"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/node"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
	"github.com/salvor-project/salvor/internal/host/startup"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// A rejection counts as a response. A port that is merely open does not.
func TestAnyAnswerOnAPeerPortCounts(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	_, err := Start(t.Context(), m, Override{})
	must(t, err)
	strict := httptest.NewUnstartedServer(http.NotFoundHandler())
	strict.TLS = &tls.Config{ClientAuth: tls.RequireAnyClientCert, MaxVersion: tls.VersionTLS12}
	strict.StartTLS()
	for _, s := range []*httptest.Server{httptest.NewServer(http.NotFoundHandler()), httptest.NewTLSServer(http.NotFoundHandler()), strict} {
		if m.PeerURLs = []string{s.URL}; !AwaitPeers(t.Context(), m, cluster.TLS{}, wait.StallLimit) {
			t.Errorf("the answer of %s does not count", s.URL)
		}
		s.Close()
	}
	m.PeerURLs = []string{"https://127.0.0.1:" + strconv.Itoa(ports.Free(t))} // another test may get a port that was released
	begin := time.Now()
	if AwaitPeers(t.Context(), m, cluster.TLS{}, 500*time.Millisecond) || time.Since(begin) < 500*time.Millisecond {
		t.Error("a running member whose port is closed is not waited for")
	}
	silent := cluster.Member{DataDir: t.TempDir(), PeerURLs: []string{m.ClientURLs[0], strings.Replace(m.ClientURLs[0], "http", "https", 1)}}
	if ctx := wait.Context(t); AwaitPeers(ctx, silent, cluster.TLS{}, time.Hour) || ctx.Err() != nil {
		t.Error("a port that never responds counts, or a member without a process is waited for")
	}
}

func TestProcessStartsInWorkingDirAndMustAcceptConnections(t *testing.T) {
	t.Parallel()
	m := nodetest.Member(t, filepath.Join(t.TempDir(), "m1"))
	m.Run.Process.Dir = t.TempDir()
	begin := time.Now()
	p, err := Start(t.Context(), m, Override{})
	must(t, err)
	if dir, _ := os.Readlink("/proc/" + strconv.Itoa(p.PID) + "/cwd"); dir != m.Run.Process.Dir || time.Since(begin) < startStableTime {
		t.Errorf("it runs in %s and was watched for %s", dir, time.Since(begin))
	}
	m.ClientURLs = []string{"http://127.0.0.1:1"}
	if _, err := Start(within(t, 200*time.Millisecond), m, Override{}); err == nil {
		t.Error("it counts as started although its port is closed")
	}
	for _, none := range []*cluster.Process{nil, {}} {
		m := cluster.Member{DataDir: t.TempDir(), Run: cluster.Supervisor{Process: none}}
		_, err := Start(t.Context(), m, Override{})
		if wantError(t, err, "neither a systemd unit nor a command"); isMember(m, []string{"rsync"}) {
			t.Error("without a command any process counts as the member")
		}
	}
}

func TestTemporaryConfigIsRemoved(t *testing.T) {
	file := filepath.Join(t.TempDir(), "join.yaml")
	must(t, writeConfig(startup.JoinSettings{File: file}))
	must(t, removeTempConfig(file))
	wantError(t, removeTempConfig(file), "no such file")
}

func TestAnUnknownUserIsNotRoot(t *testing.T) {
	wantError(t, runAs(exec.Command("true"), t.TempDir(), "nobody-of-this-name"), "nobody-of-this-name")
}

func TestDisableWatchesForRestart(t *testing.T) {
	t.Parallel()
	dir := nodetest.Manifests(t, nil)
	c := node.Component{Program: "none", Run: cluster.Component{StaticPod: dir + "/none.yaml"}, Node: cluster.Node{CRI: dir + ".sock"}}
	begin := time.Now()
	if must(t, Disable(t.Context(), c)); time.Since(begin) < disableStableTime {
		t.Errorf("Disable watched for only %s", time.Since(begin))
	}
	c.Member = &cluster.Member{DataDir: t.TempDir()}
	must(t, kill(t.Context(), c, otherGrace, nil))
}
