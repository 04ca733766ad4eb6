package browse

import (
	"context"
	"crypto/subtle"
	"encoding/json"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"sync"
	"time"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// Server imitates an API server whose objects never change.
type Server struct {
	source  *objects.Source
	catalog *catalog
	token   string
	// now is the time of the source's data, from which ages are computed.
	now time.Time
	// unread lists the resources that the source does not have in full, as objects.Info does.
	unread []string
	// scans caches the scanResult of each key prefix.
	scans sync.Map
}

// NewServer returns a server for a source. Clients must present the bearer token.
func NewServer(ctx context.Context, s *objects.Source, token string) (*Server, error) {
	all, err := newCatalog(ctx, s)
	if err != nil {
		return nil, i18n.Errorf("list the resources in %s: %w", s.Info().Source, err)
	}
	now := s.Info().At
	if now.IsZero() {
		now = time.Now()
	}
	return &Server{source: s, catalog: all, token: token, now: now, unread: s.Info().Unread}, nil
}

// ServeHTTP implements http.Handler.
func (s *Server) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	given, _ := strings.CutPrefix(r.Header.Get("Authorization"), "Bearer ")
	if subtle.ConstantTimeCompare([]byte(given), []byte(s.token)) != 1 {
		fail(w, apierrors.NewUnauthorized("missing or invalid token: use the kubeconfig written by salvor backup browse"))
		return
	}
	parts := strings.Split(strings.Trim(r.URL.Path, "/"), "/")
	switch {
	case parts[0] == "api" && len(parts) > 2:
		s.serveResource(w, r, schema.GroupVersion{Version: parts[1]}, parts[2:])
	case parts[0] == "apis" && len(parts) > 3:
		s.serveResource(w, r, schema.GroupVersion{Group: parts[1], Version: parts[2]}, parts[3:])
	case r.Method != http.MethodGet && r.Method != http.MethodHead:
		s.refuse(w)
	case parts[0] == "api" || parts[0] == "apis":
		s.discover(w, r, parts)
	case r.URL.Path == "/openapi/v3" || strings.HasPrefix(r.URL.Path, "/openapi/v3/"):
		s.serveOpenAPI(w, strings.TrimPrefix(strings.TrimPrefix(r.URL.Path, "/openapi/v3"), "/"))
	case parts[0] == "version":
		s.serveVersion(w)
	case parts[0] == "healthz" || parts[0] == "livez" || parts[0] == "readyz":
		_, _ = w.Write([]byte("ok"))
	default:
		fail(w, notFound(schema.GroupResource{}, "", "not found: "+r.URL.Path))
	}
}

// request identifies the resource, and optionally the object, that a client asked for.
type request struct {
	served
	namespace, name, sub string
}

func (s *Server) serveResource(w http.ResponseWriter, r *http.Request, of schema.GroupVersion, parts []string) {
	var q request
	namespaceSubresource := len(parts) == 3 && (parts[2] == "status" || parts[2] == "finalize")
	if len(parts) > 2 && parts[0] == "namespaces" && !namespaceSubresource {
		q.namespace, parts = parts[1], parts[2:]
	}
	if r.Method == http.MethodPost && len(parts) == 1 && isReview(parts[0]) {
		s.serveReview(w, r, parts[0])
		return
	}
	if r.Method != http.MethodGet && r.Method != http.MethodHead {
		s.refuse(w)
		return
	}
	var ok bool
	if q.served, ok = s.catalog.resources[of.WithResource(parts[0])]; !ok || len(parts) > 3 {
		fail(w, notFound(schema.GroupResource{Group: of.Group, Resource: parts[0]}, "", "the server could not find the requested resource"))
		return
	}
	if len(parts) > 1 {
		q.name = parts[1]
	}
	if len(parts) > 2 {
		q.sub = parts[2]
	}
	switch watching := slices.Contains([]string{"true", "1"}, r.URL.Query().Get("watch")); {
	case q.sub != "" && q.sub != "status":
		fail(w, methodNotAllowed(fmt.Sprintf("%s contains only the data stored in etcd, so the %s subresource of %s is not available", s.source.Info().What, q.sub, q.Name)))
	case watching:
		s.watch(w, r, q)
	case q.name != "":
		s.get(w, r, q)
	default:
		s.list(w, r, q)
	}
}

func (s *Server) refuse(w http.ResponseWriter) {
	m := s.source.Info()
	fail(w, methodNotAllowed(fmt.Sprintf("%s is read-only; to restore one of its objects to a live cluster, run: salvor undelete KIND/NAME --source %s", m.What, m.Source)))
}

func methodNotAllowed(why string) *apierrors.StatusError {
	return &apierrors.StatusError{ErrStatus: metav1.Status{Status: metav1.StatusFailure, Code: http.StatusMethodNotAllowed, Reason: metav1.StatusReasonMethodNotAllowed, Message: why}}
}

func notFound(of schema.GroupResource, name, why string) *apierrors.StatusError {
	err := apierrors.NewNotFound(of, name)
	if why != "" {
		err.ErrStatus.Message = why
	}
	return err
}

// fail responds with a Status object.
func fail(w http.ResponseWriter, err *apierrors.StatusError) {
	status := err.ErrStatus
	status.TypeMeta = metav1.TypeMeta{Kind: "Status", APIVersion: "v1"}
	respond(w, int(status.Code), status)
}

func respond(w http.ResponseWriter, code int, document any) {
	b, err := json.Marshal(document)
	if err != nil {
		code, b = http.StatusInternalServerError, []byte(err.Error())
	}
	if w.Header().Get("Content-Type") == "" {
		w.Header().Set("Content-Type", "application/json")
	}
	w.WriteHeader(code)
	_, _ = w.Write(append(b, '\n'))
}
