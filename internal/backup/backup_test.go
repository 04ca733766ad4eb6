package backup

import (
	"context"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

// liveSource returns a running member with a quorum.
func liveSource(name string, clusterID cluster.ID, revision int64, change func(*source)) source {
	s := source{member: cluster.Member{Name: name}, quorum: true, live: cluster.LiveMember{ClusterID: clusterID, MemberID: cluster.ID(len(name)),
		Revision: revision, AppliedIndex: uint64(revision), Leader: 99}}
	if change != nil {
		change(&s)
	}
	return s
}

func TestMostAdvanced(t *testing.T) {
	learner := func(s *source) { s.live.Learner = true }
	corrupt := func(s *source) {
		s.live.Alarms = cluster.Is([]cluster.Alarm{{MemberID: s.live.MemberID, Type: "CORRUPT"}})
	}
	full := func(s *source) {
		s.live.Alarms = cluster.Is([]cluster.Alarm{{MemberID: s.live.MemberID, Type: "NOSPACE"}})
	}
	alone := func(s *source) { s.quorum = false }
	leads := func(s *source) { s.live.Leader = s.live.MemberID }
	lists := func(names ...string) func(*source) {
		return func(s *source) {
			var list []cluster.MemberEntry
			for _, n := range names {
				list = append(list, cluster.MemberEntry{Name: n})
			}
			s.live.Members = cluster.Is(list)
		}
	}
	survivor := func(s *source) { alone(s); lists("a", "b", "c")(s) }
	cfg := cluster.Config{Members: []cluster.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	for name, c := range map[string]struct {
		all  []source
		want string
	}{
		"a re-bootstrapped member with its own quorum loses": {[]source{liveSource("a", 2, 900, lists("a")), liveSource("b", 1, 7, survivor)}, "b"},
		"two re-bootstrapped members lose":                   {[]source{liveSource("a", 2, 900, lists("a")), liveSource("b", 1, 7, survivor), liveSource("c", 2, 900, lists("c"))}, "b"},
		"a scaled-down cluster of one":                       {[]source{liveSource("a", 2, 900, lists("a"))}, "a"},
		"two clusters are never mixed":                       {[]source{liveSource("a", 2, 7, nil), liveSource("b", 1, 8, nil)}, "b"},
		"the highest revision":                               {[]source{liveSource("a", 1, 5, nil), liveSource("b", 1, 7, nil), liveSource("c", 1, 6, nil)}, "b c a"},
		"one with a quorum before others":                    {[]source{liveSource("a", 1, 9, alone), liveSource("b", 1, 7, nil)}, "b a"},
		"without any quorum":                                 {[]source{liveSource("a", 1, 5, alone), liveSource("b", 1, 7, alone)}, "b a"},
		"a learner is skipped":                               {[]source{liveSource("a", 1, 9, learner), liveSource("b", 1, 7, nil)}, "b"},
		"a CORRUPT alarm is skipped":                         {[]source{liveSource("a", 1, 9, corrupt), liveSource("b", 1, 7, nil)}, "b"},
		"a NOSPACE alarm does not matter":                    {[]source{liveSource("a", 1, 9, full), liveSource("b", 1, 7, nil)}, "a b"},
		"another cluster loses despite its revision":         {[]source{liveSource("a", 2, 900, nil), liveSource("b", 1, 7, nil), liveSource("c", 1, 7, nil)}, "b c"},
		"a follower is preferred":                            {[]source{liveSource("a", 1, 7, leads), liveSource("b", 1, 7, nil)}, "b a"},
		"no members":                                         {nil, ""},
		"no healthy member":                                  {[]source{liveSource("a", 1, 9, learner)}, ""},
		"revision zero is skipped":                           {[]source{liveSource("a", 1, 0, nil), liveSource("b", 1, 7, nil)}, "b"},
	} {
		var got []string
		for _, s := range mostAdvanced(c.all, cfg) {
			got = append(got, s.member.Name)
			if s.highest < s.live.Revision {
				t.Errorf("%s: got highest revision %d, want at least %d", name, s.highest, s.live.Revision)
			}
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestFollowersFirst(t *testing.T) {
	leader := liveSource("a", 1, 9, func(s *source) { s.live.Leader = s.live.MemberID })
	for name, c := range map[string]struct {
		follower source
		want     string
	}{
		"level with the leader":      {liveSource("b", 1, 9, nil), "b a"},
		"a few entries behind":       {liveSource("b", 1, 7, nil), "b a"},
		"cut off from the leader":    {liveSource("b", 1, 9, func(s *source) { s.quorum = false }), "a b"},
		"applied all, but has less":  {liveSource("b", 1, 8, func(s *source) { s.live.AppliedIndex = 9 }), "a b"},
		"applied more, but has less": {liveSource("b", 1, 8, func(s *source) { s.live.AppliedIndex = 10 }), "a b"},
	} {
		var got []string
		for _, s := range followersFirst(mostAdvanced([]source{leader, c.follower}, cluster.Config{})) {
			got = append(got, s.member.Name)
		}
		if strings.Join(got, " ") != c.want {
			t.Errorf("%s: got %v, want %s", name, got, c.want)
		}
	}
}

func TestParseTarget(t *testing.T) {
	t.Setenv(sshconfig.Variable, "none")
	for text, want := range map[string]cluster.VaultTarget{
		"/mnt/backup":        {Name: "target1", Dir: "/mnt/backup"},
		"host://a,b/mnt/x y": {Name: "target1", Dir: "/mnt/x y", Hosts: []string{"a", "b"}},
		"nas=/mnt/backup":    {Name: "nas", Dir: "/mnt/backup"},
		"s3://b/x/y?endpoint=https://h:1&pathStyle=true&credentials=/c": {Name: "target1",
			S3: &cluster.VaultS3{Endpoint: "https://h:1", Bucket: "b", Prefix: "x/y", PathStyle: true, Credentials: "/c"}},
		"box=sftp://u@h:2/srv?identity=/i&knownHosts=/k": {Name: "box", SFTP: &cluster.VaultSFTP{Address: "u@h:2", Path: "/srv", Identity: "/i", KnownHosts: "/k"}},
	} {
		got, err := ParseTarget(text, 1)
		if d := cmp.Diff(want, got); err != nil || d != "" {
			t.Errorf("%s: %v\n%s", text, err, d)
		}
	}
	for _, text := range []string{"s3://b?endpoint=", "host://a", "host:///p", "host://a,a/p", "s3://?endpoint=https://h", "s3://k:s@b?endpoint=https://h", "sftp://h/p", "gs://b", "s3://b?endpoint=https://h&secret=x",
		"sftp://u:p@h/p?identity=/i&knownHosts=/k"} {
		if got, err := ParseTarget(text, 1); err == nil {
			t.Errorf("%s: got %+v, want an error", text, got)
		}
	}
}

func TestObjectivesAndPolicy(t *testing.T) {
	zero, two := 0, 2
	cfg := cluster.Config{Vault: &cluster.Vault{Objectives: cluster.VaultObjectives{Copies: &two, Offline: &zero, ProofAge: cluster.Span(time.Hour)}}}
	for schedule, rpo := range map[string]time.Duration{"": 1, "*/5 * * * *": 1, "@daily": 24, "0 2 * * 1-5": 72, "0 0 1 1 *": 168} {
		if cfg.Backup = (&cluster.Backup{Schedule: schedule}); Objectives(cfg).RPO != rpo*time.Hour {
			t.Errorf("%q: got the RPO %s, want %d hours", schedule, Objectives(cfg).RPO, rpo)
		}
	}
	cfg.Objectives.RPO = cluster.Duration(10 * time.Minute)
	o := Objectives(cfg)
	want := retention.ThreeTwoOne()
	want.Copies, want.Offline, want.ProofAge, want.RPO, want.Grace = 2, 0, time.Hour, 10*time.Minute, 10*time.Minute
	if d := cmp.Diff(want, o); d != "" {
		t.Error(d)
	}
	if d := cmp.Diff(retention.Default(), Policy(cluster.Vault{})); d != "" {
		t.Error(d)
	}
	got := Policy(cluster.Vault{Tiers: []cluster.VaultTier{{Name: "x", For: cluster.Span(time.Hour), Every: cluster.Span(time.Minute)}}})
	if d := cmp.Diff([]retention.Tier{{Name: "x", For: time.Hour, Every: time.Minute}}, got.Tiers); d != "" || got.ProofLevel != 4 {
		t.Error(d)
	}
}

// TestRateLimiter sends 100 MB at 10 MB/s from four goroutines.
func TestRateLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &rateLimiter{rate: 10e6}
		begin := time.Now()
		done := make(chan bool)
		for range 4 {
			go func() {
				for range 25 {
					p.wait(t.Context(), 1e6)
				}
				done <- true
			}()
		}
		for range 4 {
			<-done
		}
		if took := time.Since(begin); took < 9*time.Second || took > 10*time.Second {
			t.Errorf("100 MB took %s, want 9s to 10s", took)
		}
		ctx, cancel := context.WithCancel(t.Context())
		cancel()
		p.wait(ctx, 1<<40) // returns at once, because ctx is canceled
		p.wait(ctx, 1)
	})
}

func TestKeyFilesAndInvalidVaults(t *testing.T) {
	file := filepath.Join(t.TempDir(), "sign")
	public, made, err := SigningKey(file)
	if err != nil || !made || !strings.HasPrefix(public, "salvor-verify-1:") {
		t.Fatal(public, made, err)
	}
	again, made, err := SigningKey(file)
	if err != nil || made || again != public {
		t.Errorf("got key %s, %v; want the existing key", again, err)
	}
	if err := os.Chmod(file, 0o640); err != nil {
		t.Fatal(err)
	}
	if _, _, err := SigningKey(file); err == nil || !strings.Contains(err.Error(), "chmod 600") {
		t.Errorf("got %v, want an error about the file mode", err)
	}
	if _, err := NewIdentity(file, time.Now()); err == nil {
		t.Error("an existing file was overwritten")
	}
	for name, c := range map[string]*cluster.Vault{
		"none": nil, "no targets": {},
		"no recipients":         {Targets: []cluster.VaultTarget{{Name: "a", Dir: "/a"}}, SigningKey: file},
		"invalid trusted key":   {Targets: []cluster.VaultTarget{{Name: "a", Dir: "/a"}}, Trusted: []string{"salvor-verify-1:AA"}},
		"target without a kind": {Targets: []cluster.VaultTarget{{Name: "a"}}},
		"duplicate target name": {Targets: []cluster.VaultTarget{{Name: "a", Dir: "/a"}, {Name: "a", Dir: "/b"}}},
	} {
		if _, err := Open(c, Options{Encrypt: name == "no recipients"}); err == nil {
			t.Errorf("%s: Open succeeded, want an error", name)
		}
	}
}

func TestIsWorker(t *testing.T) {
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "cp"}, {Name: "etcd"}, {Name: "w"}, {Name: "lb"}},
		Members: []cluster.Member{{Name: "m", Host: "etcd"}}}
	cfg.Kubernetes.Nodes = []cluster.Node{{Host: "cp", APIServer: cluster.Component{StaticPod: "/etc/kubernetes/manifests/kube-apiserver.yaml"}}, {Host: "w"}}
	for host, want := range map[string]bool{"cp": false, "etcd": false, "w": true, "lb": false} {
		if isWorker(cfg, host) != want {
			t.Errorf("isWorker(%s) = %v, want %v", host, !want, want)
		}
	}
}

