package table

import (
	"bytes"
	"encoding/json"
	"reflect"

	"k8s.io/apimachinery/pkg/api/meta"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/client-go/util/jsonpath"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// printerColumn is one of a CRD's additionalPrinterColumns. v1beta1 spells the last field JSONPath,
// which the case-insensitive JSON decoder also accepts.
type printerColumn struct {
	Name, Type, Format, Description string
	Priority                        int32
	JSONPath                        string
}

type customColumn struct {
	column
	path *jsonpath.JSONPath
}

// Custom returns the table format for one version of a CRD. definition is the CRD in JSON, either
// as stored or as served. The objects for the resulting Kind should be unstructured.Unstructured.
func Custom(definition []byte, version string) (Kind, error) {
	var d struct {
		Metadata struct{ Name string }
		Spec     struct {
			AdditionalPrinterColumns []printerColumn // applies to all versions in v1beta1, in which CRDs are stored
			Versions                 []struct {
				Name                     string
				AdditionalPrinterColumns []printerColumn
			}
		}
	}
	if err := json.Unmarshal(definition, &d); err != nil {
		return Kind{}, i18n.Errorf("read CRD: %w", err)
	}
	for _, v := range d.Spec.Versions {
		if v.Name != version {
			continue
		}
		if len(v.AdditionalPrinterColumns) > 0 {
			return customKind(v.AdditionalPrinterColumns), nil
		}
		return customKind(d.Spec.AdditionalPrinterColumns), nil
	}
	return Kind{}, i18n.Errorf("CRD %q has no version %q", d.Metadata.Name, version)
}

// customKind uses the columns up to the first one with an invalid JSONPath, as API servers do
// (k8s.io/apiextensions-apiserver pkg/registry/customresource/tableconvertor).
func customKind(printed []printerColumn) Kind {
	if len(printed) == 0 {
		a := age()
		printed = []printerColumn{{Name: a.Name, Type: "date", Description: a.Description, JSONPath: ".metadata.creationTimestamp"}}
	}
	all, headers := []customColumn{}, []column{name()}
	for _, p := range printed {
		path := jsonpath.New(p.Name).AllowMissingKeys(true)
		if path.Parse("{"+p.JSONPath+"}") != nil {
			break
		}
		if p.Description == "" {
			p.Description = "Custom resource definition column (in JSONPath format): " + p.JSONPath
		}
		c := column{Name: p.Name, Type: p.Type, Format: p.Format, Description: p.Description, Priority: p.Priority}
		all, headers = append(all, customColumn{c, path}), append(headers, c)
	}
	return Kind{columns: headers, row: func(obj runtime.Object, now clock) (metav1.TableRow, error) {
		content, err := contentOf(obj)
		if err != nil {
			return metav1.TableRow{}, err
		}
		m, err := meta.Accessor(obj)
		if err != nil {
			return metav1.TableRow{}, err
		}
		cells := []any{m.GetName()}
		for _, c := range all {
			cells = append(cells, c.cell(content, now))
		}
		return metav1.TableRow{Cells: cells}, nil
	}}
}

func contentOf(obj runtime.Object) (map[string]any, error) {
	if u, ok := obj.(runtime.Unstructured); ok {
		return u.UnstructuredContent(), nil
	}
	return runtime.DefaultUnstructuredConverter.ToUnstructured(obj)
}

// cell returns the first match of the column's JSONPath, or nil if there is none or it has the
// wrong type.
func (c customColumn) cell(content map[string]any, now clock) any {
	found, err := c.path.FindResults(content)
	if err != nil || len(found) == 0 || len(found[0]) == 0 {
		return nil
	}
	value := found[0][0].Interface()
	switch c.Type {
	case "string":
		var b bytes.Buffer
		if c.path.PrintResults(&b, []reflect.Value{reflect.ValueOf(value)}) != nil {
			return nil
		}
		return b.String()
	case "boolean":
		if b, ok := value.(bool); ok {
			return b
		}
	case "date":
		if s, ok := value.(string); ok {
			var t metav1.Time
			if t.UnmarshalQueryParameter(s) != nil {
				return "<invalid>"
			}
			return now.since(t.Time)
		}
	case "integer", "number":
		return numeric(value, c.Type == "integer")
	}
	return nil
}

// numeric converts a JSON number to int64 if whole is true, or else to float64. Other values give nil.
func numeric(value any, whole bool) any {
	switch n := value.(type) {
	case int64:
		if !whole {
			return float64(n)
		}
		return n
	case float64:
		if whole {
			return int64(n)
		}
		return n
	}
	return nil
}
