package browse

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"slices"
	"strings"

	apidiscoveryv2 "k8s.io/api/apidiscovery/v2"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/runtime/schema"
	apiversion "k8s.io/apimachinery/pkg/version"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/api"
	"github.com/salvor-project/salvor/internal/kube/edit"
	"github.com/salvor-project/salvor/internal/workflow/objects"
)

// inferVersion returns the Kubernetes version of a source without discovery data: the newest among its
// kubelets and the image tags of its static API server pods. It returns "" if there are none.
func inferVersion(ctx context.Context, s *objects.Source) (newest string, err error) {
	consider := func(o objects.Object) error {
		fields, _ := o.Map() // an unreadable object has no version
		image, _, _ := strings.Cut(edit.Text(fields, "spec", "containers", "name=kube-apiserver", "image"), "@")
		version := cmp.Or(image[strings.LastIndex(image, ":")+1:], edit.Text(fields, "status", "nodeInfo", "kubeletVersion"))
		if kube.Minor(version) > kube.Minor(newest) {
			newest = version
		}
		return nil
	}
	err = errors.Join(s.Each(ctx, kube.Root+"pods/kube-system/kube-apiserver-", consider), s.Each(ctx, kube.Root+"minions/", consider))
	return newest, err
}

// inferDiscovery adapts the published discovery data to a source of Kubernetes 1.minor, where 0 means
// unknown. stored has the paths of the resources that have objects.
func inferDiscovery(s *objects.Source, minor int, stored map[string]bool) ([]apidiscoveryv2.APIGroupDiscovery, error) {
	groups, err := api.PublishedDiscovery()
	registered := registeredVersions(s)
	for i, g := range groups {
		if len(registered[""]) == 0 { // a backup of selected objects
			dropUnusedPrereleases(g, stored)
			continue
		}
		groups[i].Versions = nil
		for _, version := range registered[g.Name] {
			groups[i].Versions = append(groups[i].Versions, apidiscoveryv2.APIVersionDiscovery{Version: version, Resources: resourcesIn(g, version, minor)})
		}
	}
	return groups, err
}

// registeredVersions returns the versions of each group, with the preferred one first. An API server
// stores an APIService named VERSION.GROUP for each one that it serves.
func registeredVersions(s *objects.Source) map[string][]string {
	prefix, all := kube.Root+kube.ResourcePath("apiregistration.k8s.io", "apiservices")+"/", map[string][]string{"apiregistration.k8s.io": {"v1"}}
	s.Keys(prefix, func(key []byte) bool {
		version, group, _ := strings.Cut(string(key[len(prefix):]), ".")
		all[group] = append(all[group], version)
		return true
	})
	for _, versions := range all {
		slices.SortFunc(versions, func(a, b string) int { return apiversion.CompareKubeAwareVersionStrings(b, a) })
	}
	return all
}

// resourcesIn returns the resources of a published group that Kubernetes 1.minor has in one API version.
func resourcesIn(g apidiscoveryv2.APIGroupDiscovery, version string, minor int) []apidiscoveryv2.APIResourceDiscovery {
	found := map[string]apidiscoveryv2.APIResourceDiscovery{}
	for _, v := range g.Versions {
		for _, r := range v.Resources {
			r.ResponseKind = &metav1.GroupVersionKind{Group: g.Name, Version: version, Kind: r.ResponseKind.Kind}
			introduced, removed, typed := api.Lifecycle(schema.GroupVersionKind(*r.ResponseKind))
			inRelease := minor == 0 || introduced <= minor && (removed == 0 || minor < removed)
			if inRelease && (typed || v.Version == version) {
				found[r.Resource] = r
			}
		}
	}
	if g.Name == "policy" && version == "v1beta1" { // removed in 1.25 without a successor, so it is not published
		found["podsecuritypolicies"] = apidiscoveryv2.APIResourceDiscovery{Resource: "podsecuritypolicies", SingularResource: "podsecuritypolicy", ShortNames: []string{"psp"},
			Scope: apidiscoveryv2.ScopeCluster, ResponseKind: &metav1.GroupVersionKind{Group: g.Name, Version: version, Kind: "PodSecurityPolicy"}}
	}
	return slices.Collect(maps.Values(found))
}

// dropUnusedPrereleases removes an alpha or beta version of a resource from a published group if the
// resource has a stable version or no objects.
func dropUnusedPrereleases(g apidiscoveryv2.APIGroupDiscovery, stored map[string]bool) {
	stable := map[string]bool{}
	for i, v := range g.Versions {
		g.Versions[i].Resources = slices.DeleteFunc(v.Resources, func(r apidiscoveryv2.APIResourceDiscovery) bool {
			if !strings.Contains(v.Version, "alpha") && !strings.Contains(v.Version, "beta") {
				stable[r.Resource] = true
				return false
			}
			return stable[r.Resource] || !stored[kube.ResourcePath(g.Name, r.Resource)]
		})
	}
}
