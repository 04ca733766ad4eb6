package pages

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/casefile"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
	"github.com/salvor-project/salvor/internal/engine/plan"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/web/jobs"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
)

const releasedCase = "20261218-054439-released-a032"

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// unpackReleased returns a case that the first release wrote.
func unpackReleased(t *testing.T) (dir casefile.Directory, p plan.Plan) {
	root := t.TempDir()
	// With --occurrence, tar stops before the large data dirs.
	args := []string{"xzf", "../../../test/e2e/released/75c34fa.tar.gz", "--occurrence", "-C", root}
	for _, name := range []string{casefile.FactsFile, casefile.DiagnosisFile, casefile.PlanFile, casefile.JournalFile, casefile.VerdictFile} {
		args = append(args, "./cases/"+releasedCase+"/"+name)
	}
	check(t, exec.Command("tar", args...).Run())
	dir.Dir = filepath.Join(root, "cases", releasedCase)
	check(t, dir.Read(casefile.PlanFile, &p))
	return dir, p
}

// wantCasePage requests a page of a cluster whose hosts cannot be reached, and returns it.
func wantCasePage(t *testing.T, dir casefile.Directory, cfg cluster.Config, path string, status int, texts ...string) string {
	t.Helper()
	w := &workflow.Workflow{Cases: filepath.Dir(dir.Dir), Config: func() (cluster.Config, error) { return cfg, nil },
		Transport: func(cluster.Host) (transport.Transport, error) { return nil, io.ErrClosedPipe }}
	loader := page.NewLoader(t.Context())
	defer loader.Close()
	handler, err := page.Site{Loader: loader, Sections: []page.Section{Cases(loader, new(jobs.List))}, MayAct: func(*http.Request) bool { return true },
		Cluster: func(id string) (page.Cluster, error) {
			return page.Cluster{ID: id, Workflow: func() *workflow.Workflow { return w }}, nil
		}}.Handler()
	check(t, err)
	var got *httptest.ResponseRecorder
	for got == nil || strings.Contains(got.Body.String(), "Loading…") {
		got = httptest.NewRecorder()
		handler.ServeHTTP(got, httptest.NewRequest(http.MethodGet, "/c/x/"+path, nil))
	}
	for _, text := range texts {
		if got.Code != status || !strings.Contains(got.Body.String(), text) {
			t.Fatalf("%s: want status %d and %q, got %d:\n%s", path, status, text, got.Code, got.Body)
		}
	}
	return got.Body.String()
}

func writeJournal(t *testing.T, dir casefile.Directory, entries []casefile.Entry) {
	t.Helper()
	check(t, dir.WriteBytes(casefile.JournalFile, nil))
	journal, _, err := casefile.OpenJournal(dir.Path(casefile.JournalFile))
	check(t, err)
	for _, e := range entries {
		e.At = time.Now()
		_, _, appendErr := journal.Append(e)
		err = errors.Join(err, appendErr)
	}
	check(t, errors.Join(err, journal.Close()))
}

func TestReleasedCaseOpens(t *testing.T) {
	dir, p := unpackReleased(t)
	wantCasePage(t, dir, p.Config, "cases", http.StatusOK, releasedCase, "could not be queried")
	wantCasePage(t, dir, p.Config, "cases/"+releasedCase, http.StatusOK, p.ID, `id="lanes"`, `id="checks"`)
	wantCasePage(t, dir, p.Config, "cases/"+releasedCase+"/report", http.StatusOK, p.ID)
	wantCasePage(t, dir, p.Config, "cases/..%2Fcases%2F"+releasedCase+"/report", http.StatusNotFound, "does not exist")
}

func TestCasesOfAnotherClusterWithTheSameNameAreHidden(t *testing.T) {
	dir, p := unpackReleased(t)
	other := cluster.Config{Cluster: p.Config.Cluster, Hosts: []cluster.Host{{Name: p.Config.Hosts[0].Name, Address: "127.0.0.9"}}}
	wantCasePage(t, dir, other, "cases", http.StatusOK, "No cases yet")
	wantCasePage(t, dir, other, "cases/"+releasedCase+"/report", http.StatusNotFound, "does not exist")
}

