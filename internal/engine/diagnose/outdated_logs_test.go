package diagnose_test

import (
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/rules"
	"github.com/salvor-project/salvor/internal/engine/diagnose/stories"
)

// Outdated log lines are ignored: those about a webhook that was deleted, and those from an earlier
// run of an API server that is now ready.
func TestOutdatedLogLinesAreIgnored(t *testing.T) {
	says := func(w *stories.World, cause cluster.Cause, previous bool, line string) {
		w.Logged("m1", "kube-apiserver", cause, 3)
		for i := range w.Node("m1").Logs {
			if l := &w.Node("m1").Logs[i]; l.Component == "kube-apiserver" {
				s := &l.Signs.Value[len(l.Signs.Value)-1]
				l.Previous, s.Sample, s.Names = previous, line, cluster.NamesInLogLine(cause, line)
			}
		}
	}
	hook := `err="Internal error occurred: failed calling webhook \"mpod.kb.io\": failed to call webhook: Post …"`
	for _, c := range []struct {
		name  string
		world func(*stories.World)
		code  rules.Code
		told  bool
	}{
		{"a webhook that is there", func(w *stories.World) { says(w, cluster.CauseWebhook, false, hook) }, rules.WebhookDeadlock, true},
		{"a webhook that was deleted", func(w *stories.World) {
			says(w, cluster.CauseWebhook, false, hook)
			w.EachObjects(func(o *cluster.APIObjects) { o.WebhookNames = cluster.Is([]string{"another.kb.io"}) })
		}, rules.WebhookDeadlock, false},
		{"a webhook of which nothing is known", func(w *stories.World) {
			says(w, cluster.CauseWebhook, false, hook)
			w.EachObjects(func(o *cluster.APIObjects) { o.WebhookNames = cluster.Unknown[[]string]("no answer") })
		}, rules.WebhookDeadlock, true},
		{"a line that names no webhook", func(w *stories.World) { says(w, cluster.CauseWebhook, false, "failed calling webhook") }, rules.WebhookDeadlock, true},
		{"a key that is missing now", func(w *stories.World) { says(w, cluster.CauseNoEncryptionKey, false, "x") }, rules.APICannotDecrypt, true},
		{"a key that an earlier run missed", func(w *stories.World) { says(w, cluster.CauseNoEncryptionKey, true, "x") }, rules.APICannotDecrypt, false},
		{"a key that an earlier run missed, and it is not ready", func(w *stories.World) {
			says(w, cluster.CauseNoEncryptionKey, true, "x")
			w.API("m1").Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"informer-sync"}})
		}, rules.APICannotDecrypt, true},
		{"a key that an earlier run missed, and it lacks only etcd", func(w *stories.World) {
			says(w, cluster.CauseNoEncryptionKey, true, "x")
			w.API("m1").Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd", "etcd-readiness"}, Passed: 35})
		}, rules.APICannotDecrypt, false},
		{"a key that was missed an hour ago", func(w *stories.World) {
			w.LoggedAt("m1", "kube-apiserver", cluster.CauseNoEncryptionKey, 3, w.Facts.At.Add(-time.Hour))
		}, rules.APICannotDecrypt, false},
		{"a key that was missed an hour ago, and etcd is gone now", func(w *stories.World) {
			w.LoggedAt("m1", "kube-apiserver", cluster.CauseNoEncryptionKey, 3, w.Facts.At.Add(-time.Hour))
			w.API("m1").Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"etcd"}})
		}, rules.APICannotDecrypt, false},
		{"a key that was missed an hour ago, and nobody answers", func(w *stories.World) {
			w.LoggedAt("m1", "kube-apiserver", cluster.CauseNoEncryptionKey, 3, w.Facts.At.Add(-time.Hour))
			w.API("m1").Layer = cluster.LayerNone
			w.API("m1").Ready = cluster.Unknown[cluster.APIHealth]("not reached")
		}, rules.APICannotDecrypt, true},
		{"tokens that are refused", func(w *stories.World) { w.Logged("m1", "kube-apiserver", cluster.CauseTokenSignature, 10) }, rules.TokenRejected, true},
		{"tokens that were refused four minutes ago", func(w *stories.World) {
			w.LoggedAt("m1", "kube-apiserver", cluster.CauseTokenSignature, 20, w.Facts.At.Add(-4*time.Minute))
		}, rules.TokenRejected, false},
		{"tokens that were refused, and nobody answers now", func(w *stories.World) {
			w.LoggedAt("m1", "kube-apiserver", cluster.CauseTokenSignature, 20, w.Facts.At.Add(-4*time.Minute))
			w.API("m1").Layer = cluster.LayerNone
			w.API("m1").Ready = cluster.Unknown[cluster.APIHealth]("not reached")
		}, rules.TokenRejected, true},
		{"a cache that was behind for a moment", func(w *stories.World) { w.Logged("m1", "kube-apiserver", cluster.CauseRVTooLarge, 1) }, rules.RVRegressed, false},
		{"clients that have seen more", func(w *stories.World) { w.Logged("m1", "kubelet", cluster.CauseRVTooLarge, 20) }, rules.RVRegressed, true},
		{"a role that an API server did not know yet", func(w *stories.World) { w.Logged("m1", "kube-apiserver", cluster.CauseForbiddenRBAC, 1) }, rules.RBACMissing, false},
		{"a role that was missing an hour ago", func(w *stories.World) {
			w.LoggedAt("m1", "kube-apiserver", cluster.CauseForbiddenRBAC, 100, w.Facts.At.Add(-time.Hour))
			for _, n := range []string{"m1", "m2", "m3"} { // and now no API server answers
				w.API(n).Ready = cluster.Unknown[cluster.APIHealth]("no answer")
			}
		}, rules.RBACMissing, false},
		{"a role that is missing", func(w *stories.World) { w.Logged("m1", "kube-apiserver", cluster.CauseForbiddenRBAC, 100) }, rules.RBACMissing, true},
		{"another leader of the same term", func(w *stories.World) { w.Member("m2").Live.Value.Leader = '2' }, rules.MembersDisagree, true},
		{"an election between two answers", func(w *stories.World) {
			w.Member("m2").Live.Value.Leader, w.Member("m2").Live.Value.Term = '2', w.Member("m1").Live.Value.Term+1
		}, rules.MembersDisagree, false},
	} {
		w := stories.HealthyControlPlane()
		c.world(w)
		d := diagnose.Diagnose(w.Facts)
		if _, told := find(d, c.code); told != c.told {
			t.Errorf("%s: %s reported = %v, want %v; findings: %v", c.name, c.code, told, c.told, codesOf(d))
		}
	}
}

