package cases

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/workflow/standby"
)

const caseName = "20260102-030405-test-k3f9"

// fixture is the case of a recovery from a lost quorum. The members m1 to m3 are on the hosts hm1
// to hm3, which are in-process RPC servers with real directories. No etcd runs.
type fixture struct {
	t    *testing.T
	dir  casefile.Directory
	plan plan.Plan
	// facts are what the plan was built from.
	facts cluster.Facts
	// now is what the hosts report when they are observed.
	now *stories.World
	// transports replaces the connections to some hosts.
	transports map[string]transport.Transport
}

func lostQuorum() *stories.World { return stories.Serving().NoQuorum("m1").Gone("m2", "m3") }

func newFixture(t *testing.T) *fixture {
	t.Helper()
	root, facts := t.TempDir(), lostQuorum().Facts
	for i, h := range facts.Config.Hosts {
		facts.Config.Hosts[i].StateDir = filepath.Join(root, h.Name, "state")
		facts.Config.Members[i].DataDir = filepath.Join(root, h.Name, "etcd")
	}
	f := &fixture{t: t, facts: facts, now: lostQuorum(), transports: map[string]transport.Transport{}}
	var err error
	f.plan, err = plan.Build(facts, diagnose.Diagnose(facts), plan.Choices{Case: caseName, Token: "token"})
	f.must(err)
	f.dir = f.createCase(filepath.Join(root, "cases"), caseName)
	return f
}

func (f *fixture) must(err error) {
	f.t.Helper()
	if err != nil {
		f.t.Fatal(err)
	}
}

// fleet returns the hosts. They do not serve the methods that would connect to a member.
func (f *fixture) fleet() *rpc.Fleet {
	f.t.Helper()
	fleet, err := rpc.NewFleet(f.plan.Config, "test", func(h cluster.Host) (transport.Transport, error) {
		if replaced, ok := f.transports[h.Name]; ok {
			return replaced, nil
		}
		all := rpc.Methods("test")
		methods := transport.Methods{"done": all["done"], "fetched.list": all["fetched.list"]}
		methods["observe"] = func(context.Context, json.RawMessage, func(transport.Progress)) (any, error) {
			facts, _ := f.now.Facts.Host(h.Name)
			return facts, nil
		}
		return transport.Local{Run: transport.Command{Version: "test", Methods: func(string) transport.Methods { return methods }}.Run}, nil
	})
	f.must(err)
	f.t.Cleanup(func() { _ = fleet.Close() })
	return fleet
}

// disconnect makes a host unreachable.
func (f *fixture) disconnect(host string) { f.transports[host] = transport.Local{} }

// upgrade makes a host respond, but refuse the connection because it runs another version.
func (f *fixture) upgrade(host string) {
	f.transports[host] = transport.Local{Run: transport.Command{Version: "other"}.Run}
}

func (f *fixture) host(name string) cluster.Host {
	h, _ := f.plan.Config.Host(name)
	return h
}

func (f *fixture) createCase(parent, name string, entries ...casefile.Entry) casefile.Directory {
	f.t.Helper()
	dir, err := casefile.Create(parent, name)
	f.must(err)
	f.journal(dir, entries...)
	return dir
}

// mirror creates the mirror of a case on a host.
func (f *fixture) mirror(host, name string, entries ...casefile.Entry) casefile.Directory {
	f.t.Helper()
	dir := casefile.Directory{Dir: filepath.Join(transport.CasesDir(f.host(host).StatePath()), name)}
	f.must(os.MkdirAll(dir.Dir, 0o700))
	f.journal(dir, entries...)
	return dir
}

// journal appends entries to the journal of a case. They belong to the fixture's plan by default.
func (f *fixture) journal(dir casefile.Directory, entries ...casefile.Entry) {
	f.t.Helper()
	if len(entries) == 0 {
		return
	}
	j, _, err := casefile.OpenJournal(dir.Path(casefile.JournalFile))
	f.must(err)
	for _, e := range entries {
		if e.Plan == "" {
			e.Plan = f.plan.ID
		}
		_, _, err := j.Append(e)
		f.must(err)
	}
	f.must(j.Close())
}

// damage replaces a file of a case with invalid JSON.
func (f *fixture) damage(dir casefile.Directory, file string) {
	f.t.Helper()
	f.must(dir.WriteBytes(file, []byte("{\n")))
}

func (f *fixture) writeFile(path, content string) {
	f.t.Helper()
	f.must(errors.Join(os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, []byte(content), 0o600)))
}

func (f *fixture) done(step plan.StepID, result any) casefile.Entry {
	f.t.Helper()
	b, err := json.Marshal(result)
	f.must(err)
	return casefile.Entry{Event: casefile.EventDone, Step: step, Result: b}
}

// setAside returns the action that moves a member's data dir aside.
func (f *fixture) setAside(member string) action.SetAside {
	f.t.Helper()
	s, _ := f.plan.Step(plan.StepID("set-aside@" + member))
	a, ok := s.Action.(action.SetAside)
	if !ok {
		f.t.Fatalf("got %+v, want a step that moves the data dir of %s aside", s, member)
	}
	return a
}

// takeOver turns the plan into a standby's takeover, and stores the standby's state. extraConfig is
// appended to the primary's salvor.yaml.
func (f *fixture) takeOver(state standby.State, extraConfig string) {
	f.t.Helper()
	f.plan.Source.Why = i18n.Text{Key: "standby.copy"}
	f.plan.Config.Standby.Of = filepath.Join(f.t.TempDir(), "salvor.yaml")
	f.writeFile(f.plan.Config.Standby.Of, `cluster: primary
hosts: [{name: h, via: local}]
members: [{name: m, host: h, dataDir: /d, clientURLs: ['http://127.0.0.1:1'], peerURLs: ['http://127.0.0.1:2'], run: {systemd: etcd}}]
`+extraConfig)
	dir := standby.DirOf(f.plan.Config.LocalHost(), "primary")
	f.must(os.MkdirAll(string(dir), 0o700))
	f.must(dir.Change(func(s *standby.State) error {
		*s = state
		return nil
	}))
}

func began() casefile.Entry  { return casefile.Entry{Event: casefile.EventBegan} }
func ended() casefile.Entry  { return casefile.Entry{Event: casefile.EventEnded} }
func failed() casefile.Entry { return casefile.Entry{Event: casefile.EventEnded, Error: "disk full"} }

func started(step plan.StepID) casefile.Entry {
	return casefile.Entry{Event: casefile.EventStarted, Step: step}
}

// checkRefused requires an error that wraps target, unless that is nil, and has the phrase in its
// message or hint.
func checkRefused(t *testing.T, err, target error, phrase string) {
	t.Helper()
	if err == nil {
		t.Fatalf("got no error, want one with %q", phrase)
	}
	if got := err.Error() + "\n" + i18n.Hint(err).String(); !strings.Contains(got, phrase) {
		t.Errorf("got %q, want an error with %q", got, phrase)
	}
	if target != nil && !errors.Is(err, target) {
		t.Errorf("got %q, want it to wrap %q", err, target)
	}
}

// checkFollowUp requires a plan that undoes the fixture's case, under a name of the given kind.
func checkFollowUp(t *testing.T, p plan.Plan, err error, kind string) {
	t.Helper()
	if err != nil {
		t.Fatalf("got %v, want a %s plan", err, kind)
	}
	if prefix := caseName + "-" + kind + "-"; p.Undoes != caseName || !strings.HasPrefix(p.Case, prefix) {
		t.Errorf("got case %q that undoes %q, want %s* that undoes %s", p.Case, p.Undoes, prefix, caseName)
	}
}
