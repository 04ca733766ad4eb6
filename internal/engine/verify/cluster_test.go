package verify

import (
	"encoding/json"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/server/v3/embed"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/etcd"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/test/ports"
	"github.com/salvor-project/salvor/test/wait"
)

// compactedAt is the members' compact revision.
const compactedAt = 8

// world is a two-member cluster as verification sees it. Each member is a separate real etcd, so
// that a test can make them differ in ways that real members never should.
type world struct {
	*testing.T
	Subject
	clients map[string]*clientv3.Client
}

// recovered starts two etcds with the same content, compacted as after a rebuild, and builds a
// matching plan, journal and facts.
func recovered(t *testing.T) world {
	t.Helper()
	w := world{T: t, clients: map[string]*clientv3.Client{}}
	cfg := cluster.Config{Hosts: []cluster.Host{{Name: "h", Via: cluster.ViaLocal, StateDir: t.TempDir()}}}
	for _, name := range []string{"m1", "m2"} {
		m := start(t, name)
		cfg.Members = append(cfg.Members, m)
		c, err := clientv3.New(clientv3.Config{Endpoints: m.ClientURLs, DialTimeout: 10 * time.Second})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = c.Close() })
		w.clients[name] = c
		for i := range 9 {
			w.put(name, fmt.Sprintf("/registry/%d", i), "v")
		}
		if _, err := c.Compact(t.Context(), compactedAt, clientv3.WithCompactPhysical()); err != nil {
			t.Fatal(err)
		}
	}
	w.Fleet = fleetOf(t, cfg)
	w.Plan = plan.Plan{Config: cfg, Steps: []plan.Step{
		{ID: "salvage@m1", Host: "h", Action: action.Salvage{}}, {ID: "build-member@m1", Host: "h", Action: action.BuildMember{}}, {ID: "canary@m1", Host: "h", Action: action.Canary{}},
	}, Expect: plan.Expect{Members: []string{"m1", "m2"}, BuiltBy: "build-member@m1", ContentFrom: "salvage@m1", MinRevision: 10, WatchRefusedFrom: 5}}
	w.setResult("salvage@m1", map[string]any{"content": w.content("m1")})
	w.setResult("build-member@m1", map[string]any{"clusterID": cluster.ID(7), "revision": 10})
	w.setResult("canary@m1", map[string]any{"revision": 10})
	w.observe()
	return w
}

func fleetOf(t *testing.T, cfg cluster.Config) *rpc.Fleet {
	t.Helper()
	run := transport.Command{Version: "test", Methods: func(string) transport.Methods { return rpc.Methods("test") }}.Run
	fleet, err := rpc.NewFleet(cfg, "test", func(cluster.Host) (transport.Transport, error) { return transport.Local{Run: run}, nil })
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = fleet.Close() })
	return fleet
}

// start runs one etcd that is a cluster by itself.
func start(t *testing.T, name string) cluster.Member {
	t.Helper()
	at := func() url.URL { return url.URL{Scheme: "http", Host: "127.0.0.1:" + strconv.Itoa(ports.Free(t))} }
	client, peer := at(), at()
	c := embed.NewConfig()
	c.Name, c.Dir = name, filepath.Join(t.TempDir(), name)
	c.ListenClientUrls, c.AdvertiseClientUrls = []url.URL{client}, []url.URL{client}
	c.ListenPeerUrls, c.AdvertisePeerUrls = []url.URL{peer}, []url.URL{peer}
	c.InitialCluster = name + "=" + peer.String()
	c.LogLevel, c.LogOutputs, c.UnsafeNoFsync = "fatal", []string{filepath.Join(t.TempDir(), "log")}, true
	e, err := embed.StartEtcd(c)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(e.Close)
	select {
	case <-e.Server.ReadyNotify():
	case <-time.After(wait.StallLimit):
		t.Fatalf("%s is not ready", name)
	}
	return cluster.Member{Name: name, Host: "h", DataDir: c.Dir, ClientURLs: []string{client.String()}, PeerURLs: []string{peer.String()}}
}