// A starting API server rejects a scheduler's requests until it has loaded its roles. Those log lines
// cause no finding, but later ones do.
func TestClientErrorsDuringAPIServerStart(t *testing.T) {
	for cause, code := range map[cluster.Cause]rules.Code{cluster.CauseForbiddenRBAC: rules.RBACMissing, cluster.CauseUnauthorized: rules.ClientsUnauthorized,
		cluster.CauseRVTooLarge: rules.RVRegressed, cluster.CauseTooManyRequests: rules.APIOverloaded} {
		for _, c := range []struct {
			name, on, component string
			ago                 time.Duration
			unready, told       bool
		}{
			{"its own API server just started", "m1", "kube-apiserver", 12 * time.Second, false, false},
			{"its own is not ready yet", "m1", "kube-apiserver", 12 * time.Second, true, false},
			{"one behind the balancer just started", "m2", "kube-apiserver", 12 * time.Second, false, false},
			{"one was started to fix it", "m2", "kube-apiserver", 5 * time.Second, false, false},
			{"the client was restarted", "m1", "kube-controller-manager", 5 * time.Second, false, false},
			{"the running client logged it", "m1", "kube-controller-manager", 12 * time.Second, false, true},
			{"another keeps restarting", "m2", "kube-apiserver", 12 * time.Second, true, true},
			{"it continues after the start", "m1", "kube-apiserver", 70 * time.Second, false, true},
		} {
			w := stories.HealthyControlPlane()
			w.LoggedAt("m1", "kube-controller-manager", cause, 19, w.Facts.At.Add(-10*time.Second))
			w.Started(c.on, c.component, c.ago)
			if c.unready {
				w.API(c.on).Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{"poststarthook/rbac/bootstrap-roles"}})
			}
			if _, told := find(diagnose.Diagnose(w.Facts), code); told != c.told {
				t.Errorf("%s: %s reported = %v, want %v", c.name, code, told, c.told)
			}
		}
	}
}

