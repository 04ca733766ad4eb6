package browse

import (
	"cmp"
	"context"
	"errors"
	"slices"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/table"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// served is one version of a resource.
type served struct {
	kube.Resource
	Version string
	Table   table.Kind
	// Fields are the fields that a field selector may use, besides name and namespace.
	Fields []string
	Custom bool // defined by a CRD
	// NeedsConversionWebhook is true if objects are returned in their storage version, because only the cluster's
	// conversion webhook could convert them.
	NeedsConversionWebhook bool
}

func (s served) kind() schema.GroupVersionKind {
	return schema.GroupVersionKind{Group: s.Group, Version: s.Version, Kind: s.Kind}
}

func (s served) groupResource() schema.GroupResource {
	return schema.GroupResource{Group: s.Group, Resource: s.Name}
}

type catalog struct {
	// version is the inferred Kubernetes version. It is empty if the source has discovery data, or shows no version.
	version   string
	groups    []apidiscoveryv2.APIGroupDiscovery
	resources map[schema.GroupVersionResource]served
	crds      []crd
}

// newCatalog determines which resources of a source can be served. Built-in resources come from the
// discovery data saved with the source, or else are inferred from its objects. Custom
// resources come from their CRDs.
func newCatalog(ctx context.Context, s *objects.Source) (*catalog, error) {
	c := &catalog{resources: map[schema.GroupVersionResource]served{}}
	stored := storedPaths(s)
	groups, err := savedDiscovery(s)
	if err == nil && len(groups) == 0 {
		if c.version, err = inferVersion(ctx, s); err == nil {
			groups, err = inferDiscovery(s, kube.Minor(c.version), stored)
		}
	}
	if err != nil {
		return nil, err
	}
	for _, g := range groups {
		if err := c.addBuiltin(ctx, s, g); err != nil {
			return nil, err
		}
	}
	for _, r := range c.resources {
		delete(stored, r.Path)
	}
	if c.crds, err = loadCRDs(ctx, s, stored); err != nil {
		return nil, err
	}
	for _, d := range c.crds {
		c.addCustom(d)
	}
	return c, nil
}

// storedPaths returns the resource paths below /registry/ that have at least one key.
func storedPaths(s *objects.Source) map[string]bool {
	all := map[string]bool{}
	s.Keys(kube.Root, func(key []byte) bool {
		if p, ok := kube.Split(string(key)); ok {
			all[p.Resource] = true
		}
		return true
	})
	return all
}

// savedDiscovery returns the discovery data that was saved with the source, if any.
func savedDiscovery(s *objects.Source) (all []apidiscoveryv2.APIGroupDiscovery, err error) {
	for _, name := range []string{api.CoreName, api.GroupsName} {
		document, err := s.Described(name)
		if document == nil || err != nil {
			return nil, err
		}
		groups, err := api.ReadDiscovery(document)
		if err != nil {
			return nil, err
		}
		all = append(all, groups...)
	}
	return all, nil
}

// addBuiltin adds a group's resources that are stored in etcd, and the access review resources. If a
// resource has several versions, those to which its objects cannot be converted are skipped.
func (c *catalog) addBuiltin(ctx context.Context, from *objects.Source, g apidiscoveryv2.APIGroupDiscovery) error {
	versions := map[string]int{}
	for _, v := range g.Versions {
		for _, r := range v.Resources {
			versions[r.Resource]++
		}
	}
	for _, v := range g.Versions {
		for _, r := range v.Resources {
			if isReview(r.Resource) {
				r.Verbs, r.Subresources = []string{"create"}, nil
				c.addToDiscovery(g.Name, v.Version, r)
				continue
			}
			known, ok := kube.ResourceAt(kube.ResourcePath(g.Name, r.Resource))
			if !ok || known.Kind == "" || r.ResponseKind == nil {
				continue
			}
			known.Group, known.Name, known.Kind, known.Namespaced = g.Name, r.Resource, r.ResponseKind.Kind, r.Scope == apidiscoveryv2.ScopeNamespace
			s := served{Resource: known, Version: v.Version, Fields: fieldsOf(known)}
			if versions[r.Resource] > 1 {
				if convertible, err := s.canConvert(ctx, from); err != nil {
					return err
				} else if !convertible {
					versions[r.Resource]--
					continue
				}
			}
			s.Table = table.For(s.kind().GroupKind())
			c.add(s, r)
		}
	}
	return nil
}

// canConvert reports whether the first object of a resource can be converted to this version.
func (s served) canConvert(ctx context.Context, from *objects.Source) (bool, error) {
	can := true
	err := from.Each(ctx, kube.Root+s.Path+"/", func(o objects.Object) error {
		if o.Unreadable != nil {
			return nil
		}
		if obj, err := api.Decode(o.Stored, o.Modified); err == nil {
			_, can = api.Convert(obj, s.kind())
		}
		return errStop
	})
	if errors.Is(err, errStop) {
		err = nil
	}
	return can, err
}

func (c *catalog) addCustom(d crd) {
	for _, v := range d.versions {
		r := kube.Resource{Group: d.group, Name: d.names.Plural, Kind: d.names.Kind, Namespaced: d.namespaced, Path: kube.ResourcePath(d.group, d.names.Plural)}
		scope := apidiscoveryv2.ScopeCluster
		if d.namespaced {
			scope = apidiscoveryv2.ScopeNamespace
		}
		c.add(served{Resource: r, Version: v.name, Table: v.table, Fields: v.fields, Custom: true, NeedsConversionWebhook: d.webhook}, apidiscoveryv2.APIResourceDiscovery{
			Resource: d.names.Plural, SingularResource: d.names.Singular, ShortNames: d.names.ShortNames, Categories: d.names.Categories, Scope: scope,
			ResponseKind: &metav1.GroupVersionKind{Group: d.group, Version: v.name, Kind: d.names.Kind}})
	}
}

func (c *catalog) add(s served, r apidiscoveryv2.APIResourceDiscovery) {
	r.Verbs, r.Subresources = []string{"get", "list", "watch"}, nil
	c.addToDiscovery(s.Group, s.Version, r)
	c.resources[schema.GroupVersionResource{Group: s.Group, Version: s.Version, Resource: s.Name}] = s
}

// addToDiscovery adds a resource to discovery, replacing any entry with the same name.
func (c *catalog) addToDiscovery(group, version string, r apidiscoveryv2.APIResourceDiscovery) {
	i := slices.IndexFunc(c.groups, func(g apidiscoveryv2.APIGroupDiscovery) bool { return g.Name == group })
	if i < 0 {
		i = len(c.groups)
		c.groups = append(c.groups, apidiscoveryv2.APIGroupDiscovery{ObjectMeta: metav1.ObjectMeta{Name: group}})
	}
	g := &c.groups[i]
	j := slices.IndexFunc(g.Versions, func(v apidiscoveryv2.APIVersionDiscovery) bool { return v.Version == version })
	if j < 0 {
		j = len(g.Versions)
		g.Versions = append(g.Versions, apidiscoveryv2.APIVersionDiscovery{Version: version, Freshness: apidiscoveryv2.DiscoveryFreshnessCurrent})
	}
	v := &g.Versions[j]
	v.Resources = slices.DeleteFunc(v.Resources, func(o apidiscoveryv2.APIResourceDiscovery) bool { return o.Resource == r.Resource })
	v.Resources = append(v.Resources, r)
	slices.SortFunc(v.Resources, func(a, b apidiscoveryv2.APIResourceDiscovery) int { return cmp.Compare(a.Resource, b.Resource) })
}