func TestBelongsTo(t *testing.T) {
	m := func(name, id, uid string) catalog.Manifest {
		return catalog.Manifest{Cluster: catalog.Cluster{Name: name, ID: id, KubeSystemUID: uid}}
	}
	for _, c := range []struct {
		m    catalog.Manifest
		of   catalog.Cluster
		want bool
	}{
		{m("c", "1", "u"), catalog.Cluster{Name: "c"}, true},
		{m("d", "1", "u"), catalog.Cluster{Name: "c"}, false},
		{m("c", "1", "u"), catalog.Cluster{Name: "c", ID: "1", KubeSystemUID: "u"}, true},
		{m("c", "1", "u"), catalog.Cluster{Name: "c", ID: "2", KubeSystemUID: "u"}, true}, // restored
		{m("c", "1", "u"), catalog.Cluster{Name: "c", ID: "2", KubeSystemUID: "v"}, false},
		{m("c", "1", ""), catalog.Cluster{Name: "c", ID: "2", KubeSystemUID: "v"}, false},
		{m("c", "", ""), catalog.Cluster{Name: "c", ID: "2"}, false},
	} {
		if got := BelongsTo(c.m, c.of); got != c.want {
			t.Errorf("backup of %+v belongs to %+v: got %v, want %v", c.m.Cluster, c.of, got, c.want)
		}
	}
}

