package suspects

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/repair/changes"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

type fields = map[string]any

var now = time.Date(2027, time.January, 6, 12, 0, 0, 0, time.UTC)

func ago(d time.Duration) string { return now.Add(-d).Format(time.RFC3339) }

func TestAChangeThatHasWorkedNeedsAnError(t *testing.T) {
	workload := worklist.Ref{Kind: "DaemonSet", Namespace: "kube-system", Name: "network"}
	for name, c := range map[string]struct {
		app, ready                   string
		age, readyFor                time.Duration
		blamed, worksElsewhere, want bool
	}{
		"a pod has worked with it":       {app: "network", ready: "True", age: 19 * time.Hour, readyFor: 18 * time.Hour},
		"an error points at it":          {app: "network", ready: "True", age: 19 * time.Hour, readyFor: 18 * time.Hour, blamed: true, worksElsewhere: true, want: true},
		"the pod is from before":         {app: "network", ready: "True", age: 21 * time.Hour, readyFor: 18 * time.Hour, want: true},
		"the pod has just become ready":  {app: "network", ready: "True", age: 19 * time.Hour, readyFor: time.Minute, want: true},
		"the pod is not ready":           {app: "network", ready: "False", age: 19 * time.Hour, readyFor: 18 * time.Hour, want: true},
		"the pod is of another workload": {app: "web", ready: "True", age: 19 * time.Hour, readyFor: 18 * time.Hour, want: true},
		"the link works on another node": {worksElsewhere: true},
	} {
		f := finder{list: func(r worklist.Ref) []recreate.Object {
			if r == workload {
				return []recreate.Object{{Ref: r, Body: fields{"spec": fields{"selector": fields{"matchLabels": fields{"app": "network"}}}}}}
			}
			return []recreate.Object{{Ref: r, Body: fields{"metadata": fields{"labels": fields{"app": c.app}}, "status": fields{"startTime": ago(c.age),
				"conditions": []any{fields{"type": "Ready", "status": c.ready, "lastTransitionTime": ago(c.readyFor)}}}}}}
		}}
		h := hypothesis{changes: []changes.Change{{At: now.Add(-20 * time.Hour)}}, workloads: []worklist.Ref{workload}, isBlamed: c.blamed}
		if got := f.isLikely(h, c.worksElsewhere, now); got != c.want {
			t.Errorf("%s: an undo is offered: %v, want %v", name, got, c.want)
		}
	}
}

func TestOnlyAWorkloadsOwnRecentEventCounts(t *testing.T) {
	for _, c := range []struct {
		replicaSet string
		age        time.Duration
		want       bool
	}{
		{"coredns-5d78c9869d", time.Minute, true},
		{"coredns-5d78c9869d", 50 * time.Minute, false},
		{"coredns-autoscaler-5d78c9869d", time.Minute, false},
	} {
		event := recreate.Object{Body: fields{"involvedObject": fields{"kind": "ReplicaSet", "name": c.replicaSet}, "lastTimestamp": ago(c.age)}}
		w, isCurrent := rejectedWorkload(event, now)
		if got := isCurrent && w.Is("apps/Deployment") && w.Name == "coredns"; got != c.want {
			t.Errorf("the event of %s, %s ago, counts: %v, want %v", c.replicaSet, c.age, got, c.want)
		}
	}
}

func TestOnlyTheSameUndoCountsAsTried(t *testing.T) {
	undoOf := func(name string) hypothesis {
		return hypothesis{changes: []changes.Change{{ID: "c1", Object: worklist.Ref{Kind: "ConfigMap", Name: name}}}}
	}
	var q Question
	q.Facts.Config.Inquiry.Tried = Tried([]diagnose.Outage{{Undoes: true, Repair: []i18n.Text{i18n.Verbatim("restart it"), undoOf("coredns-custom").text()}}})
	for name, want := range map[string]bool{"coredns-custom": true, "coredns": false} {
		if got := q.hasTried(undoOf(name)); got != want {
			t.Errorf("%s: got tried = %v, want %v", name, got, want)
		}
	}
}

func TestARepeatedEditKeepsItsFirstIDAndItsLastTime(t *testing.T) {
	first := changes.Change{ID: "first", At: now.Add(-time.Hour), Action: changes.Changed, Object: worklist.Ref{Kind: "ConfigMap", Name: "coredns"},
		Fields: []changes.Field{{Path: "data.Corefile", Old: "forward", New: "proxy"}}}
	again := first
	again.ID, again.At = "again", now
	trial := first
	trial.ID, trial.Fields = "trial", []changes.Field{{Path: "data.Corefile", Old: "proxy", New: "forward"}}
	f := finder{dependencies: dependencies{users: map[worklist.Need][]worklist.Ref{first.Object.ID(): nil}}}
	if got := f.candidates([]changes.Change{again, trial, first}); len(got) != 1 || got[0].ID != first.ID || !got[0].At.Equal(now) {
		t.Errorf("got %+v, want the first change with the time of the second", got)
	}
}

