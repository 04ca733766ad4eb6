package verify

import (
	"errors"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/observe/apiprobe"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// healthyAPIResults returns the results of two healthy API servers.
func healthyAPIResults() []apiResult {
	one := apiprobe.Answer{Ready: cluster.Is(true), UID: cluster.Is("u-1"), SourceUID: cluster.Is("u-1"), Token: cluster.Is("system:serviceaccount:a:b"), TooOld: cluster.Is(true)}
	one.Objects = cluster.Is(int64(30))
	return []apiResult{{node: cluster.Node{Host: "a", API: "https://a"}, Answer: one}, {node: cluster.Node{Host: "b", API: "https://b"}, Answer: one}}
}

// A fault on one API server must fail the corresponding check, even if the other server is healthy.
func TestAPIChecksDetectFaults(t *testing.T) {
	rebuilt := verifier{Subject: Subject{Plan: plan.Plan{Expect: plan.Expect{WatchRefusedFrom: 80}}}}
	checks := map[string]func([]apiResult) casefile.Check{"api-ready": apiReady, "api-identity": apiIdentity, "api-objects": apiObjects, "api-token": apiToken, "api-watch": rebuilt.apiWatch}
	for name, check := range checks {
		if got := check(healthyAPIResults()); got.Name != name || !got.Result.Passed() {
			t.Errorf("%s on healthy servers: got %+v, want passed", name, got)
		}
	}
	for _, c := range []struct {
		name, check string
		want        casefile.CheckResult
		says        string
		inject      func(a, b *apiResult)
	}{
		{"no route", "api-ready", casefile.NotKnown, "no route", func(_, b *apiResult) { b.err = errors.New("no route") }},
		{"no answer", "api-ready", casefile.NotKnown, "timed out", func(_, b *apiResult) { b.Ready = cluster.Unknown[bool]("timed out") }},
		{"not ready", "api-ready", casefile.Failed, "etcd failed", func(_, b *apiResult) { b.Ready = cluster.Known[bool]{OK: true, Why: "etcd failed"} }},
		{"two clusters", "api-identity", casefile.Failed, "2", func(_, b *apiResult) { b.UID = cluster.Is("u-2") }},
		{"another cluster than the source", "api-identity", casefile.Failed, "u-1", func(a, b *apiResult) { a.UID, b.UID = cluster.Is("u-2"), cluster.Is("u-2") }},
		{"unreadable identity", "api-identity", casefile.NotKnown, "forbidden", func(_, b *apiResult) { b.UID = cluster.Unknown[string]("forbidden") }},
		{"no source", "api-identity", hasPassed, "u-1", func(a, b *apiResult) {
			a.SourceUID, b.SourceUID = cluster.Unknown[string](""), cluster.Unknown[string]("")
		}},
		{"objects are missing", "api-objects", casefile.Failed, "secrets: 2", func(a, _ *apiResult) { a.Missing = []string{"secrets: 2"} }},
		{"objects from other data", "api-objects", casefile.Failed, "nodes: 1", func(a, _ *apiResult) { a.Unexpected = []string{"nodes: 1"} }},
		{"objects were made since", "api-objects", hasPassed, "leases: 3", func(a, _ *apiResult) { a.More = []string{"leases: 3"} }},
		{"objects were removed since", "api-objects", hasPassed, "pods: 4", func(a, _ *apiResult) { a.Gone = []string{"pods: 4"} }},
		{"only the other could count", "api-objects", casefile.Failed, "secrets: 2", func(a, b *apiResult) {
			a.Objects = cluster.Unknown[int64]("no source")
			b.Missing = []string{"secrets: 2"}
		}},
		{"neither could count", "api-objects", casefile.NotApplicable, "no source", func(a, b *apiResult) {
			a.Objects, b.Objects = cluster.Unknown[int64]("no source"), cluster.Unknown[int64]("no source")
		}},
		{"old tokens are refused", "api-token", casefile.Failed, "401", func(a, b *apiResult) {
			a.Token, b.Token = cluster.WithReason(cluster.ReasonLogin, cluster.Unknown[string]("status 401: Unauthorized")), cluster.Unknown[string]("no pod")
		}},
		{"there is no old token", "api-token", casefile.NotApplicable, "no pod", func(a, b *apiResult) {
			a.Token, b.Token = cluster.Unknown[string]("no pod"), cluster.Unknown[string]("no pod")
		}},
		{"one host has no valid token", "api-token", hasPassed, "system:serviceaccount", func(a, _ *apiResult) {
			a.Token = cluster.WithReason(cluster.ReasonLogin, cluster.Unknown[string]("status 401: Unauthorized"))
		}},
		{"an old watch stays open", "api-watch", casefile.Failed, "https://b", func(_, b *apiResult) { b.TooOld = cluster.Is(false) }},
		{"the watch could not be tested", "api-watch", casefile.NotKnown, "timed out", func(_, b *apiResult) { b.TooOld = cluster.Unknown[bool]("timed out") }},
	} {
		all := healthyAPIResults()
		c.inject(&all[0], &all[1])
		if got := checks[c.check](all); resultOf(got) != c.want || !strings.Contains(got.Text.String(), c.says) {
			t.Errorf("%s: %+v, want %s with %q", c.name, got, c.want, c.says)
		}
	}
	if got := (verifier{}).apiWatch(healthyAPIResults()); got.Result != casefile.NotApplicable {
		t.Errorf("cluster that was not rebuilt: got %+v, want not applicable", got)
	}
	if got := apiIdentity(nil); got.Result != casefile.NotKnown {
		t.Errorf("no API servers: got %+v, want unknown", got)
	}
}

// The API is compared with the image on its own host, or else with the snapshot taken beforehand.
// The cutoff is when the first run began.
func TestAPIRequestSource(t *testing.T) {
	at := time.Date(2026, 12, 1, 3, 0, 0, 0, time.UTC)
	v := verifier{Subject: Subject{
		Plan: plan.Plan{Expect: plan.Expect{WatchRefusedFrom: 80, BuiltBy: "build"}, Steps: []plan.Step{
			{Host: "a", Action: action.BuildMember{Image: "/a/image.db"}}, {Host: "a", Action: action.BuildMember{Image: "/a/second.db"}},
			{Host: "b", Action: action.StopMember{}}, {Host: "b", Action: action.SaveSnapshot{Out: "/b/before.db"}},
		}},
		Journal: []casefile.Entry{{Event: casefile.EventAccepted, At: at.Add(-time.Hour)}, {Event: casefile.EventBegan, At: at.Add(time.Minute)},
			{Event: casefile.EventBegan, At: at}, {Event: casefile.EventBegan, At: at.Add(time.Hour)}},
	}}
	for host, want := range map[string]string{"a": "/a/image.db", "b": "/b/before.db", "c": ""} {
		if got := v.apiRequest(host); !reflect.DeepEqual(got, apiprobe.Request{Source: want, Before: at, WatchFrom: 80}) {
			t.Errorf("%s: %+v", host, got)
		}
	}
	v.Plan.Expect.BuiltBy = ""
	if !v.apiRequest("a").KeptServing {
		t.Error("Living = false for a cluster that was not rebuilt, want true")
	}
}

// Without a ready API server, the node, endpoint and load balancer checks are unknown.
func TestServiceChecksWithoutReadyAPIServer(t *testing.T) {
	all := healthyAPIResults()
	all[0].err, all[1].Ready = errors.New("no route"), cluster.Known[bool]{OK: true, Why: "not ready"}
	v := verifier{}
	for _, balancer := range []string{"", "https://lb"} {
		v.Plan.Config.Kubernetes.LoadBalancer = balancer
		got := v.service(t.Context(), all)
		if want := 2 + len(balancer)/len("https://lb"); len(got) != want {
			t.Errorf("%d checks, want %d", len(got), want)
		}
		for _, c := range got {
			if c.Result != casefile.NotKnown || !strings.Contains(c.Text.String(), "no API server is ready") {
				t.Errorf("%+v", c)
			}
		}
	}
	// An API server that reports ready, but cannot be queried further.
	v.Plan.Config = cluster.Config{Hosts: []cluster.Host{{Name: "a", Via: cluster.ViaLocal, StateDir: t.TempDir()}}}
	v.Fleet = fleetOf(t, v.Plan.Config)
	all[0] = healthyAPIResults()[0]
	for _, c := range v.service(t.Context(), all) {
		if c.Result != casefile.NotKnown || !strings.Contains(c.Text.String(), "a: ") || strings.Contains(c.Text.String(), "no API server") {
			t.Errorf("%+v", c)
		}
	}
	all[0].node.Host = "nowhere"
	if got := v.service(t.Context(), all); len(got) != 2 || !strings.Contains(got[0].Text.String(), "nowhere") {
		t.Errorf("%+v", got)
	}
	if got := v.service(t.Context(), nil); got != nil {
		t.Errorf("without API servers: got %+v, want no checks", got)
	}
	if got := (verifier{}).api(t.Context()); got != nil {
		t.Errorf("without API servers: got %+v, want no checks", got)
	}
}

func TestSkippedChecksSayWhy(t *testing.T) {
	all := []apiResult{{Answer: apiprobe.Answer{Ready: cluster.Is(false)}}}
	all[0].explainSkipped()
	for _, c := range []casefile.Check{apiIdentity(all), apiObjects(all), apiToken(all), podsCheck(all)} {
		if !strings.Contains(c.Text.String(), "the API server is not ready") {
			t.Errorf("got %q, want the reason", c.Text)
		}
	}
}

func TestReadyNeedsAPositiveAnswerWithoutError(t *testing.T) {
	for name, c := range map[string]struct {
		ready cluster.Known[bool]
		err   error
		want  bool
	}{
		"ready":          {cluster.Is(true), nil, true},
		"not ready":      {cluster.Is(false), nil, false},
		"no answer":      {cluster.Unknown[bool]("timeout"), nil, false},
		"a failed probe": {cluster.Is(true), errors.New("no route"), false},
	} {
		r := apiResult{Answer: apiprobe.Answer{Ready: c.ready}, err: c.err}
		if got := r.isReady(); got != c.want {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