// One stopped member was bootstrapped again earlier. Its WAL is more recent by raft's rules, but it
// belongs to another cluster.
func TestSalvageIgnoresOtherClusters(t *testing.T) {
	dead := func(name string, id cluster.ID, term, index uint64, names ...string) source {
		var list []cluster.MemberEntry
		for _, n := range names {
			list = append(list, cluster.MemberEntry{Name: n})
		}
		return source{salvage: true, member: cluster.Member{Name: name}, disk: cluster.DataDir{ClusterID: cluster.Is(id),
			DB: cluster.Is(cluster.DB{Members: list}), Log: cluster.Is(cluster.Log{ReachTerm: term, ReachIndex: index})}}
	}
	cfg := cluster.Config{Members: []cluster.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	got, _ := rankStopped([]source{dead("a", 2, 9, 900, "a"), dead("b", 1, 3, 50, "a", "b", "c"), dead("c", 1, 3, 70, "a", "b", "c")}, cfg)
	if len(got) != 2 || got[0].member.Name != "c" || got[1].member.Name != "b" {
		t.Errorf("got %+v, want c and then b", got)
	}
}

func TestSalvagePrefersWritesToTheTermOfARevertedMember(t *testing.T) {
	stopped := func(name string, term, index uint64, revision int64) source {
		return source{salvage: true, member: cluster.Member{Name: name}, disk: cluster.DataDir{
			ClusterID: cluster.Is(cluster.ID(1)),
			DB:        cluster.Is(cluster.DB{ConsistentIndex: index, Term: term, Revision: revision}),
			Log:       cluster.Is(cluster.Log{Intact: true, FirstIndex: 1, LastTerm: term, LastIndex: index, ReachTerm: term, ReachIndex: index}),
		}}
	}
	dirs := []source{stopped("a", 9, 50, 40), stopped("b", 2, 100, 90), stopped("c", 9, 50, 40)}
	dirs[2].disk.Log.Value.Intact = false
	all, warnings := rankStopped(pairDBsWithWALs(dirs), cluster.Config{})
	if len(warnings) != 1 || !strings.HasPrefix(warnings[0].String(), "data dir of a:") {
		t.Errorf("got the warnings %q, want one about a", warnings)
	}
	if got := all[0]; got.member.Name != "b" || got.walFrom != nil {
		t.Errorf("got the db of %s with WAL %+v, want b with its own", got.member.Name, got.walFrom)
	}
}

func TestOtherClusterNote(t *testing.T) {
	old := catalog.Cluster{Name: "c", ID: "1", KubeSystemUID: "u"}
	for _, is := range []catalog.Cluster{{Name: "c", ID: "2", KubeSystemUID: "v"}, {Name: "c", ID: "2"}} {
		if n := otherClusterNote(is, old); len(n) != 1 || n[0].Code != catalog.OtherCluster {
			t.Errorf("%+v after %+v: got %+v, want one OtherCluster note", is, old, n)
		}
	}
	for _, was := range []catalog.Cluster{{}, {Name: "c"}, old, {ID: "3", KubeSystemUID: "u"}} {
		if n := otherClusterNote(catalog.Cluster{Name: "c", ID: "1", KubeSystemUID: "u"}, was); len(n) != 0 {
			t.Errorf("after %+v: got %+v, want no note", was, n)
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
