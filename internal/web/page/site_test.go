package page

import (
	"io/fs"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"testing/fstest"
)

func TestSite(t *testing.T) {
	echo := func(r *Request) (Response, error) {
		return Response{Template: "echo.html", Data: r.FormValue("q")}, nil
	}
	handler, err := Site{
		Base: "/base", Home: "prod",
		Cluster: func(id string) (Cluster, error) {
			if id != "prod" {
				return Cluster{}, fs.ErrNotExist
			}
			return Cluster{ID: id, Name: id, Flags: []string{"--config", "my prod.yaml"}}, nil
		},
		MayAct: func(r *http.Request) bool { return r.URL.Query().Has("act") },
		Sections: []Section{{Name: "echo", Routes: map[string]Handler{"GET /echo": echo, "POST /echo": echo}, Files: fstest.MapFS{
			"echo.html": {Data: []byte(`{{template "prose" .}} {{salvor "status"}}`)},
			"echo.css":  {Data: []byte(`.echo {}`)},
		}}},
	}.Handler()
	if err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		method, path string
		status       int
		want         string
	}{
		{"GET", "/", 303, "/base/c/prod/echo"},
		{"GET", "/c/prod/echo", 200, "salvor status --config &#39;my prod.yaml&#39;"},
		{"GET", "/c/prod/echo?q=`<b>`%1b", 200, `<code>&lt;b&gt;</code>\x1b`},
		{"GET", "/c/prod/echo?q=a&lang=zh", 303, `"/base/c/prod/echo?q=a"`},
		{"GET", "/c/other/echo", 404, "does not exist"},
		{"GET", "/nothing", 404, "does not exist"},
		{"GET", "/assets/console.css", 200, ".echo {}"},
		{"POST", "/c/prod/echo", 403, "--allow-actions"},
		{"POST", "/c/prod/echo?act", 200, `data-refresh="0"`},
	} {
		w := httptest.NewRecorder()
		handler.ServeHTTP(w, httptest.NewRequest(c.method, "/base"+c.path, nil))
		if w.Code != c.status || !strings.Contains(w.Body.String(), c.want) {
			t.Errorf("%s %s: got %d, want %d with %q:\n%s", c.method, c.path, w.Code, c.status, c.want, w.Body)
		}
	}
}
