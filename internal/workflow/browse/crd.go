package browse

import (
	"context"
	"encoding/json"
	"errors"
	"slices"
	"strings"

	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/version"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/table"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// crd holds the parts of a CustomResourceDefinition that are needed to serve its objects.
type crd struct {
	group      string
	names      names
	namespaced bool
	webhook    bool // conversion needs a webhook
	versions   []crdVersion
}

type names struct {
	Plural     string   `json:"plural"`
	Singular   string   `json:"singular"`
	ShortNames []string `json:"shortNames"`
	Kind       string   `json:"kind"`
	Categories []string `json:"categories"`
}

type crdVersion struct {
	name   string
	table  table.Kind
	fields []string
	schema json.RawMessage
}

// loadCRDs reads all CRDs of a source. unserved has the paths of the stored resources that are not served
// yet. If one has no CRD, as in a backup of selected namespaces or with a built-in kind of another
// Kubernetes version, a CRD is inferred from its first object.
func loadCRDs(ctx context.Context, s *objects.Source, unserved map[string]bool) ([]crd, error) {
	var all []crd
	known := map[string]bool{}
	err := s.Each(ctx, kube.Root+kube.ResourcePath("apiextensions.k8s.io", "customresourcedefinitions")+"/", func(o objects.Object) error {
		b, err := o.JSON()
		if err != nil {
			return nil // an unreadable CRD is only listed by name
		}
		if d, err := parseCRD(b); err == nil && len(d.versions) > 0 {
			all = append(all, d)
			known[kube.ResourcePath(d.group, d.names.Plural)] = true
		}
		return nil
	})
	if err != nil {
		return nil, err
	}
	for path := range unserved {
		if known[path] {
			continue
		}
		err := s.Each(ctx, kube.Root+path+"/", func(o objects.Object) error {
			if o.Version == "" {
				return nil
			}
			all = append(all, crd{group: o.Group, namespaced: o.Namespace != "", webhook: true,
				names:    names{Plural: o.Resource, Singular: strings.ToLower(o.Kind), Kind: o.Kind},
				versions: []crdVersion{{name: o.Version, table: table.For(schema.GroupKind{Group: o.Group, Kind: o.Kind})}}})
			return errStop
		})
		if err != nil && !errors.Is(err, errStop) {
			return nil, err
		}
	}
	slices.SortFunc(all, func(a, b crd) int {
		return strings.Compare(a.group+"/"+a.names.Plural, b.group+"/"+b.names.Plural)
	})
	return all, nil
}

var errStop = i18n.Errorf("iteration stopped")

func parseCRD(b []byte) (crd, error) {
	var d struct {
		Spec struct {
			Group      string `json:"group"`
			Names      names  `json:"names"`
			Scope      string `json:"scope"`
			Conversion struct {
				Strategy string `json:"strategy"`
			} `json:"conversion"`
			Versions []struct {
				Name   string `json:"name"`
				Served bool   `json:"served"`
				Schema struct {
					OpenAPI json.RawMessage `json:"openAPIV3Schema"`
				} `json:"schema"`
				Fields []struct {
					Path string `json:"jsonPath"`
				} `json:"selectableFields"`
			} `json:"versions"`
		} `json:"spec"`
	}
	if err := json.Unmarshal(b, &d); err != nil {
		return crd{}, err
	}
	out := crd{group: d.Spec.Group, names: d.Spec.Names, namespaced: d.Spec.Scope == "Namespaced", webhook: d.Spec.Conversion.Strategy == "Webhook"}
	for _, v := range d.Spec.Versions {
		if !v.Served {
			continue
		}
		columns, err := table.Custom(b, v.Name)
		if err != nil {
			return out, err
		}
		one := crdVersion{name: v.Name, table: columns, schema: v.Schema.OpenAPI}
		for _, f := range v.Fields {
			one.fields = append(one.fields, strings.TrimPrefix(f.Path, "."))
		}
		out.versions = append(out.versions, one)
	}
	// Sort as an API server does, so that the first version is the preferred one.
	slices.SortStableFunc(out.versions, func(a, b crdVersion) int { return -version.CompareKubeAwareVersionStrings(a.name, b.name) })
	return out, nil
}
