package cluster_test

import (
	"encoding/json"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Old cases have no Reason fields, so reasons are derived from their text. In new cases the text must
// have no effect.
func TestLegacyFactsDeriveReasons(t *testing.T) {
	for why, want := range map[string]cluster.Reason{
		"ask status: dial tcp 10.0.0.1:2379: connect: connection refused":                            cluster.ReasonRefused,
		"ask status: no answer in time":                                                              cluster.ReasonSilent,
		"ask status: read tcp 10.0.0.1:4->10.0.0.1:2379: read: connection reset by peer":             cluster.ReasonRejected,
		"ask status: authentication handshake failed: x509: certificate signed by unknown authority": cluster.ReasonRejected,
		"ask status: etcdserver: user name is empty":                                                 cluster.ReasonLogin,
		"the time of this look was over before it answered; give more with --budget":                 cluster.ReasonCutOff,
		"process 7 is an etcd whose files may not be looked at: run salvor as root or as its user":   cluster.ReasonDenied,
		"GET /api/v1/nodes: status 429: Too many requests, please try again later.":                  cluster.ReasonTooMany,
		"GET /api/v1/nodes: status 429: storage is (re)initializing":                                 "",
		"EOF": "",
	} {
		live := cluster.Unknown[cluster.LiveMember]("%s", why)
		f := cluster.Facts{Hosts: []cluster.HostFacts{{ClientProblem: why, Members: []cluster.MemberFacts{{Live: live}}}}}
		if got := reread(t, f); got.Hosts[0].Members[0].Live.Reason != want || got.Hosts[0].ClientReason != want || got.Format != cluster.FactsFormat {
			t.Errorf("reason for %q = %q, want %q", why, got.Hosts[0].Members[0].Live.Reason, want)
		}
		f.Format = cluster.FactsFormat
		if got := reread(t, f); got.Hosts[0].Members[0].Live.Reason != "" || got.Hosts[0].ClientReason != "" {
			t.Errorf("got a reason for %q in a new case, want none", why)
		}
	}
	hook := cluster.LogMatch{Cause: cluster.CauseWebhook, Sample: `failed calling webhook \"mpod.kb.io\": Post …`}
	f := cluster.Facts{Hosts: []cluster.HostFacts{{Node: cluster.NodeFacts{Logs: []cluster.LogFacts{{Signs: cluster.Is([]cluster.LogMatch{hook})}}}}}}
	if got := reread(t, f).Hosts[0].Node.Logs[0].Signs.Value[0].Names; len(got) != 1 || got[0] != "mpod.kb.io" {
		t.Errorf("got webhook names %q, want mpod.kb.io", got)
	}
}

func reread(t *testing.T, f cluster.Facts) cluster.Facts {
	t.Helper()
	b, err := json.Marshal(f)
	if err != nil {
		t.Fatal(err)
	}
	var out cluster.Facts
	if err := json.Unmarshal(b, &out); err != nil {
		t.Fatal(err)
	}
	return out
}

func TestOnlyAnOldCaseTakesOriginsFromFileNames(t *testing.T) {
	const name = "replayed-20260102T030405Z.db"
	for _, c := range []struct {
		path, recorded string
		want           bool
	}{
		{"/state/fetched/case/" + name, "", true},
		{"/state/fetched/case/" + name, "/home/s.db", false},
		{"/state/fetched/case/snapshot.db", "", false},
		{"/backups/" + name, "", false},
	} {
		files := []cluster.StagedFile{{Host: "h", Path: c.path, Origin: cluster.SnapshotOrigin{Source: c.recorded}}}
		f := cluster.Facts{Hosts: []cluster.HostFacts{{Name: "h", Snapshots: []cluster.SnapshotFacts{{Path: c.path}}}}}
		f.Config = cluster.Config{Hosts: []cluster.Host{{Name: "h", StateDir: "/state"}}}.WithStaged(files)
		f.SetOrigins(files)
		got := reread(t, f).Hosts[0].Snapshots[0].Origin
		if got.Replayed != c.want || (cluster.ReplayedName(got.At) == name) != c.want {
			t.Errorf("%+v: got the origin %+v", c, got)
		}
	}
}