func TestANodeOnWhichTheLinkStillWorksProvesNothing(t *testing.T) {
	failedAt := now.Add(-time.Hour)
	q := Question{Link: chain.Link{Name: cluster.LinkDNS}}
	for name, worked := range map[string]time.Time{"failing": failedAt, "working": now} {
		h, link := cluster.HostFacts{Name: name}, q.Link
		h.Node.Setup.Value.Worked = map[cluster.LinkName]time.Time{link.Name: worked}
		if link.State = chain.Broken; name == "working" {
			if err := link.State.UnmarshalText([]byte("working")); err != nil {
				t.Fatal(err)
			}
		}
		q.Facts.Hosts, q.Chain = append(q.Facts.Hosts, h), append(q.Chain, chain.Node{Host: name, Links: []chain.Link{link}})
	}
	if got := q.lastWorked(); !got.Equal(failedAt) {
		t.Errorf("the link last worked at %s, want %s", got, failedAt)
	}
}

func TestNoUndoIsPrintedForAChangeWhoseContentIsGone(t *testing.T) {
	h := hypothesis{needsPerson: true, changes: []changes.Change{{ID: "gone", Unknown: i18n.Verbatim("compacted")}, {ID: "kept"}}}
	if got := h.byHand(); !slices.Equal(got, []string{"kept"}) {
		t.Errorf("got the IDs %q, want only that of the change that can be undone", got)
	}
}

func TestUndoWithAShortIDCountsAsTried(t *testing.T) {
	var q Question
	q.Facts.Config.Inquiry.Tried = []string{"undo the change 0123abcd to ConfigMap coredns"}
	for id, want := range map[string]bool{"0123abcd4567": true, "0123abce4567": false} {
		h := hypothesis{changes: []changes.Change{{ID: id, Object: worklist.Ref{Kind: "ConfigMap", Name: "coredns"}}}}
		if got := q.hasTried(h); got != want {
			t.Errorf("%s was tried: %v, want %v", id, got, want)
		}
	}
}

func TestChangesNearAWorkloadAreGuesses(t *testing.T) {
	dns := worklist.Ref{Group: "apps", Kind: "Deployment", Namespace: "kube-system", Name: "coredns"}
	change := func(action changes.Action, group, kind, namespace, name string, field changes.Field) changes.Change {
		return changes.Change{ID: name, At: now, Action: action, Fields: []changes.Field{field}, Object: worklist.Ref{Group: group, Kind: kind, Namespace: namespace, Name: name}}
	}
	spec, taint := changes.Field{Path: "spec.replicas"}, changes.Field{Path: "spec.taints[a]", New: "effect: NoSchedule"}
	proven := change(changes.Changed, "apps", "DaemonSet", dns.Namespace, "proven", spec)
	proven.At = now.Add(-2 * time.Hour)
	list := []changes.Change{
		change(changes.Changed, "", "Node", "", "tainted-1", taint),
		change(changes.Changed, "", "Node", "", "tainted-2", taint),
		change(changes.Changed, "", "Node", "", "labeled", changes.Field{Path: "metadata.labels.zone"}),
		change(changes.Changed, "", "Node", "", "annotated", changes.Field{Path: "metadata.annotations.owner"}),
		change(changes.Changed, "", "Node", "", "released", changes.Field{Path: taint.Path, Old: taint.New}),
		change(changes.Changed, "apps", "DaemonSet", dns.Namespace, "patched", changes.Field{Path: "spec.template.spec.containers[c].image"}),
		change(changes.Changed, "apps", "DaemonSet", dns.Namespace, "dns-cache", spec),
		change(changes.Deleted, "apps", "DaemonSet", dns.Namespace, "old-network", spec),
		change(changes.Changed, "constraints.gatekeeper.sh", "K8sPSPPrivilegedContainer", "", "constraint", spec),
		change(changes.Changed, "", "PersistentVolume", "", "volume", spec),
		change(changes.Changed, "apps", "Deployment", "shop", "application", spec),
		change(changes.Created, "", "ConfigMap", dns.Namespace, "created", spec),
		change(changes.Changed, dns.Group, dns.Kind, dns.Namespace, dns.Name, spec),
		proven,
	}
	for scheduled, want := range map[string][]string{
		"True":  {"coredns", "patched by hand", "dns-cache", "old-network by hand", "constraint by hand"},
		"False": {"tainted-1 tainted-2", "coredns", "labeled", "released by hand", "patched by hand", "dns-cache", "old-network by hand", "constraint by hand"},
	} {
		labels := fields{"app": "dns"}
		f := finder{users: map[worklist.Need][]worklist.Ref{dns.ID(): nil}, workloads: []worklist.Ref{dns}, worked: now.Add(-time.Hour)}
		f.list = func(r worklist.Ref) []recreate.Object { // it has the fields of both the workload and its pod
			return []recreate.Object{{Ref: r, Body: fields{"metadata": fields{"labels": labels}, "spec": fields{"selector": fields{"matchLabels": labels}},
				"status": fields{"conditions": []any{fields{"type": "PodScheduled", "status": scheduled}}}}}}
		}
		f.addBystanders(list)
		var got []string
		for _, h := range f.hypotheses(list, false) {
			var words []string
			for _, c := range h.changes {
				words = append(words, c.ID)
			}
			if h.needsPerson {
				words = append(words, "by hand")
			}
			got = append(got, strings.Join(words, " "))
		}
		if diff := cmp.Diff(want, got); diff != "" {
			t.Errorf("PodScheduled is %s: hypotheses (-want +got):\n%s", scheduled, diff)
		}
	}
}

