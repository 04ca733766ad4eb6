package local

import (
	"net/http"
	"net/http/httptest"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/test/ports"
)

const serverDir = "/var/lib/rancher/k3s/server"

// newFakeServer writes the unit and the settings of a k3s server, in the forms that the installer uses.
func newFakeServer(t *testing.T, config string) fakeHost {
	m := fakeHost{t: t, localHost: localHost{root: t.TempDir(), host: "cp-1", cfg: cluster.Config{
		Hosts: []cluster.Host{{Name: "cp-1", Via: cluster.ViaSSH}},
		Members: []cluster.Member{{Name: "cp-1", Host: "cp-1", DataDir: serverDir + "/db/etcd",
			Run: cluster.Supervisor{Systemd: "k3s.service", Distribution: cluster.K3s}}}}}}
	m.cfg.Kubernetes.Nodes = []cluster.Node{{Host: "cp-1", Distribution: cluster.K3s, Kubelet: "k3s.service"}}
	m.write("/etc/systemd/system/k3s.service", []byte("[Service]\nEnvironmentFile=-/etc/systemd/system/k3s.service.env\n"+
		"ExecStart=/usr/local/bin/k3s \\\n    server \\\n\t'-t' \\\n\t'hunter-flag' \\\n\t'--log=/var/log/k3s.log' \\\n\n"))
	m.write("/etc/systemd/system/k3s.service.env", []byte("K3S_TOKEN='hunter-env'\nK3S_VPN_AUTH='name=tailscale,joinKey=hunter-vpn'\n"))
	m.write("/etc/rancher/k3s/config.yaml", []byte("node-ip: 10.0.0.1\n"+config))
	return m
}

func TestServerEvidenceHasNoSecrets(t *testing.T) {
	m := newFakeServer(t, "agent-token: >\n  hunter-agent\netcd-s3-access-key: node\netcd-s3-secret-key: hunter-flag-and-hunter\n")
	m.write(serverDir+"/token", []byte("K10abc::server:hunter-saved\n"))
	m.write("/var/log/k3s.log", []byte("joined with hunter-saved\n"))
	all := strings.Join(publicCommand(m.members()[0], []string{"k3s", "server", "-t", "hunter-flag"}), " ")
	for _, f := range m.evidence(t.Context()) {
		all += string(f.Data)
	}
	if strings.Contains(all, "hunter") || !strings.Contains(all, "node-ip: 10.0.0.1") || !strings.Contains(all, "ExecStart") || !strings.Contains(all, "joined with") {
		t.Errorf("want the settings and the log without their secrets, got:\n%s", all)
	}
}

func TestServerNextStart(t *testing.T) {
	m := newFakeServer(t, "cluster-reset: true\n")
	for _, file := range []string{"/db/state.db", "/db/reset-flag", "/db/etcd/tombstone"} {
		m.write(serverDir+file, nil)
	}
	state := &memberState{known: make(chan struct{}), live: cluster.Is(cluster.LiveMember{})}
	close(state.known)
	next, err := m.nextStart(t.Context(), m.members()[0], state)
	s := next.Server
	if err != nil || !slices.Equal(next.Forced, []string{"/etc/rancher/k3s/config.yaml"}) || !slices.Equal(next.PeerURLs, []string{"https://10.0.0.1:2380"}) ||
		s.Datastore != cluster.DatastoreSQLite || s.DatastorePath == "" || len(s.Obstacles) != 2 || s.Tokens[0].ID != bootstrap.TokenID("hunter-flag") {
		t.Errorf("got %+v, %v", next, err)
	}
}

func TestServerBookkeepingIsNotData(t *testing.T) {
	for file, want := range map[string]cluster.DirState{"config": cluster.DirEmpty, "tombstone": cluster.DirEmpty, "notes.txt": cluster.DirForeign} {
		m := newFakeServer(t, "")
		m.write(serverDir+"/db/etcd/name", nil)
		m.write(serverDir+"/db/etcd/"+file, nil)
		f := m.completeServerFacts(cluster.MemberFacts{Disk: cluster.Is(cluster.DataDir{Path: serverDir + "/db/etcd", State: cluster.DirForeign})})
		if got := f.Disk.Value.State; got != want {
			t.Errorf("with %s: got %s, want %s", file, got, want)
		}
	}
}

func TestServerLogIsSplitByComponent(t *testing.T) {
	for age, want := range map[time.Duration][]string{
		0:         {"kubelet node-password-rejected", "etcd duplicate-node-name", "etcd not-a-member", "kube-apiserver leader-election-lost"},
		time.Hour: {"kubelet node-password-rejected", "etcd not-a-member", "kube-apiserver leader-election-lost"},
	} {
		m := newFakeServer(t, "")
		m.write("/var/log/k3s.log", []byte(strings.ReplaceAll(`time="AT" level=info msg="Starting k3s v1.28.5+k3s1 (5b2d1271)"
{"level":"warn","ts":"AT","msg":"slow fdatasync"}
time="AT" level=fatal msg="etcd cluster join failed: duplicate node name found, please use a unique name for this node"
time="AT" level=info msg="Starting k3s v1.28.5+k3s1 (5b2d1271)"
time="AT" level=info msg="Failed to test data store connection: this server is a not a member of the etcd cluster. Found [a=b], expect: a=c"
time="AT" level=info msg="Waiting to retrieve agent configuration; server is not ready: Node password rejected, duplicate hostname"
time="AT" level=error msg="Failed to set sysctl: open /proc/sys/net/netfilter/nf_conntrack_max: permission denied"
E0101 02:03:04.000000      12 server.go:309] "Leaderelection lost"
`, "AT", time.Now().Add(-age).UTC().Format(time.RFC3339))))
		var got []string
		for _, l := range m.scanCombinedLogs(t.Context(), m.combined()) {
			for _, s := range l.Signs.Value {
				got = append(got, l.Component+" "+string(s.Cause))
			}
		}
		if !slices.Equal(got, want) {
			t.Errorf("%s after a restart: got %q, want %q", age, got, want)
		}
	}
}

func TestScratchCopyCountsOnlyWithMoreData(t *testing.T) {
	m := newFakeServer(t, "")
	at := func(revision int64) cluster.Known[cluster.DataDir] {
		return cluster.Is(cluster.DataDir{DB: cluster.Is(cluster.DB{Revision: revision})})
	}
	for _, x := range []struct {
		dir  string
		own  int64
		want bool
	}{{"etcd-tmp", 90, true}, {"etcd-tmp", 89, false}, {"etcd-old-17", 90, false}} {
		c := cluster.CopyFacts{Path: serverDir + "/db/" + x.dir, Disk: at(90)}
		if got := m.isRedundantScratch(c, []cluster.MemberFacts{{Disk: at(x.own)}}); got != x.want {
			t.Errorf("%+v: got %t", x, got)
		}
	}
}

func TestServerToJoinIsProbed(t *testing.T) {
	other := &httptest.Server{Listener: ports.Listen(t), Config: &http.Server{ReadHeaderTimeout: time.Minute}}
	other.StartTLS()
	m := newFakeServer(t, "server: "+other.URL+"\n")
	m.probeAPI = true
	state := &memberState{known: make(chan struct{})}
	close(state.known)
	for _, retired := range []bool{false, true} {
		if next, err := m.nextStart(t.Context(), m.members()[0], state); err != nil || next.Server.JoinsUnreachable != retired {
			t.Errorf("retired: %t: got %+v, %v", retired, next.Server, err)
		}
		other.Close()
	}
}
