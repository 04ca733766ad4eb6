package pages

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"strings"
	"testing"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/host/transport"
	"github.com/salvor-project/salvor/internal/web/page"
	"github.com/salvor-project/salvor/internal/workflow"
	"github.com/salvor-project/salvor/internal/workflow/backups"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
	"github.com/salvor-project/salvor/test/wait"
)

func workflowOf(cfg cluster.Config) *workflow.Workflow {
	host := transport.Command{Version: "test", Sources: rpc.Sources(), Methods: func(string) transport.Methods { return rpc.Methods("test") }}
	return &workflow.Workflow{Version: "test", Config: func() (cluster.Config, error) { return cfg, nil },
		Transport: func(h cluster.Host) (transport.Transport, error) {
			return transport.Local{Run: host.Run, Name: h.Name}, nil
		}}
}

// wantPointsPage is wantPageAt for the recovery points.
func wantPointsPage(t *testing.T, cfg cluster.Config, query string, want ...string) (html string) {
	t.Helper()
	return wantPageAt(t, cfg, "/c/demo/points?picked=1&"+query, want...)
}

// wantPageAt requests a page of a new console until it has loaded, and checks that it has each text.
func wantPageAt(t *testing.T, cfg cluster.Config, link string, want ...string) (html string) {
	t.Helper()
	loader := page.NewLoader(t.Context())
	defer loader.Close()
	handler, err := page.Site{Loader: loader, Sections: []page.Section{Points(loader), Deleted(loader)}, MayAct: func(*http.Request) bool { return true },
		Cluster: func(id string) (page.Cluster, error) {
			return page.Cluster{ID: id, Workflow: func() *workflow.Workflow { return workflowOf(cfg) }}, nil
		}}.Handler()
	if err != nil {
		t.Fatal(err)
	}
	for last := range wait.Attempts() {
		response := httptest.NewRecorder()
		handler.ServeHTTP(response, httptest.NewRequest(http.MethodGet, link, nil))
		if html = response.Body.String(); last || !strings.Contains(html, "Loading…") {
			break
		}
	}
	for _, text := range want {
		if !strings.Contains(html, text) {
			t.Errorf("%s lacks %q:\n%s", link, text, html)
		}
	}
	return html
}

func TestPageWithoutShippedLog(t *testing.T) {
	w := objectstest.New(t)
	wantPointsPage(t, w.Config, "", "has no vault")
	w.Backup()
	points, err := backups.ListPoints(t.Context(), workflowOf(w.Config))
	if err != nil {
		t.Fatal(err)
	}
	id := points.Newest().Backup
	for i := range 1000 {
		w.Put(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: "shop", Name: fmt.Sprint("bulk-", i)}})
	}
	owned := metav1.ObjectMeta{Namespace: "shop", Name: "db", OwnerReferences: []metav1.OwnerReference{{Kind: "Database", Name: "db", UID: "1", Controller: new(true)}}}
	w.Put(&corev1.Secret{ObjectMeta: owned})
	w.Put(&corev1.Pod{ObjectMeta: owned})
	html := wantPointsPage(t, w.Config, "backup="+id, "<strong>1001</strong>", "and 801 more", "not listed above: 1<", "salvor restore vault:"+id, "vault.log.every")
	if n := strings.Count(html, "shop/bulk-"); n != 200 {
		t.Errorf("the page names %d objects, want 200", n)
	}
	wantPointsPage(t, w.Config, "backup=other", "there is no backup")
	wantPointsPage(t, w.Config, "at=1h&deleted=x", "invalid deletion")
	wantPointsPage(t, w.Config, "at=2200-01-01T00:00:00Z", "later than the newest data", `id="earlier" href="/c/demo/points?backup=`+id)

	renamed := w.Config
	renamed.Cluster = "other"
	wantPointsPage(t, renamed, "", "No backup of this cluster")

	managed := w.Config
	managed.Managed = &cluster.Managed{Server: "https://127.0.0.1:1", Kubeconfig: t.TempDir() + "/missing"}
	html = wantPointsPage(t, managed, "backup="+id, "only objects can be restored", "could not be read", `primary" href="/c/demo/deleted?backup=`+id)
	if strings.Contains(html, "<span>Deletions</span>") {
		t.Error("the axis of a managed cluster has a lane for deletions")
	}
	if strings.Contains(html, "salvor restore") {
		t.Error("the page offers to restore the etcd of a managed cluster")
	}

	if err := os.RemoveAll(w.Config.Vault.Targets[0].Dir); err != nil {
		t.Fatal(err)
	}
	wantPointsPage(t, w.Config, "", "no target responded")
}

func TestUndeleteFromPoint(t *testing.T) {
	w := objectstest.New(t)
	put := func(namespace, name string) {
		w.Put(&corev1.ConfigMap{ObjectMeta: metav1.ObjectMeta{Namespace: namespace, Name: name}})
	}
	w.Put(&corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "till"}})
	put("till", "prices")
	put("till", "rates")
	put("shop", "replaced")
	put("shop", "edited")
	w.Backup()
	for _, key := range []string{"configmaps/shop/replaced", "configmaps/till/prices", "configmaps/till/rates", "namespaces/till"} {
		if _, err := w.Client.Delete(t.Context(), "/registry/"+key); err != nil {
			t.Fatal(err)
		}
	}
	put("shop", "replaced")
	put("shop", "edited")
	points, err := backups.ListPoints(t.Context(), workflowOf(w.Config))
	if err != nil {
		t.Fatal(err)
	}
	query := "backup=" + points.Newest().Backup
	link := "/c/demo/deleted?" + query

	t.Run("each count says what it includes", func(t *testing.T) {
		wantPointsPage(t, w.Config, query, "<strong>3</strong>", "They include namespaces", `href="`+link+`"`)
		wantPageAt(t, w.Config, link, "3 objects are in", "The count includes namespaces", "with 2 objects", "excludes the namespace itself")
	})
	t.Run("a recreated object is listed", func(t *testing.T) {
		wantPageAt(t, w.Config, link, "recreated since, possibly with different content (1)", ">replaced</a>", "Exists again")
	})
}

func TestPrintedStartOfTheLogIsCovered(t *testing.T) {
	second := time.Date(2027, 1, 5, 3, 0, 0, 0, time.UTC)
	for from, want := range map[time.Time]time.Time{second: second, second.Add(time.Millisecond): second.Add(time.Second)} {
		var v pointsView
		v.Covered = []backups.Period{{From: from, To: second.Add(time.Hour)}}
		if got := v.CoveredFrom(); !got.Equal(want) {
			t.Errorf("%s: got %s, want %s", from, got, want)
		}
	}
}