func (w *world) put(member, key, value string) {
	w.Helper()
	if _, err := w.clients[member].Put(w.Context(), key, value); err != nil {
		w.Fatal(err)
	}
}

func (w *world) content(member string) cluster.Content {
	w.Helper()
	m, _ := w.Plan.Config.Member(member)
	c, err := etcd.Dial(w.Context(), m.ClientURLs, cluster.TLS{})
	if err != nil {
		w.Fatal(err)
	}
	defer c.Close()
	got, err := c.Content(w.Context(), 10)
	if err != nil {
		w.Fatal(err)
	}
	return got
}

// setResult records a step's result in the journal, replacing any earlier one.
func (w *world) setResult(step plan.StepID, result any) {
	w.Helper()
	b, err := json.Marshal(result)
	if err != nil {
		w.Fatal(err)
	}
	var kept []casefile.Entry
	for _, e := range w.Journal {
		if e.Step != step {
			kept = append(kept, e)
		}
	}
	w.Journal = append(kept, casefile.Entry{Step: step, Event: casefile.EventDone, Result: b})
}

// observe builds the facts from each etcd's revision, with the same cluster ID for both.
func (w *world) observe() {
	w.Helper()
	list := []cluster.MemberEntry{{ID: 1, Name: "m1"}, {ID: 2, Name: "m2"}}
	f := cluster.HostFacts{Name: "h"}
	for i, m := range w.Plan.Config.Members {
		r, err := w.clients[m.Name].Get(w.Context(), "x")
		if err != nil {
			w.Fatal(err)
		}
		f.Members = append(f.Members, cluster.MemberFacts{Name: m.Name, Live: cluster.Is(cluster.LiveMember{ClusterID: 7, MemberID: cluster.ID(i + 1), Leader: 1,
			Revision: r.Header.Revision, Members: cluster.Is(list), Alarms: cluster.Is[[]cluster.Alarm](nil)}),
			Start: cluster.Is(cluster.NextStart{DataDir: m.DataDir})})
	}
	w.Facts = cluster.Facts{Config: w.Plan.Config, Hosts: []cluster.HostFacts{f}}
}

// editMember changes the status that a member reports.
func (w *world) editMember(member int, change func(*cluster.LiveMember)) {
	change(&w.Facts.Hosts[0].Members[member-1].Live.Value)
}