func TestGuessesComeLastAndAfterARestart(t *testing.T) {
	undoOf := func(id string, isGuess bool) hypothesis {
		return hypothesis{changes: []changes.Change{{ID: id, Object: worklist.Ref{Kind: "Service", Name: "s"}}}, isGuess: isGuess,
			workloads: []worklist.Ref{{Kind: "DaemonSet", Name: "proxy"}}}
	}
	all := []hypothesis{undoOf("first-change", false), undoOf("other-change", false), undoOf("first-guess", true), undoOf("other-guess", true), undoOf("third-guess", true)}
	q := Question{Link: chain.Link{Name: cluster.LinkServices}}
	first := q.trials(all)[0]
	got := i18n.Strings(append([]i18n.Text{first.text()}, q.trialsAfter(first, all)...))
	want := []string{"undo the change first-change to Service s", "undo the change other-change to Service s", "undo 2 changes, the last of them first-change to Service s",
		"restart DaemonSet proxy", "undo the change first-guess to Service s", "undo the change other-guess to Service s"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Errorf("trials (-want +got):\n%s", diff)
	}
}

func TestAQuotaThatIsGoneIsNoSuspect(t *testing.T) {
	quota := worklist.Ref{Kind: "ResourceQuota", Name: "few"}
	f := finder{users: map[worklist.Need][]worklist.Ref{quota.ID(): nil}, rejects: map[worklist.Need]bool{quota.ID(): true}}
	list := []changes.Change{{Action: changes.Deleted, Object: quota}, {Action: changes.Created, Object: quota}}
	if gone, exists := f.candidates(list), f.candidates(list[1:]); len(gone) != 0 || len(exists) != 1 {
		t.Errorf("got %d suspects after its deletion and %d before, want 0 and 1", len(gone), len(exists))
	}
}

func TestPodsThatHaveWorkedProveWhatTheyRead(t *testing.T) {
	dns, proxy := worklist.Ref{Kind: "Deployment", Name: "coredns"}, worklist.Ref{Kind: "DaemonSet", Name: "proxy"}
	corefile, shared, quota := worklist.Ref{Kind: "ConfigMap", Name: "corefile"}, worklist.Ref{Kind: "ConfigMap", Name: "shared"}, worklist.Ref{Kind: "ResourceQuota"}
	d := dependencies{podsStarted: now, backends: map[worklist.Need]bool{dns.ID(): true}, rejects: map[worklist.Need]bool{quota.ID(): true},
		users: map[worklist.Need][]worklist.Ref{dns.ID(): nil, corefile.ID(): {dns}, shared.ID(): {dns, proxy}, quota.ID(): {dns}}}
	for name, c := range map[string]struct {
		object worklist.Ref
		before time.Duration
		want   bool
	}{
		"before the pods":        {corefile, time.Minute, true},
		"at about the same time": {corefile, time.Second, false},
		"the proxy reads it too": {shared, time.Minute, false},
		"their own workload":     {dns, time.Minute, false},
		"it rejects pods now":    {quota, time.Minute, false},
	} {
		if got := d.hasWorkedWith(changes.Change{Action: changes.Changed, Object: c.object, At: now.Add(-c.before)}); got != c.want {
			t.Errorf("%s: proven = %t, want %t", name, got, c.want)
		}
	}
}
