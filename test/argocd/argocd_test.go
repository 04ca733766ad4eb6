// Package argocd tests the quarantine and undelete against a real Argo CD that prunes and self-heals.
package argocd

import (
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/lab/labtest"
	"github.com/salvor-project/salvor/test/command"
	"github.com/salvor-project/salvor/test/systemd"
	"github.com/salvor-project/salvor/test/wait"
)

// The Applications. Each deploys the same repository to a namespace of its name in prod.
const (
	local    = "local"     // by prod's Argo CD, as itself
	token    = "token"     // by prod's Argo CD, with argocd-manager's token
	remote   = "remote"    // by the hub's Argo CD, with argocd-manager's token
	givesUp  = "gives-up"  // like remote, but it runs out of retries during the quarantine
	notKnown = "not-known" // by the hub's Argo CD, with an account that Salvor takes for a pipeline
)

// The ConfigMaps of an Application, as NAME=VALUE.
const (
	backedUp = "legacy=kept settings=old"
	current  = "settings=current"
	next     = "settings=next"
	byHand   = "legacy=kept settings=by-hand"
)

// fixture has two clusters with an Argo CD each. Only prod is restored.
type fixture struct {
	*testing.T
	prod, hub *cluster
	argoOf    map[string]*cluster // by Application
	all       []string
	repo      string
	salvor    command.Func
}

func TestArgocd(t *testing.T) {
	labtest.Only(t, "kubeadm") // it uses no machines, so one layout is enough
	// This also creates a network namespace: the controller's metrics port cannot be bound to loopback.
	if !systemd.InsideFor(t, 30*time.Minute, func() []string { return fetchPrograms(t) }) {
		return
	}
	f := newFixture(t)
	for _, impersonates := range []bool{true, false} {
		t.Logf("sync impersonation: %t", impersonates)
		for _, c := range []*cluster{f.prod, f.hub} {
			c.kubectl(fmt.Sprintf(`-n argocd patch cm/argocd-cm -p {"data":{"application.sync.impersonation.enabled":"%t"}}`, impersonates))
		}
		f.deploy(backedUp)
		f.prod.etcdctl("snapshot", "save", f.prod.at("old.db"))
		f.deploy(current)
		f.prunesWithoutQuarantine(impersonates)
		f.isHeldByQuarantine()
		f.resumesAfterLift()
	}
	f.undeleteWarns()
}

func newFixture(t *testing.T) *fixture {
	hub := startHub(t)
	prod := startRestorable(t, hub.Server)
	f := &fixture{T: t, prod: prod, hub: hub, repo: t.TempDir(), salvor: command.In(t, prod.dir, command.Salvor(t)),
		argoOf: map[string]*cluster{local: prod, token: prod, remote: hub, givesUp: hub, notKnown: hub}}
	f.all = slices.Sorted(maps.Keys(f.argoOf))
	run(t, "git", "init", "--initial-branch=main", f.repo)
	f.commit(current)
	prod.installArgo("annotation")
	hub.installArgo("label")
	prod.addCluster(prod, prod.URL, "argocd-manager")
	hub.addCluster(prod, prod.URL, "argocd-manager")
	hub.addCluster(prod, strings.Replace(prod.URL, "127.0.0.1", "localhost", 1), "deployer") // each needs its own URL
	for app, destination := range map[string]string{local: "in-cluster", token: "argocd-manager", remote: "argocd-manager", givesUp: "argocd-manager", notKnown: "deployer"} {
		prod.apply("tenant.yaml", "$APP", app)
		f.argoOf[app].apply("application.yaml", "$APP", app, "$DESTINATION", destination, "$REPO", f.repo)
	}
	return f
}

const restore = "restore old.db --accept-loss unknown --no-canary --budget 2m"