func TestFailedStepShowsItsErrorButNoResults(t *testing.T) {
	dir, p := unpackReleased(t)
	writeJournal(t, dir, []casefile.Entry{
		{Event: casefile.EventBegan},
		{Event: casefile.EventDone, Step: p.Steps[0].ID, Result: []byte(`{"data":"hunter2"}`)},
		{Event: casefile.EventFailed, Step: p.Steps[1].ID, Error: "<b>disk full</b> password=hunter2"},
		{Event: casefile.EventEnded, Error: "stopped"},
	})
	html := wantCasePage(t, dir, p.Config, "cases/"+releasedCase, http.StatusOK, "banner problem", "&lt;b&gt;disk full", "salvor case resume", "salvor case rollback")
	html += wantCasePage(t, dir, p.Config, "cases/"+releasedCase+"/report", http.StatusOK, "disk full")
	if strings.Contains(html, "hunter2") || strings.Contains(html, `id="checks"`) {
		t.Errorf("the page shows a secret, or the verdict of an earlier run:\n%s", html)
	}
}

func TestCasesWithoutAPlan(t *testing.T) {
	dir, p := unpackReleased(t)
	check(t, dir.WriteBytes(casefile.PlanFile, []byte("{")))
	wantCasePage(t, dir, p.Config, "cases", http.StatusOK, "unreadable")
	wantCasePage(t, dir, p.Config, "cases/"+releasedCase, http.StatusInternalServerError, casefile.PlanFile)
	for _, name := range []string{casefile.PlanFile, casefile.JournalFile, casefile.VerdictFile} {
		check(t, os.Remove(dir.Path(name)))
	}
	wantCasePage(t, dir, p.Config, "cases/"+releasedCase, http.StatusOK, "There is no plan yet")
}

func TestRollbackReplacesTheVerdict(t *testing.T) {
	dir, p := unpackReleased(t)
	writeJournal(t, dir, []casefile.Entry{{Event: casefile.EventBegan}, {Event: casefile.EventEnded}})
	wantCasePage(t, dir, p.Config, "cases/"+releasedCase, http.StatusOK, `id="checks"`, `id="next"`)
	rollback := casefile.Directory{Dir: dir.Dir + "-rollback-1"}
	check(t, os.CopyFS(rollback.Dir, os.DirFS(dir.Dir)))
	for headline, journal := range map[string][]casefile.Entry{
		"has begun, but has not finished": {{Event: casefile.EventBegan}},
		"This case was rolled back":       {{Event: casefile.EventBegan}, {Event: casefile.EventEnded}},
	} {
		writeJournal(t, rollback, journal)
		html := wantCasePage(t, dir, p.Config, "cases/"+releasedCase, http.StatusOK, headline, rollback.Name())
		if strings.Contains(html, `id="checks"`) || strings.Contains(html, `id="next"`) {
			t.Errorf("the page still shows the verdict or its advice:\n%s", html)
		}
	}
}

func TestSavedPlanIsOfferedOnlyForItsHosts(t *testing.T) {
	dir, p := unpackReleased(t)
	p.Config.Identity.KubeSystemUID = "shared-with-a-clone"
	p.Loss.UnknownPods = []selection.UnknownPod{{RunningPod: cluster.RunningPod{Namespace: "shop", Name: "web-1"}}}
	check(t, dir.Write(casefile.PlanFile, p))
	writeJournal(t, dir, nil)
	wantCasePage(t, dir, p.Config, "cases/"+releasedCase, http.StatusOK, `id="apply"`, "<code>shop/web-1</code>")
	for i := range p.Config.Hosts {
		p.Config.Hosts[i].Jump = []string{"127.0.0.9"}
	}
	if html := wantCasePage(t, dir, p.Config, "cases/"+releasedCase, http.StatusOK, p.ID); strings.Contains(html, `id="apply"`) {
		t.Error("a clone's page offers to run a plan on the original's hosts")
	}
}

func TestApprovalIsTranslated(t *testing.T) {
	for note, want := range map[string]string{
		"accepted in the web console: loss 0":         "已在 Web 控制台批准：损失 0",
		"accepted by flag: loss 7, the end of 2 pods": "终止的 Pod：2",
		"another note": "another note",
	} {
		if got := (casePage{}).Approval(note).In(i18n.Chinese); !strings.Contains(got, want) {
			t.Errorf("%q: got %q, want %q in it", note, got, want)
		}
	}
}

func TestUndeleteTitle(t *testing.T) {
	items := []worklist.Item{{Ref: worklist.Ref{Kind: "Namespace", Name: "shop"}}, {Ref: worklist.Ref{Kind: "Secret", Namespace: "shop", Name: "db"}}}
	for want, a := range map[string]action.Action{
		"Undelete Namespace shop and 1 more": action.MakeObjects{Work: worklist.Work{Objects: items}},
		"Undelete 5000 objects":              action.MakeListedObjects{ListedWork: worklist.ListedWork{List: worklist.List{Count: 5000}}},
	} {
		var s caseSummary
		s.Plan = &plan.Plan{Task: plan.TaskUndelete, Steps: []plan.Step{{Action: a}}}
		if got := s.Title().String(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
