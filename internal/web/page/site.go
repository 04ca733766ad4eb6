package page

import (
	"bytes"
	"cmp"
	"embed"
	"errors"
	"html/template"
	"io/fs"
	"net/http"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow"
)

//go:embed *.html assets
var files embed.FS

var errReadOnly = i18n.Errorf("this session is read-only")

// Site is a set of sections, served below one path.
type Site struct {
	// Base is that path, without a final slash.
	Base     string
	Version  string
	Sections []Section
	// Loader looks for the cases of each Cluster that has a Workflow.
	Loader *Loader
	// Home is the ID of the cluster to open first. It is empty if the first section is global.
	Home string
	// Cluster returns the cluster with the given ID, or an error that wraps fs.ErrNotExist.
	Cluster func(id string) (Cluster, error)
	// MayAct reports whether a request's session may make and approve plans.
	MayAct func(*http.Request) bool
	// Lang is the language until a reader chooses one. If it is empty, the browser's is used.
	Lang i18n.Language

	eras *eras
}

// Handler returns the handler of all pages and assets.
func (s Site) Handler() (http.Handler, error) {
	shared, err := template.New("").Funcs(new(Request).funcs()).ParseFS(files, "*.html")
	if err != nil {
		return nil, err
	}
	s.eras = newEras(s.Loader)
	mux := http.NewServeMux()
	for _, section := range s.Sections {
		templates, err := template.Must(shared.Clone()).ParseFS(section.Files, "*.html")
		if err != nil {
			return nil, err
		}
		prefix := s.Base + "/c/{cluster}"
		if section.Global {
			prefix = s.Base
		}
		for pattern, handler := range section.Routes {
			method, path, _ := strings.Cut(pattern, " ")
			mux.Handle(method+" "+prefix+path, route{s, section.Name, templates, handler})
		}
	}
	mux.Handle("GET "+s.Base+"/{$}", route{s, "", shared, func(r *Request) (Response, error) {
		return Response{Redirect: r.ClusterLink(s.Home, s.Sections[0].Name)}, nil
	}})
	mux.Handle("GET "+s.Base+"/", route{s, "", shared, func(*Request) (Response, error) {
		return errorPage(http.StatusNotFound, i18n.Errorf("this page does not exist")), nil
	}})
	return mux, s.addAssets(mux)
}

// route serves one pattern of a section.
type route struct {
	site      Site
	section   string
	templates *template.Template
	handler   Handler
}

func (rt route) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if rt.site.savePreferences(w, req) {
		return
	}
	r := &Request{Request: req, Lang: Language(req, rt.site.Lang), Now: time.Now(), MayAct: rt.site.MayAct(req), Base: rt.site.Base}
	response, err := rt.call(r)
	if err != nil {
		response = errorPage(statusOf(err), err)
	}
	w.Header().Set("Cache-Control", "no-store")
	switch {
	case response.Redirect != "":
		http.Redirect(w, req, response.Redirect, http.StatusSeeOther)
	case response.Serve != nil:
		response.Serve(w)
	default:
		body, err := rt.render(r, response)
		if err != nil {
			http.Error(w, err.Error(), http.StatusInternalServerError)
			return
		}
		w.Header().Set("Content-Type", "text/html; charset=utf-8")
		w.WriteHeader(cmp.Or(response.Status, http.StatusOK))
		_, _ = w.Write(body) // the browser may have gone
	}
}

func (rt route) call(r *Request) (_ Response, err error) {
	if id := r.PathValue("cluster"); id != "" {
		if r.Cluster, err = rt.site.Cluster(id); err != nil {
			return Response{}, err
		}
		r.Cluster.era = rt.site.eras.of(r.Cluster)
	}
	if !onlyReads(r.Request) && !r.MayAct {
		return Response{}, i18n.WithHint(errReadOnly, "run the command in a terminal, or start the console with `--allow-actions`")
	}
	return rt.handler(r)
}

func onlyReads(r *http.Request) bool {
	return r.Method == http.MethodGet || r.Method == http.MethodHead
}

// render executes a copy of the templates, because their functions depend on the request.
func (rt route) render(r *Request, response Response) ([]byte, error) {
	t, err := rt.templates.Clone()
	if err != nil {
		return nil, err
	}
	if _, err := t.Funcs(r.funcs()).New("content").Parse(`{{template "` + response.Template + `" .}}`); err != nil {
		return nil, err
	}
	var b bytes.Buffer
	err = t.ExecuteTemplate(&b, "layout.html", rt.layout(r, response))
	return b.Bytes(), err
}

func errorPage(status int, err error) Response {
	return Response{Title: i18n.Textf("Error"), Template: "error.html", Data: err, Status: status}
}

func statusOf(err error) int {
	switch {
	case errors.Is(err, errReadOnly):
		return http.StatusForbidden
	case errors.Is(err, fs.ErrNotExist):
		return http.StatusNotFound
	case errors.As(err, new(workflow.UsageError)):
		return http.StatusBadRequest
	}
	return http.StatusInternalServerError
}
