package verify

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Anything that would undo the recovery at a member's next start fails the check.
func TestNextStart(t *testing.T) {
	for name, k := range map[string]struct {
		start cluster.Known[cluster.NextStart]
		want  casefile.CheckResult
		says  string
	}{
		"as it is":            {cluster.Is(cluster.NextStart{DataDir: "/d"}), hasPassed, ""},
		"a new cluster":       {cluster.Is(cluster.NextStart{Forced: []string{"/m/etcd.yaml"}}), casefile.Failed, "/m/etcd.yaml"},
		"an emptied data dir": {cluster.Is(cluster.NextStart{Deletes: []string{"rm -rf /d"}}), casefile.Failed, "rm -rf /d"},
		"nothing to start":    {cluster.Is(cluster.NextStart{MissingFiles: []string{"/m/gone.yaml"}}), casefile.Failed, "/m/gone.yaml"},
		"no mount":            {cluster.Is(cluster.NextStart{DataDir: "/d", Unmounted: true}), casefile.Failed, "not on a mounted volume"},
		"another directory":   {cluster.Is(cluster.NextStart{UnexpectedDir: "/elsewhere"}), casefile.Failed, "/elsewhere"},
		"unreadable":          {cluster.Unknown[cluster.NextStart]("permission denied"), casefile.NotKnown, "permission denied"},
	} {
		v := verifier{}
		v.Plan.Expect.Members = []string{"m1"}
		v.Facts = cluster.Facts{Hosts: []cluster.HostFacts{{Members: []cluster.MemberFacts{{Name: "m1", Start: k.start}}}}}
		got := v.nextStart()
		if len(got) != 1 || got[0].Name != "next-start" || got[0].Result != k.want || !strings.Contains(got[0].Text.String(), k.says) {
			t.Errorf("%s: %+v", name, got)
		}
	}
	if got := (verifier{}).nextStart(); got != nil {
		t.Errorf("without members: got %+v, want no check", got)
	}
}

func TestNextStartNeedsEveryMember(t *testing.T) {
	sound := cluster.MemberFacts{Name: "m1", Start: cluster.Is(cluster.NextStart{DataDir: "/d"})}
	for name, members := range map[string][]cluster.MemberFacts{
		"an unreachable member": {sound},
		"an unobserved start":   {sound, {Name: "m2"}},
		"no facts at all":       nil,
	} {
		v := verifier{}
		v.Plan.Expect.Members, v.Facts.Hosts = []string{"m1", "m2"}, []cluster.HostFacts{{Members: members}}
		if got := v.nextStart(); len(got) != 1 || got[0].Result != casefile.NotKnown || !got[0].Blocks() || !strings.Contains(got[0].Text.String(), "m2") {
			t.Errorf("%s: got %+v, want an unknown result that names m2", name, got)
		}
	}
}

func TestEmbeddedMembersAreVerified(t *testing.T) {
	w := stories.HealthyServers()
	w.Member("m1").Start.Value.Forced = []string{"/config.yaml"}
	p := plan.HealthCheck(w.Facts.Config)
	p.Expect.Checks = []plan.Check{plan.CheckMembers, plan.CheckNextStart}
	got := Verify(t.Context(), Subject{Plan: p, Facts: w.Facts}, w.Facts.At).Checks
	const want = "m1 has cluster-reset in /config.yaml"
	if text := got[1].Text.String(); !got[0].Result.Passed() || !strings.Contains(text, want) {
		t.Errorf("got %+v, want the members to pass, and %q", got, want)
	}
	got = Verify(t.Context(), Subject{Plan: p, Facts: stories.HealthyServers().Facts}, w.Facts.At).Checks
	if text := got[1].Text.String(); !strings.Contains(text, "without cluster-reset") {
		t.Errorf("got %q, want the text for servers", text)
	}
}
