package local

import (
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/test/etcds"
	"github.com/salvor-project/salvor/test/wait"
)

func TestIntegrationEtcdThatStartedEmptyIsNotTheMember(t *testing.T) {
	t.Parallel()
	holding := func(uid string) cluster.Member {
		e := startHealthy(t, etcds.V3_7, false)
		namespace := `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"kube-system","uid":"` + uid + `"}}`
		if _, err := e.client(t).Put(wait.Context(t), "/registry/namespaces/kube-system", namespace); err != nil {
			t.Fatal(err)
		}
		if _, err := e.client(t).Defragment(wait.Context(t), e.member.ClientURLs[0]); err != nil { // it writes the db
			t.Fatal(err)
		}
		return e.member
	}
	own, restored, empty := holding("ours"), holding("ours"), holding("new")
	onHost := func(dir string) cluster.NextStart { return cluster.NextStart{DataDir: dir, UnexpectedDir: dir} }
	inContainer := cluster.NextStart{DataDir: "/var/lib/etcd-from-backup", Unmounted: true}
	silent := cluster.MemberFacts{Start: cluster.Is(inContainer), Live: cluster.WithReason(cluster.ReasonSilent, cluster.Unknown[cluster.LiveMember]("no response"))}
	if markAstray(wait.Context(t), own, cluster.TLS{}, silent).Start.Value.Astray {
		t.Error("an etcd in its container counts as empty, although it has not said what it holds")
	}
	for name, c := range map[string]struct {
		start              cluster.NextStart
		serving            cluster.Member
		astray, runsAstray bool
	}{
		"in an empty directory":              {onHost(empty.DataDir), empty, true, true},
		"in its container":                   {inContainer, empty, true, true},
		"not restarted yet":                  {onHost(filepath.Join(t.TempDir(), "absent")), own, true, false},
		"restored on purpose":                {onHost(restored.DataDir), restored, false, false},
		"this cluster's data in a container": {inContainer, restored, false, false},
	} {
		m := own // the other etcd has taken its address
		m.ClientURLs = c.serving.ClientURLs
		asked := c.serving
		if c.start.UnexpectedDir == empty.DataDir { // its process is not taken for the member's
			asked = m
		}
		f := cluster.MemberFacts{Start: cluster.Is(c.start), Live: etcd.Live(wait.Context(t), asked, cluster.TLS{})}
		f = markAstray(wait.Context(t), m, cluster.TLS{}, f)
		if f.Start.Value.Astray != c.astray || f.RunsAstray() != c.runsAstray || f.Live.OK == c.runsAstray {
			t.Errorf("%s: got astray %t, running astray %t and the status %+v; want %t and %t", name, f.Start.Value.Astray, f.RunsAstray(), f.Live, c.astray, c.runsAstray)
		}
	}
}