func TestStartupErrorsBeforeAnOutage(t *testing.T) {
	const api, scheduler = "kube-apiserver", "kube-scheduler"
	const recent, old = 50 * time.Second, time.Hour
	all := []string{"m1", "m2", "m3"}
	for name, c := range map[string]struct {
		apiLog, client, clientLog time.Duration // how long ago each began
		exited                    []string
		want                      bool
	}{
		"the API server had just started": {recent, old, old, all, false},
		"the scheduler had just started":  {old, recent, old, all, false},
		"its log had just begun":          {old, old, recent, all, false},
		"long after the start":            {old, old, old, all, true},
		"another API server is ready":     {recent, old, old, all[:1], true},
	} {
		w := stories.HealthyControlPlane()
		w.Node("m1").Logs = []cluster.LogFacts{
			{Component: api, Oldest: ago(w, c.apiLog), Signs: cluster.Is([]cluster.LogMatch{})},
			{Component: scheduler, Oldest: ago(w, c.clientLog), Signs: cluster.Is([]cluster.LogMatch{})},
		}
		w.Started("m1", scheduler, c.client)
		w.LoggedAt("m1", scheduler, cluster.CauseForbiddenRBAC, 19, ago(w, 45*time.Second))
		for _, n := range c.exited {
			delete(w.Kube(n).Running.Value, api)
			w.API(n).Layer, w.API(n).Ready = cluster.LayerNone, cluster.Unknown[cluster.APIHealth]("not reached")
		}
		if _, got := find(diagnose.Diagnose(w.Facts), rules.RBACMissing); got != c.want {
			t.Errorf("%s: reported = %v, want %v", name, got, c.want)
		}
	}
}

// The log of a real scheduler causes no finding half a minute after a real start.
func TestRealStartCausesNoFinding(t *testing.T) {
	w := worldOf(fixtures(t)["etcd-member-stopped.external"])
	for i := range w.Facts.Hosts {
		clock := &w.Facts.Hosts[i].Reached.Value.Clock
		*clock = clock.Add(-2 * time.Minute)
	}
	if f, told := find(diagnose.Diagnose(w.Facts), rules.RBACMissing); told {
		t.Errorf("got rbac-bootstrap-missing with %v, want none", f.Evidence)
	}
}

