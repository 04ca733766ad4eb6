package browse

import (
	"encoding/json"
	"fmt"
	"mime"
	"net/http"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/apis/meta/v1/unstructured"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/table"
)

// format is the representation that a client asked for.
type format struct {
	table, metadata bool
	include         metav1.IncludeObjectPolicy
	now             time.Time
}

// formatOf parses the Accept header. It returns false if no accepted format is supported.
func (s *Server) formatOf(r *http.Request) (format, bool) {
	f := format{include: metav1.IncludeObjectPolicy(r.URL.Query().Get("includeObject")), now: s.now}
	accepted := r.Header.Get("Accept")
	if accepted == "" {
		return f, true
	}
	for one := range strings.SplitSeq(accepted, ",") {
		kind, params, err := mime.ParseMediaType(one)
		if err != nil || kind != "application/json" && kind != "*/*" && kind != "application/*" {
			continue
		}
		switch params["as"] {
		case "":
			return f, true
		case "Table":
			f.table = true
			return f, true
		case "PartialObjectMetadata", "PartialObjectMetadataList":
			f.metadata = true
			return f, true
		}
	}
	return f, false
}

func (f format) encode(q request, obj runtime.Object) ([]byte, error) {
	switch {
	case f.table:
		return json.Marshal(q.Table.Of([]runtime.Object{obj}, table.Options{Now: f.now, Include: f.include}))
	case f.metadata:
		m, err := meta.Accessor(obj)
		if err != nil {
			return nil, err
		}
		partial := meta.AsPartialObjectMetadata(m)
		partial.TypeMeta = metav1.TypeMeta{Kind: "PartialObjectMetadata", APIVersion: "meta.k8s.io/v1"}
		return json.Marshal(partial)
	}
	return api.JSON(obj)
}

// encodeItem encodes one item of a list. As in an API server's response, built-in objects omit apiVersion
// and kind if those match the list's.
func (f format) encodeItem(q request, obj runtime.Object) ([]byte, error) {
	if !f.table && !f.metadata && !q.Custom && obj.GetObjectKind().GroupVersionKind() == q.kind() {
		if u, ok := obj.(*unstructured.Unstructured); ok {
			delete(u.Object, "apiVersion")
			delete(u.Object, "kind")
		} else {
			obj.GetObjectKind().SetGroupVersionKind(schema.GroupVersionKind{})
		}
	}
	if f.table {
		return f.encodeRow(q, obj)
	}
	return f.encode(q, obj)
}

func (f format) encodeRow(q request, obj runtime.Object) ([]byte, error) {
	t := q.Table.Of([]runtime.Object{obj}, table.Options{Now: f.now, Include: f.include})
	if len(t.Rows) != 1 {
		return nil, i18n.Errorf("the table for one %s has %d {row|rows}", q.Kind, len(t.Rows))
	}
	return json.Marshal(t.Rows[0])
}

// head returns the start of a list, up to its first item.
func (f format) head(q request) ([]byte, error) {
	switch {
	case f.table:
		columns, err := json.Marshal(q.Table.Of(nil, table.Options{}).ColumnDefinitions)
		return fmt.Appendf(nil, `{"kind":"Table","apiVersion":"meta.k8s.io/v1","columnDefinitions":%s,"rows":[`, columns), err
	case f.metadata:
		return []byte(`{"kind":"PartialObjectMetadataList","apiVersion":"meta.k8s.io/v1","items":[`), nil
	}
	version, kind := q.kind().ToAPIVersionAndKind()
	return fmt.Appendf(nil, `{"kind":%q,"apiVersion":%q,"items":[`, kind+"List", version), nil
}