// prunesWithoutQuarantine is the control. It also checks that each Application uses the intended identity.
func (f *fixture) prunesWithoutQuarantine(impersonates bool) {
	start := len(f.writes())
	f.salvor(command.AnyCode, restore+" --no-quarantine", "Passed: ") // the verification fails if Argo CD prunes first
	f.awaitSynced(current, f.all...)
	for app, user := range map[string]string{local: "argocd-application-controller", token: "argocd-manager", remote: "argocd-manager", notKnown: "deployer"} {
		want := request{app, "delete", user, impersonates}
		if got := f.writes()[start:]; !slices.Contains(got, want) {
			f.Fatalf("got the writes %v, want %v among them", got, want)
		}
	}
}

func (f *fixture) isHeldByQuarantine() {
	held, start := []string{local, token, remote, givesUp}, len(f.writes())
	f.withoutSelfHeal(notKnown, func() { f.salvor(0, restore, "QUARANTINE") })
	logOffset := len(read(f.T, f.prod.at("controller.log")))
	f.salvor(0, "quarantine show", "argocd/argocd-application-controller", "kube-system/argocd-manager", "kube-system/deployer")
	for _, app := range held {
		f.prod.kubectl("-n " + app + ` patch cm/settings -p {"data":{"value":"by-hand"}}`)
	}
	f.limitRetries(1)
	// The hub cannot read the cluster, so it sees no drift, but it does see a new commit.
	revision := f.commit(next)
	f.awaitSynced(next, notKnown)
	for _, app := range held {
		wait.For(f, "a refused request for "+app, func() bool {
			if got := f.state(app); got != byHand {
				f.Fatalf("%s has %q during the quarantine, want %q", app, got, byHand)
			}
			return f.wasRefused(app, revision, logOffset)
		})
	}
	wait.For(f, "the last retry", func() bool { return f.application(givesUp)["operation"] == nil })
	for _, r := range f.writes()[start:] {
		if r.app != notKnown {
			f.Fatalf("got the write %v during the quarantine, want none", r)
		}
	}
}

// wasRefused reports whether Argo CD has tried to work on an Application. The hub's fails to sync the
// revision. prod's does not get that far, and logs after logOffset that it cannot list Applications.
func (f *fixture) wasRefused(app, revision string, logOffset int) bool {
	if f.argoOf[app] == f.prod {
		return strings.Contains(read(f.T, f.prod.at("controller.log"))[logOffset:], "applications.argoproj.io is forbidden")
	}
	state := edit.Get(f.application(app), "status", "operationState")
	failed := edit.Text(state, "operation", "sync", "revision") == revision && edit.Get(state, "retryCount") != nil
	if failed {
		f.Logf("%s: %s", app, edit.Text(state, "message"))
	}
	return failed
}

func (f *fixture) resumesAfterLift() {
	f.salvor(0, "quarantine lift gitops --yes", "argocd app sync")
	f.awaitSynced(next, local, token, remote)
	wait.For(f, "Argo CD to decline another attempt", func() bool {
		return strings.Contains(fmt.Sprint(edit.Get(f.application(givesUp), "status", "conditions")), "Failed last sync attempt")
	})
	f.await(byHand, givesUp)
	f.limitRetries(-1)
	f.hub.kubectl("-n argocd patch application " + givesUp + ` --type=merge -p {"operation":{"sync":{"prune":true,"syncOptions":["PrunePropagationPolicy=background"]}}}`) // as `argocd app sync` does
	f.awaitSynced(next, givesUp)
	f.salvor(0, "quarantine lift all --yes")
}

// undeleteWarns restores an object that is no longer in Git, with each of Argo CD's tracking methods.
func (f *fixture) undeleteWarns() {
	for _, app := range []string{local, remote} {
		f.withoutSelfHeal(app, func() {
			f.salvor(0, "undelete configmap/legacy --source old.db --yes -n "+app, "is managed by Argo CD ("+app)
			f.await("legacy=kept "+next, app)
		})
		f.await(next, app)
	}
}