// Log lines cause no finding if they accumulate over days, appear at every start, or are contradicted
// by a current fact.
func TestLinesOfAHealthyCluster(t *testing.T) {
	const api, controllers = "kube-apiserver", "kube-controller-manager"
	type world = *stories.World
	say := func(w world, component string, cause cluster.Cause, count int, ago time.Duration) *cluster.LogMatch {
		at := w.Facts.At.Add(-ago)
		w.Node("m1").Logs = append(w.Node("m1").Logs, cluster.LogFacts{Component: component, Member: map[string]string{"etcd": "m1"}[component], Source: "0.log",
			Newest: at, Signs: cluster.Is([]cluster.LogMatch{{Cause: cause, Count: count, Sample: "x", Last: at, Names: []string{"mpod.kb.io"}}})})
		return &w.Node("m1").Logs[len(w.Node("m1").Logs)-1].Signs.Value[0]
	}
	hook := func(w world, ago, changed time.Duration, backend bool) {
		say(w, api, cluster.CauseWebhook, 12, ago)
		w.EachObjects(func(o *cluster.APIObjects) {
			o.FailClosedWebhooks.Value[0].BackendReady, o.FailClosedWebhooks.Value[0].Changed = backend, w.Facts.At.Add(-changed)
		})
	}
	portOnce := func(w world, then time.Duration) {
		say(w, "etcd", cluster.CausePortInUse, 1, 10*time.Minute)
		from := w.Facts.At.Add(-9 * time.Minute)
		w.Node("m1").Logs = append(w.Node("m1").Logs, cluster.LogFacts{Component: "etcd", Member: "m1", Source: "1.log", Oldest: from, Newest: from.Add(then), Signs: cluster.Is([]cluster.LogMatch{})})
		w.Dead("m1")
	}
	unready := func(w world, check string) {
		w.API("m1").Ready = cluster.Is(cluster.APIHealth{Status: 500, Failed: []string{check}, Passed: 30})
	}
	for _, c := range []struct {
		name  string
		world func(world)
		code  rules.Code
		told  bool
	}{
		{"one old token", func(w world) { say(w, api, cluster.CauseTokenSignature, 1, time.Second) }, rules.TokenRejected, false},
		{"an old token every day", func(w world) { say(w, api, cluster.CauseTokenSignature, 30, time.Second).Earlier = 29 }, rules.TokenRejected, false},
		{"tokens that a balancer spreads", func(w world) {
			w.Logged("m1", api, cluster.CauseTokenSignature, 4).Logged("m2", api, cluster.CauseTokenSignature, 3).Logged("m3", api, cluster.CauseTokenSignature, 3)
		}, rules.TokenRejected, true},
		{"the conflicts of a month", func(w world) { say(w, controllers, cluster.CauseObjectModified, 400, time.Second).Earlier = 398 }, rules.ControllersFight, false},
		{"the conflicts of a rollout that is over", func(w world) { say(w, controllers, cluster.CauseObjectModified, 400, 5*time.Minute) }, rules.ControllersFight, false},
		{"a cache that is behind once a day", func(w world) { say(w, api, cluster.CauseRVTooLarge, 20, time.Second).Earlier = 19 }, rules.RVRegressed, false},
		{"a webhook whose backend has come up", func(w world) { hook(w, 20*time.Second, 25*time.Second, true) }, rules.WebhookDeadlock, false},
		{"a webhook that controllers have not tried again yet", func(w world) { hook(w, 5*time.Minute, time.Hour, true) }, rules.WebhookDeadlock, true},
		{"a webhook that they have tried again", func(w world) { hook(w, 20*time.Minute, time.Hour, true) }, rules.WebhookDeadlock, false},
		{"a webhook that failed while the API server started", func(w world) {
			hook(w, 5*time.Minute, time.Hour, true)
			w.Started("m1", api, 330*time.Second)
		}, rules.WebhookDeadlock, false},
		{"a webhook that fails with a ready backend", func(w world) { hook(w, 20*time.Second, time.Minute, true) }, rules.WebhookDeadlock, true},
		{"a webhook without a backend", func(w world) { hook(w, 10*time.Minute, time.Minute, false) }, rules.WebhookDeadlock, true},
		{"an aggregated API that is available", func(w world) { say(w, api, cluster.CauseAPIService, 9, time.Second) }, rules.AggregatedAPIDown, false},
		{"a front proxy that was fixed", func(w world) { say(w, api, cluster.CauseFrontProxy, 9, 5*time.Minute) }, rules.FrontProxyRejected, false},
		{"a sandbox that was made since", func(w world) { say(w, "kubelet", cluster.CauseSandboxReserved, 2, 5*time.Minute) }, rules.SandboxReserved, false},
		{"a controller's flag that was fixed", func(w world) {
			say(w, controllers, cluster.CauseBadFlag, 1, time.Minute)
			w.Started("m1", controllers, 30*time.Second)
		}, rules.APIBadFlag, false},
		{"a controller's flag that is wrong", func(w world) {
			say(w, controllers, cluster.CauseBadFlag, 1, time.Minute)
			delete(w.Kube("m1").Running.Value, controllers)
		}, rules.APIBadFlag, true},
		{"a flag that was fixed, and etcd is gone", func(w world) { say(w, api, cluster.CauseBadFlag, 1, time.Minute); unready(w, "etcd") }, rules.APIBadFlag, false},
		{"an etcd that is back", func(w world) { say(w, api, cluster.CauseEtcdUnreachable, 1, time.Minute); unready(w, "informer-sync") }, rules.APIEtcdUnreachable, false},
		{"a port that a later run got", func(w world) { portOnce(w, 5*time.Minute) }, rules.PortInUse, false},
		{"a port, and a later run that ended at once", func(w world) { portOnce(w, time.Second) }, rules.PortInUse, true},
	} {
		w := stories.HealthyControlPlane()
		c.world(w)
		if _, told := find(diagnose.Diagnose(w.Facts), c.code); told != c.told {
			t.Errorf("%s: %s reported = %v, want %v", c.name, c.code, told, c.told)
		}
	}
}

