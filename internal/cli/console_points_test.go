package cli

import (
	"encoding/base64"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// TestIntegrationConsolePoints picks recovery points in every way and restores one. It then looks at
// the page without the cluster, a target and the private key.
func TestIntegrationConsolePoints(t *testing.T) {
	const markup, password = "<img src=x id=injected>", "correct-horse-battery"
	encoded := base64.StdEncoding.EncodeToString([]byte(password))
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	s.put(shopObject("ConfigMap", "settings", "old"))
	s.put(shopObject("ConfigMap", "prices", "old"))
	id := s.backUp(exit.OK)
	s.must(exit.OK, "vault", "prove")
	revision, at := s.deleteNamespace()
	s.put(shopObject("ConfigMap", "settings", "new"))
	s.put(shopObject("ConfigMap", markup, "new"))
	s.put(shopObject("Secret", "login", encoded))
	s.put(shopObject("Event", "noise", ""))
	s.deleteNamespace() // the first deletion is not the last of that name
	s.waitCurrent()
	const (
		created = "configmaps shop/" + markup + ", secrets shop/login"
		changed = "configmaps shop/settings"
		deleted = "configmaps till/c0, configmaps till/c1, configmaps till/c2, namespaces till"
	)

	c := s.console(faults{}, "--allow-actions")
	c.visit("points")
	c.WaitFor("#deletions tr")
	c.wantIn("#backup-"+id, "disk1 disk2 Proven")
	c.Click("#backup-" + id + " a")
	c.wantLoss(created, changed, "")
	c.wantIn("#restore", "salvor restore vault:"+id+" --config")

	c.Type("#at", "soon")
	c.Press("\r")
	c.WaitForText(`invalid time "soon"`)
	c.Type("#at", at.UTC().Format(time.DateTime+".000"))
	c.Press("\r")
	c.wantLoss(created, changed, deleted)

	c.visit("points?range=10m")
	c.Click(".points-slots a rect")
	c.wantIn("#gap", "no usable backup from before that time")

	c.visit("points")
	c.Click("#deletions tr:last-child a")
	c.wantLoss(created, changed, deleted)
	c.wantIn("#sides", "live etcd member")
	c.wantIn("#routine", "not listed above: 1")
	c.wantIn("#restore", fmt.Sprintf("salvor restore vault:%s@%d ", id, revision))
	for _, forbidden := range []string{password, encoded, `id="injected"`, "was recreated"} {
		if strings.Contains(c.HTML(), forbidden) {
			t.Errorf("the page contains %s", forbidden)
		}
	}
	c.Capture("points-preview")
	undeleteList := c.checkUndeleteFromPoint(fmt.Sprintf("vault:%s@%d", id, revision))

	// Only the reader starts another comparison.
	s.put(shopObject("ConfigMap", "prices", "new"))
	c.Open(strings.TrimSuffix(c.URL(), "#point"))
	c.wantLoss(created, changed, deleted)
	c.Click("#again")
	c.WaitForText("shop/prices")

	c.Click("#plan-restore button")
	question := strings.Fields(c.Text("#approve label"))
	c.Type("#approve [name=confirm]", strings.TrimSuffix(question[len(question)-1], ":"))
	c.Click("#approve button")
	c.WaitFor("#verdict")
	c.WaitFor("#verdict.warning #lost")
	c.wantIn("#verdict", "Recovered and verified")
	c.Open(undeleteList)
	if list := c.Text("#results"); strings.Contains(list, "Gone") {
		t.Errorf("after the restore, the deleted objects are: %s", list)
	}
	s.connect()
	s.wantValue(shopObject("ConfigMap", "settings", "old"))
	s.wantValue("/registry/secrets/shop/login", "")
	c.visit("points")
	c.Click("#deletions tr:last-child a")
	c.wantLoss("", "", "")

	s.waitIdle()
	s.put(shopObject("ConfigMap", "shipped", ""))
	s.checkEncryptedDeletion()
	s.eventually(func() error {
		if p := s.points(); !p.Covers(p.ListedAt) {
			time.Sleep(time.Second)
			return fmt.Errorf("the log of an idle cluster covers only %v", p.Covered)
		}
		return nil
	})
	s.kill(0)
	s.put(shopObject("ConfigMap", "unshipped", ""))
	if p := s.points(); p.Covers(p.ListedAt) {
		t.Error("a write that was not shipped is covered")
	}
	s.checkPointsInOutage(at)
}

// checkUndeleteFromPoint follows the main button of a deletion's preview, and goes back to that preview.
// It returns the URL of the list of deleted objects.
func (c *webConsole) checkUndeleteFromPoint(source string) (list string) {
	preview := c.URL()
	c.WaitFor("#plan-restore button:not(.primary)")
	c.Click("#undelete-from-point.primary")
	c.wantIn("#results", "till with 3 objects")
	c.WaitFor("#chosen-point:checked")
	list = c.URL()
	c.Click("#results .deleted-name")
	c.WaitForText("--all-in till --source " + source)
	c.Open(preview)
	return list
}

// quietWorkflow returns a workflow for the fixture's cluster that keeps its cases in a directory.
func (s *fixture) quietWorkflow(cases string) *workflow.Workflow {
	return (&session.Session{UI: &console.UI{Out: io.Discard, Err: io.Discard}, Version: "dev", ConfigPath: s.path("salvor.yaml"), Cases: s.path(cases)}).Workflow()
}

func (s *shippingFixture) points() backups.Points {
	p, err := backups.ListPoints(s.t.Context(), s.quietWorkflow("cases"))
	check(s.t, err)
	return p
}

// checkEncryptedDeletion expects a preview with a warning, although the log hides when the deletion began.
func (s *shippingFixture) checkEncryptedDeletion() {
	t := s.t
	revision := s.put("/registry/pods/shop/web", "k8s:enc:kms:v2:provider:ciphertext")
	_, err := s.client.Delete(t.Context(), "/registry/pods/shop/web")
	check(t, err)
	s.waitCurrent()
	loss, err := backups.PreviewLoss(t.Context(), s.quietWorkflow("cases"), s.points(), backups.Point{At: time.Now(), Deleted: "pods/shop/web"})
	if err != nil || loss.Point.Revision < revision || loss.Deleted.Count != 1 || !strings.Contains(fmt.Sprint(loss.Remarks), "just before its removal") {
		t.Errorf("got %+v, %v; want the pod back, with a warning", loss, err)
	}
}

// checkPointsInOutage expects a cluster that was restored to a time, which has left a gap in its log.
func (s *shippingFixture) checkPointsInOutage(restoredTo time.Time) {
	t := s.t
	check(t, errors.Join(s.cluster.Kill("m2"), s.cluster.Kill("m3")))
	loss, err := backups.PreviewLoss(t.Context(), s.quietWorkflow("cases"), s.points(), backups.Point{At: restoredTo})
	if err != nil || loss.NotLive == nil || loss.Created.Count != 2 {
		t.Errorf("without quorum: got %+v, %v; want two created objects, and a warning that the data is not live", loss, err)
	}
	s.lose()
	check(t, os.Rename(s.path("disk2"), s.path("unmounted")))
	w, points := s.quietWorkflow("cases"), s.points()
	if len(points.Covered) != 2 {
		t.Fatalf("the log covers %v, want two periods", points.Covered)
	}
	s.configure(func(c *cluster.Config) { c.Vault.Identity = "" })
	c := s.console(faults{}, "--identity", s.path("key.txt"))
	c.visit("points?at=" + points.Covered[1].From.Add(-time.Millisecond).UTC().Format(time.RFC3339Nano))
	c.wantIn("#gap", "in a gap")
	c.wantIn("#problems", "disk2")
	c.Capture("points-gap")
	c.Click("#earlier")
	c.wantIn("#loss-deleted", "shop/login")

	pick := "points?at=" + restoredTo.UTC().Format(time.RFC3339Nano)
	c.visit(pick)
	c.wantLoss("configmaps shop/shipped, configmaps shop/unshipped", "", "")
	c.wantIn("#sides", "survivor:")
	s.lose(allMembers...)
	c.visit(pick)
	c.wantLoss("configmaps shop/shipped", "", "")
	c.wantIn("#restore", "--identity "+s.path("key.txt"))
	c.wantIn("#not-live", "later writes are not listed")
	if strings.Contains(c.HTML(), "plan-restore") {
		t.Error("a read-only console offers the restore form")
	}
	c.Capture("points-outage")

	c = s.console(faults{})
	c.visit(pick)
	c.wantIn("#no-key", "salvor console --identity KEY.txt")
	c.wantIn("#backups", "disk1 disk2 (unavailable)")
	c.WaitFor(".points-covered rect")
	c.Capture("points-no-key")

	// A search that read the log a second time would notice that its files are now empty.
	s.configure(func(*cluster.Config) {})
	var search backups.DeletionSearch
	for range 2 {
		found, err := search.Update(t.Context(), w, points, backups.Period{})
		if err != nil || len(found.Events) != 2 || !found.Warning.IsZero() {
			t.Errorf("got %+v, %v; want two deletions and no warning", found, err)
		}
		check(t, filepath.WalkDir(s.path("disk1", "log"), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() {
				return err
			}
			check(t, os.Remove(path))
			return os.WriteFile(path, nil, 0o600)
		}))
	}
}