// withoutSelfHeal keeps an Application from pruning while Salvor verifies its work.
func (f *fixture) withoutSelfHeal(app string, work func()) {
	const patch = `-n argocd patch application %s --type=merge -p {"spec":{"syncPolicy":{"automated":{"selfHeal":%t}}}}`
	f.argoOf[app].kubectl(fmt.Sprintf(patch, app, false))
	work()
	f.argoOf[app].kubectl(fmt.Sprintf(patch, app, true))
}

func (f *fixture) limitRetries(limit int) {
	f.hub.kubectl(fmt.Sprintf(`-n argocd patch application %s --type=merge -p {"spec":{"syncPolicy":{"retry":{"limit":%d}}}}`, givesUp, limit))
}

// commit replaces the ConfigMaps in Git, and returns the revision.
func (f *fixture) commit(state string) string {
	var text strings.Builder
	for field := range strings.FieldsSeq(state) {
		name, value, _ := strings.Cut(field, "=")
		fmt.Fprintf(&text, "---\napiVersion: v1\nkind: ConfigMap\nmetadata: {name: %s}\ndata: {value: %s}\n", name, value)
	}
	write(f.T, f.repo+"/all.yaml", text.String())
	run(f.T, "git", "-C", f.repo, "add", ".")
	run(f.T, "git", "-C", f.repo, "-c", "user.name=test", "-c", "user.email=test@example.com", "commit", "--no-gpg-sign", "-m", state)
	return run(f.T, "git", "-C", f.repo, "rev-parse", "HEAD")
}

func (f *fixture) deploy(state string) {
	f.commit(state)
	f.awaitSynced(state, f.all...)
}

func (f *fixture) application(app string) edit.Object {
	o, _, err := f.argoOf[app].api.Object(f.Context(), "/apis/argoproj.io/v1alpha1/namespaces/argocd/applications/"+app)
	must(f.T, err)
	return o
}

// state returns an Application's ConfigMaps in prod.
func (f *fixture) state(app string) string {
	list, _, err := f.prod.api.Object(f.Context(), "/api/v1/namespaces/"+app+"/configmaps")
	must(f.T, err)
	var all []string
	for _, o := range edit.List(list, "items") {
		all = append(all, edit.Text(o, "metadata", "name")+"="+edit.Text(o, "data", "value"))
	}
	return strings.Join(all, " ")
}

func (f *fixture) await(want, app string) {
	f.Helper()
	wait.Until(f, app, func() error {
		if got := f.state(app); got != want {
			return fmt.Errorf("got %q, want %q", got, want)
		}
		return nil
	})
}

// awaitSynced also waits until Argo CD has recorded the end of each sync.
func (f *fixture) awaitSynced(want string, apps ...string) {
	f.Helper()
	for _, app := range apps {
		f.await(want, app)
		wait.For(f, app+" to be Synced", func() bool {
			o := f.application(app)
			return o["operation"] == nil && edit.Text(o, "status", "sync", "status") == "Synced"
		})
	}
}

// request is a service account's request for a ConfigMap.
type request struct {
	app, verb, account string
	impersonates       bool
}

// writes returns the successful writes in prod's audit log.
func (f *fixture) writes() (all []request) {
	for line := range strings.Lines(read(f.T, f.prod.at("audit.jsonl"))) {
		var e struct {
			Verb                   string
			User, ImpersonatedUser struct{ Username string }
			ObjectRef              struct{ Namespace string }
			ResponseStatus         struct{ Code int }
		}
		if json.Unmarshal([]byte(line), &e) == nil && e.ResponseStatus.Code < http.StatusBadRequest { // the last line may be incomplete
			account := e.User.Username[strings.LastIndex(e.User.Username, ":")+1:]
			all = append(all, request{e.ObjectRef.Namespace, e.Verb, account, e.ImpersonatedUser.Username != ""})
		}
	}
	return all
}
