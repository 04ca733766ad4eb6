// Package table formats objects as a Kubernetes API server does for "kubectl get",
// with the same columns and cells, for every built-in kind and for
// custom resources. The reference is Kubernetes 1.36
// (pkg/printers/internalversion, and the table convertors of apiextensions-apiserver
// and kube-aggregator).
//
// An API server always fills in all columns. kubectl hides those with a priority unless it is run
// with "-o wide".
//
//	t := table.For(schema.GroupKind{Kind: "Pod"}).Of(pods, table.Options{Now: time.Now()})
//	t.ResourceVersion, t.Continue = revision, next
package table

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Options configures how a table is built.
type Options struct {
	// Now is the time against which ages are computed.
	Now time.Time
	// Include selects what each row embeds of its object, like the includeObject query parameter. The
	// default is the metadata.
	Include metav1.IncludeObjectPolicy
}

// Kind is the table format for one kind of object.
type Kind struct {
	columns []column
	row     func(runtime.Object, clock) (metav1.TableRow, error)
	// order sorts the rows. If it is nil, they keep the order of the objects.
	order func(a, b metav1.TableRow) int
	// hiddenPrefix is the prefix of the annotations that API servers use to convert between versions
	// of the kind, and omit from rows. It is empty for most kinds.
	hiddenPrefix string
}

// For returns the table format for a built-in kind. As in an API server, a kind that is unknown or
// has no columns of its own shows only name and creation time.
func For(k schema.GroupKind) Kind {
	if found, ok := kindsInGroup(k.Group)[k.Kind]; ok {
		return found
	}
	return defaultKind()
}

// kindsInGroup returns the kinds in an API group that have their own columns.
func kindsInGroup(name string) map[string]Kind {
	switch name {
	case "":
		return core()
	case "admissionregistration.k8s.io":
		return admissionregistration()
	case "apiregistration.k8s.io":
		return apiregistration()
	case "apps":
		return apps()
	case "autoscaling":
		return autoscaling()
	case "batch":
		return batch()
	case "certificates.k8s.io":
		return certificates()
	case "coordination.k8s.io":
		return coordination()
	case "discovery.k8s.io":
		return discovery()
	case "events.k8s.io":
		return map[string]Kind{"Event": eventsV1()}
	case "flowcontrol.apiserver.k8s.io":
		return flowcontrol()
	case "internal.apiserver.k8s.io":
		return apiserverinternal()
	case "networking.k8s.io":
		return networking()
	case "node.k8s.io":
		return node()
	case "policy":
		return policy()
	case "rbac.authorization.k8s.io":
		return rbac()
	case "resource.k8s.io":
		return resource()
	case "scheduling.k8s.io":
		return scheduling()
	case "storage.k8s.io":
		return storage()
	case "storagemigration.k8s.io":
		return storagemigration()
	}
	return nil
}

// Of returns the table for objects. With no objects, it has only the column definitions. The
// objects may be unstructured, or typed in any version whose JSON has the same fields as the
// latest. An object that cannot be converted to the kind, or is only a
// metav1.PartialObjectMetadata, shows its name and age, and "<unknown>" in all other columns. The
// caller must set the list metadata.
func (k Kind) Of(objects []runtime.Object, o Options) *metav1.Table {
	t := &metav1.Table{
		TypeMeta:          metav1.TypeMeta{Kind: "Table", APIVersion: metav1.SchemeGroupVersion.String()},
		ColumnDefinitions: k.columns,
		Rows:              make([]metav1.TableRow, 0, len(objects)),
	}
	for _, obj := range objects {
		row, err := k.row(obj, clock{o.Now})
		if _, partial := obj.(*metav1.PartialObjectMetadata); partial || err != nil {
			row = k.metadataRow(obj, clock{o.Now})
		}
		row.Object.Object = k.rowObject(obj, o.Include)
		t.Rows = append(t.Rows, row)
	}
	if k.order != nil {
		slices.SortStableFunc(t.Rows, k.order)
	}
	return t
}

// metadataRow returns the row for an object of which only the metadata can be read.
func (k Kind) metadataRow(obj runtime.Object, now clock) metav1.TableRow {
	m, err := meta.Accessor(obj)
	if err != nil {
		m = &metav1.ObjectMeta{}
	}
	cells := make([]any, len(k.columns))
	for i, c := range k.columns {
		switch c.Name {
		case "Name":
			cells[i] = m.GetName()
		case "Age":
			cells[i] = now.since(m.GetCreationTimestamp().Time)
		case "Created At":
			cells[i] = formatCreated(m)
		default:
			cells[i] = "<unknown>"
		}
	}
	return metav1.TableRow{Cells: cells}
}

// rowObject returns the part of obj that its row embeds (k8s.io/apiserver
// pkg/endpoints/handlers/response.go).
func (k Kind) rowObject(obj runtime.Object, include metav1.IncludeObjectPolicy) runtime.Object {
	if include == metav1.IncludeObject {
		return obj
	}
	m, err := meta.Accessor(obj)
	if include == metav1.IncludeNone || err != nil {
		return nil
	}
	partial := meta.AsPartialObjectMetadata(m)
	partial.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind("PartialObjectMetadata"))
	if k.hiddenPrefix != "" {
		partial.Annotations = maps.Clone(partial.Annotations)
		maps.DeleteFunc(partial.Annotations, func(name, _ string) bool { return strings.HasPrefix(name, k.hiddenPrefix) })
	}
	return partial
}

// kind returns a Kind whose objects are converted to T, and whose cells come from the cells function.
func kind[T any](cells func(*T, clock) []any, columns ...column) Kind {
	return kindOf(convertTo[T], cells, columns...)
}

// kindOf is like kind, but with a custom conversion.
func kindOf[T any](read func(runtime.Object) (*T, error), cells func(*T, clock) []any, columns ...column) Kind {
	return Kind{columns: columns, row: func(obj runtime.Object, now clock) (metav1.TableRow, error) {
		o, err := read(obj)
		if err != nil {
			return metav1.TableRow{}, err
		}
		return metav1.TableRow{Cells: cells(o, now)}, nil
	}}
}

// convertTo converts obj to T. An object of another type is converted through JSON, in which the
// versions of a kind differ little.
func convertTo[T any](obj runtime.Object) (*T, error) {
	if o, ok := any(obj).(*T); ok {
		return o, nil
	}
	b, err := json.Marshal(obj)
	if err != nil {
		return nil, i18n.Errorf("encode %T as JSON: %w", obj, err)
	}
	o := new(T)
	if err := json.Unmarshal(b, o); err != nil {
		return nil, i18n.Errorf("convert %T to %T: %w", obj, o, err)
	}
	return o, nil
}

// defaultKind returns the format for kinds without their own columns (k8s.io/apiserver
// pkg/registry/rest/table.go).
func defaultKind() Kind {
	row := func(obj runtime.Object, _ clock) (metav1.TableRow, error) {
		m, err := meta.Accessor(obj)
		if err != nil {
			return metav1.TableRow{}, err
		}
		return metav1.TableRow{Cells: []any{m.GetName(), formatCreated(m)}}, nil
	}
	return Kind{columns: []column{name(), {Name: "Created At", Type: "date", Description: age().Description}}, row: row}
}

func formatCreated(m metav1.Object) string {
	return m.GetCreationTimestamp().UTC().Format(time.RFC3339)
}