// A healthy cluster passes every check. Each fault fails the corresponding check, and with it the
// verdict.
func TestIntegrationEtcdChecksDetectFaults(t *testing.T) {
	w := recovered(t)
	if v := Verify(t.Context(), w.Subject, time.Now()); !v.Passed {
		t.Fatalf("a healthy cluster did not pass: %+v", v.Checks)
	}
	for _, c := range []struct {
		name, check string
		want        casefile.CheckResult
		says        string
		inject      func(*world)
	}{
		{"two leaders", "one-leader", casefile.Failed, "2 distinct leader IDs", func(w *world) { w.editMember(2, func(m *cluster.LiveMember) { m.Leader = 2 }) }},
		{"no leader", "one-leader", casefile.Failed, "", func(w *world) {
			w.editMember(1, func(m *cluster.LiveMember) { m.Leader = 0 })
			w.editMember(2, func(m *cluster.LiveMember) { m.Leader = 0 })
		}},
		{"a leader from elsewhere", "one-leader", casefile.Failed, "not one of", func(w *world) {
			w.editMember(1, func(m *cluster.LiveMember) { m.Leader = 9 })
			w.editMember(2, func(m *cluster.LiveMember) { m.Leader = 9 })
		}},
		{"a member that does not answer", "members", casefile.Failed, "only 1", func(w *world) {
			w.Facts.Hosts[0].Members[1].Live = cluster.Unknown[cluster.LiveMember]("no answer")
		}},
		{"a learner", "members", casefile.Failed, "m2 (learner)", func(w *world) {
			w.editMember(2, func(m *cluster.LiveMember) {
				m.Members = cluster.Is([]cluster.MemberEntry{{Name: "m1"}, {Name: "m2", Learner: true}})
			})
		}},
		{"an unreadable member list", "members", casefile.NotKnown, "timed out", func(w *world) {
			w.editMember(2, func(m *cluster.LiveMember) { m.Members = cluster.Unknown[[]cluster.MemberEntry]("timed out") })
		}},
		{"a member of another cluster", "cluster-id", casefile.Failed, "m2", func(w *world) { w.editMember(2, func(m *cluster.LiveMember) { m.ClusterID = 8 }) }},
		{"a build step without a result", "cluster-id", casefile.NotKnown, "no result", func(w *world) { w.Plan.Expect.BuiltBy = "build-member@m9" }},
		{"another cluster than the one that was kept", "cluster-id", casefile.Failed, "m1", func(w *world) { w.Plan.Expect.BuiltBy, w.Plan.Expect.ClusterID = "", 9 }},
		{"no member responds", "revision", casefile.NotKnown, "no member responds", func(w *world) {
			for i := range w.Facts.Hosts[0].Members {
				w.Facts.Hosts[0].Members[i].Live = cluster.Unknown[cluster.LiveMember]("no answer")
			}
		}},
		{"an alarm", "alarms", casefile.Failed, "NOSPACE", func(w *world) {
			w.editMember(2, func(m *cluster.LiveMember) { m.Alarms = cluster.Is([]cluster.Alarm{{MemberID: 2, Type: "NOSPACE"}}) })
		}},
		{"unreadable alarms", "alarms", casefile.NotKnown, "timed out", func(w *world) {
			w.editMember(2, func(m *cluster.LiveMember) { m.Alarms = cluster.Unknown[[]cluster.Alarm]("timed out") })
		}},
		{"a revision that clients have passed", "revision", casefile.Failed, "11", func(w *world) { w.Plan.Expect.MinRevision = 11 }},
		{"one member behind", "revision", casefile.Failed, "9", func(w *world) { w.editMember(2, func(m *cluster.LiveMember) { m.Revision = 9 }) }},
		{"content with another digest", "content", casefile.Failed, "9", func(w *world) {
			c := w.content("m1")
			c.SHA256 = strings.Repeat("0", 64)
			w.setResult("salvage@m1", map[string]any{"content": c})
		}},
		{"content with a key more", "content", casefile.Failed, "10", func(w *world) {
			c := w.content("m1")
			c.Keys++
			w.setResult("salvage@m1", map[string]any{"content": c})
		}},
		{"a source step without a result", "content", casefile.NotKnown, "salvage@m9", func(w *world) { w.Plan.Expect.ContentFrom = "salvage@m9" }},
		{"a watch from before that stays open", "old-watch", casefile.Failed, "10", func(w *world) { w.Plan.Expect.WatchRefusedFrom = 10 }},
		{"a canary without a revision", "canary", casefile.Failed, "", func(w *world) { w.setResult("canary@m1", map[string]any{}) }},
		{"a canary that the run left out", "canary", casefile.Failed, "", func(w *world) {
			w.Journal = slices.DeleteFunc(w.Journal, func(e casefile.Entry) bool { return e.Step == "canary@m1" })
		}},
		{"a step that was given up", "steps", casefile.Failed, "start-member@m2", func(w *world) {
			w.Plan.Steps = append(w.Plan.Steps[:3:3], plan.Step{ID: "start-member@m2", Host: "h", Action: action.StartMember{}})
			w.Journal = append(w.Journal, casefile.Entry{Step: "start-member@m2", Event: casefile.EventFailed})
		}},
		{"units that cannot be read", "steps", casefile.NotKnown, "no time", func(w *world) {
			w.Facts.Hosts[0].Node.DisabledUnits = cluster.Unknown[[]string]("no time")
		}},
		{"a unit that is still disabled", "steps", casefile.Failed, "etcd.service.d", func(w *world) {
			w.Facts.Hosts[0].Node.DisabledUnits = cluster.Is([]string{"/etc/systemd/system/etcd.service.d/salvor.conf"})
		}},
	} {
		t.Run(c.name, func(t *testing.T) {
			bad := w
			bad.T, bad.Journal = t, append([]casefile.Entry(nil), w.Journal...)
			bad.observe()
			c.inject(&bad)
			bad.wantFailure(c.check, c.want, c.says)
		})
	}
	noCanary := w
	noCanary.Plan.Steps = w.Plan.Steps[:2]
	if got := (verifier{Subject: noCanary.Subject}).canary(t.Context()); got.Result != casefile.NotApplicable {
		t.Errorf("a plan without a canary: %+v", got)
	}
	w.checkCompacted()
	w.checkDamagedSource()
	// This must be last, because the members' data differs from here on.
	w.put("m1", "/registry/new", "this")
	w.put("m2", "/registry/new", "that")
	w.observe()
	w.wantFailure("hash-equal", casefile.Failed, "m2")
}

