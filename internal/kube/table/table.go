// Package table shows objects as a Kubernetes API server shows them to "kubectl
// get": the same columns with the same cells, for every built-in kind and for
// custom resources. The reference is Kubernetes 1.36
// (pkg/printers/internalversion, and the table convertors of apiextensions-apiserver
// and kube-aggregator).
//
// An API server always fills in all columns; it is kubectl that leaves out those
// with a priority when it is not asked for "-o wide".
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

// Options are what a table depends on besides its objects.
type Options struct {
	// Now is the moment from which ages count.
	Now time.Time
	// Include is what of an object its row carries, as in the query parameter
	// includeObject: its metadata when it is empty.
	Include metav1.IncludeObjectPolicy
}

// Kind is how the objects of one kind are shown.
type Kind struct {
	columns []column
	row     func(runtime.Object, moment) (metav1.TableRow, error)
	// order sorts the rows; nil leaves them as the objects come.
	order func(a, b metav1.TableRow) int
	// hidden is how the names of annotations begin that API servers use between versions
	// of the kind, and leave out of rows; empty for most.
	hidden string
}

// For gives the way in which a built-in kind is shown. A kind that has no columns of
// its own, or that is unknown, gets name and creation time, as API servers do it.
func For(k schema.GroupKind) Kind {
	if found, ok := group(k.Group)[k.Kind]; ok {
		return found
	}
	return plain()
}

// group gives the kinds of an API group that have columns of their own.
func group(name string) map[string]Kind {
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
		return map[string]Kind{"Event": newerEvents()}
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

// Of gives the table of objects of the kind; without any it holds the columns. The
// objects may be typed, in any version whose JSON has the fields of the newest one, or
// unstructured. One that cannot be read as the kind, or of which only a
// metav1.PartialObjectMetadata is there, is shown with its name and age and
// "<unknown>" in all other columns. The list's own metadata is left to the caller.
func (k Kind) Of(objects []runtime.Object, o Options) *metav1.Table {
	t := &metav1.Table{
		TypeMeta:          metav1.TypeMeta{Kind: "Table", APIVersion: metav1.SchemeGroupVersion.String()},
		ColumnDefinitions: k.columns,
		Rows:              make([]metav1.TableRow, 0, len(objects)),
	}
	for _, obj := range objects {
		row, err := k.row(obj, moment{o.Now})
		if _, partial := obj.(*metav1.PartialObjectMetadata); partial || err != nil {
			row = k.bare(obj, moment{o.Now})
		}
		row.Object.Object = k.carried(obj, o.Include)
		t.Rows = append(t.Rows, row)
	}
	if k.order != nil {
		slices.SortStableFunc(t.Rows, k.order)
	}
	return t
}

// bare is the row of an object of which nothing but the metadata can be read.
func (k Kind) bare(obj runtime.Object, now moment) metav1.TableRow {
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
			cells[i] = created(m)
		default:
			cells[i] = "<unknown>"
		}
	}
	return metav1.TableRow{Cells: cells}
}

// carried is what a row holds of its object (k8s.io/apiserver
// pkg/endpoints/handlers/response.go).
func (k Kind) carried(obj runtime.Object, include metav1.IncludeObjectPolicy) runtime.Object {
	if include == metav1.IncludeObject {
		return obj
	}
	m, err := meta.Accessor(obj)
	if include == metav1.IncludeNone || err != nil {
		return nil
	}
	partial := meta.AsPartialObjectMetadata(m)
	partial.SetGroupVersionKind(metav1.SchemeGroupVersion.WithKind("PartialObjectMetadata"))
	if k.hidden != "" {
		partial.Annotations = maps.Clone(partial.Annotations)
		maps.DeleteFunc(partial.Annotations, func(name, _ string) bool { return strings.HasPrefix(name, k.hidden) })
	}
	return partial
}

// kind makes a Kind of objects that are read as a T: cells gives what stands in the
// columns.
func kind[T any](cells func(*T, moment) []any, columns ...column) Kind {
	return kindOf(read[T], cells, columns...)
}

// kindOf is kind for objects that take more than one step to be read.
func kindOf[T any](read func(runtime.Object) (*T, error), cells func(*T, moment) []any, columns ...column) Kind {
	return Kind{columns: columns, row: func(obj runtime.Object, now moment) (metav1.TableRow, error) {
		o, err := read(obj)
		if err != nil {
			return metav1.TableRow{}, err
		}
		return metav1.TableRow{Cells: cells(o, now)}, nil
	}}
}

// read gives an object as a T. One of another type goes through JSON, in which the
// versions of a kind differ little.
func read[T any](obj runtime.Object) (*T, error) {
	if o, ok := any(obj).(*T); ok {
		return o, nil
	}
	b, err := json.Marshal(obj)
	if err != nil {
		return nil, i18n.Errorf("write %T as JSON: %w", obj, err)
	}
	o := new(T)
	if err := json.Unmarshal(b, o); err != nil {
		return nil, i18n.Errorf("read %T as %T: %w", obj, o, err)
	}
	return o, nil
}

// plain is how kinds are shown that have no columns of their own (k8s.io/apiserver
// pkg/registry/rest/table.go).
func plain() Kind {
	row := func(obj runtime.Object, _ moment) (metav1.TableRow, error) {
		m, err := meta.Accessor(obj)
		if err != nil {
			return metav1.TableRow{}, err
		}
		return metav1.TableRow{Cells: []any{m.GetName(), created(m)}}, nil
	}
	return Kind{columns: []column{name(), {Name: "Created At", Type: "date", Description: age().Description}}, row: row}
}

func created(m metav1.Object) string {
	return m.GetCreationTimestamp().UTC().Format(time.RFC3339)
}