// shopObject returns the key and the stored form of an object in the namespace shop.
func shopObject(kind, name, data string) (key, value string) {
	return "/registry/" + strings.ToLower(kind) + "s/shop/" + name,
		fmt.Sprintf(`{"apiVersion":"v1","kind":%q,"metadata":{"namespace":"shop","name":%q},"data":{"value":%q}}`, kind, name, data)
}

// wantIn waits for an element, and checks that its text contains want.
func (c *webConsole) wantIn(selector, want string) {
	c.t.Helper()
	if got := strings.Join(strings.Fields(c.Text(selector)), " "); !strings.Contains(got, want) {
		c.t.Errorf("%s shows %q, want %q in it", selector, got, want)
	}
}

// wantLoss waits for a comparison, and checks that it lists exactly these objects.
func (c *webConsole) wantLoss(created, changed, deleted string) {
	c.t.Helper()
	c.WaitFor("#again, #gap")
	c.wantIn("#point", "Compared with")
	for group, want := range map[string]string{"created": created, "changed": changed, "deleted": deleted} {
		got := c.Eval(`[...document.querySelectorAll("#loss-` + group + ` li")].map(e => e.textContent).join(", ")`)
		if got != want {
			c.t.Errorf("%s since the point: got %q, want %q", group, got, want)
		}
	}
}