// checkCompacted checks that an earlier content check still counts after its revision is compacted,
// whether it passed or failed.
func (w *world) checkCompacted() {
	w.Helper()
	old := w.Subject
	defer func() { w.Subject = old }()
	w.setResult("build-member@m1", map[string]any{"clusterID": cluster.ID(7), "revision": 3})
	w.wantFailure("content", casefile.NotKnown, "compacted")
	w.LastAttempt.Checks = []casefile.Check{{Name: "members", Result: hasPassed}, {Name: "content", Result: hasPassed}}
	if v := Verify(w.Context(), w.Subject, time.Now()); !v.Passed {
		w.Errorf("a retry read the content again: %+v", v.Checks)
	}
	w.LastAttempt.Checks[0].Result = casefile.Failed // not every member was read
	earlier := casefile.Check{Name: "content", Result: casefile.Failed}
	w.EarlierVerdict = casefile.Verdict{Checks: []casefile.Check{{Name: "alarms", Result: hasPassed}, earlier}}
	w.wantFailure("content", casefile.Failed, "")
	w.EarlierVerdict.Checks[1].Result = hasPassed
	if v := Verify(w.Context(), w.Subject, time.Now()); !v.Passed {
		w.Errorf("verdict failed although the content check passed earlier: %+v", v.Checks)
	}
}

// checkDamagedSource checks that for data recovered page by page, the verdict says how much is
// verified. It still passes, because the operator accepted that.
func (w *world) checkDamagedSource() {
	w.Helper()
	old := w.Subject
	defer func() { w.Subject = old }()
	w.Plan.Source.NeedsPageRecovery = true
	w.setResult("salvage@m1", map[string]any{"content": w.content("m1"), "image": "/x/image.db", "proven": 7, "probable": 1, "missing": 4})
	v := Verify(w.Context(), w.Subject, time.Now())
	last := v.Checks[len(v.Checks)-1]
	if !v.Passed || last.Name != "source" || !strings.Contains(last.Text.String(), "/x/image.db.json") || !strings.Contains(last.Text.String(), "7") {
		w.Errorf("%v %+v", v.Passed, last)
	}
}

// wantFailure checks that the verdict fails, and that the named check has the given result and text.
func (w *world) wantFailure(check string, want casefile.CheckResult, says string) {
	w.Helper()
	v := Verify(w.Context(), w.Subject, time.Now())
	found := false
	for _, got := range v.Checks {
		if got.Name == check {
			found = got.Result == want && strings.Contains(got.Text.String(), says)
		}
	}
	if !found || v.Passed {
		w.Errorf("want %s %s with %q and a verdict that failed, got %v %+v", check, want, says, v.Passed, v.Checks)
	}
}