// Authentication in a stopped member's db is no lockout if a user is configured.
func TestStoppedMemberWithAuth(t *testing.T) {
	for user, want := range map[string]bool{"": true, "root": false} {
		w := stories.Serving().Dead("m3")
		w.Member("m3").Disk.Value.DB.Value.AuthEnabled, w.Facts.Config.Client.User = true, user
		if _, told := find(diagnose.Diagnose(w.Facts), rules.AuthLockout); told != want {
			t.Errorf("as %q: reported = %v, want %v", user, told, want)
		}
	}
}

// Kubelets renew pod tokens within an hour, so all tokens can be rejected only if an API server has
// loaded its keys recently.
func TestAnOldTokenIsNoOutage(t *testing.T) {
	for m2, want := range map[time.Duration]rules.Code{3 * time.Hour: rules.TokenOutdated, 90 * time.Minute: rules.TokenRejected} {
		w := stories.HealthyControlPlane().Logged("m1", "kube-apiserver", cluster.CauseTokenSignature, 60)
		for n, ago := range map[string]time.Duration{"m1": 48 * time.Hour, "m2": m2, "m3": 48 * time.Hour} {
			w.Started(n, "kube-apiserver", ago)
		}
		if got := diagnose.Diagnose(w.Facts).Alarms(); len(got) != 1 || got[0].Code != want {
			t.Errorf("an API server that has run for %s: got %v, want %s", m2, got, want)
		}
	}
}

func TestRestartedSystemPodsEndTheTokenOutage(t *testing.T) {
	for m2, want := range map[time.Duration]rules.Code{time.Minute: rules.TokenOutdated, time.Hour: rules.TokenRejected} {
		w := withPods().Logged("m1", "kube-apiserver", cluster.CauseTokenSignature, 60)
		for n, ago := range map[string]time.Duration{"m1": time.Minute, "m2": m2, "m3": time.Minute} {
			w.Started(n, "kube-apiserver", 10*time.Minute)
			w.Node(n).Objects.Value.Workloads.Value.SystemPodsSince = w.Facts.At.Add(-ago)
		}
		if got := diagnose.Diagnose(w.Facts).Alarms(); len(got) != 1 || got[0].Code != want {
			t.Errorf("a pod that is %s old: got %v, want %s", m2, got, want)
		}
	}
}

func TestLogLineEndsWhenItsCauseIsFixed(t *testing.T) {
	for changed, want := range map[time.Duration]cluster.State{-time.Minute: cluster.StateHeld, time.Minute: cluster.StateStopped} {
		w := stories.HealthyControlPlane().Dead("m2")
		logged := w.Facts.At.Add(-5 * time.Minute)
		w.LoggedAt("m2", "etcd", cluster.CausePermission, 1, logged)
		w.Member("m2").Start.Value.Changed = logged.Add(changed)
		if got := diagnose.Diagnose(w.Facts).Members[1].State; got != want {
			t.Errorf("files changed %s after the line: m2 is %s, want %s", changed, got, want)
		}
	}
}

func TestFaultOfOneMemberDoesNotHoldItsNeighbor(t *testing.T) {
	w := stories.HealthyControlPlane().Dead("m1", "m2")
	w.Facts.Config.Members[1].Host = "hm1"
	w.Facts.Hosts[0].Members, w.Facts.Hosts[1].Members = append(w.Facts.Hosts[0].Members, w.Facts.Hosts[1].Members...), nil
	w.Logged("m1", "etcd", cluster.CausePermission, 1)
	if m := diagnose.Diagnose(w.Facts).Members; m[0].State != cluster.StateHeld || m[1].State != cluster.StateStopped {
		t.Errorf("got %v, want m1 held and m2 stopped", m)
	}
}