// TestIntegrationConsolePointInsideADeletion picks a time at which a namespace is terminating.
func TestIntegrationConsolePointInsideADeletion(t *testing.T) {
	const key, namespace = "/registry/namespaces/shop", `{"apiVersion":"v1","kind":"Namespace","metadata":{"name":"shop"%s}}`
	s := newShippingFixture(newVaultFixture(t))
	s.run(0)
	s.waitIdle()
	before := s.put(key, fmt.Sprintf(namespace, ""))
	inside := s.put(key, fmt.Sprintf(namespace, `,"deletionTimestamp":"2026-01-01T00:00:00Z"`))
	s.waitCurrent()
	at := time.Now()
	_, err := s.client.Delete(t.Context(), key)
	check(t, err)
	after := s.put("later", "work")
	s.waitCurrent()
	for revision, want := range map[int64]bool{before: false, inside: true, after: false} {
		r := s.must(exit.OK, "snapshot", "ls", fmt.Sprint("vault:newest@", revision))
		if strings.Contains(r.err, "vault:newest@delete/namespaces/shop") != want {
			t.Errorf("revision %d: want a warning: %t, got:\n%s", revision, want, r.err)
		}
	}
	c := s.console(faults{})
	c.visit("points")
	c.Type("#at", at.UTC().Format(time.DateTime+".000")+"\r")
	c.WaitFor("#point:target")
	c.Click(".points-terminating a")
	c.WaitForText("Just before namespaces/shop was deleted")
	c.WaitFor("#point:has(#sides):not(:has(.points-terminating))")
}
