package browse

import (
	"encoding/json"
	"net/http"
	"slices"
	"strings"

	apierrors "k8s.io/apimachinery/pkg/api/errors"
	"k8s.io/apimachinery/pkg/runtime/schema"

	"github.com/salvor-project/salvor/internal/kube/api"
)

// serveOpenAPI serves /openapi/v3, for "kubectl explain". An empty path returns the index, and a path
// such as "api/v1" or "apis/apps/v1" returns the document of that group version.
func (s *Server) serveOpenAPI(w http.ResponseWriter, path string) {
	if path == "" {
		paths := map[string]any{}
		for _, g := range s.catalog.groups {
			for _, v := range g.Versions {
				p := "apis/" + g.Name + "/" + v.Version
				if g.Name == "" {
					p = "api/" + v.Version
				}
				paths[p] = map[string]string{"serverRelativeURL": "/openapi/v3/" + p}
			}
		}
		respond(w, http.StatusOK, map[string]any{"paths": paths})
		return
	}
	document, err := s.openAPIDocument(path)
	switch {
	case err != nil:
		fail(w, apierrors.NewInternalError(err))
	case document == nil:
		fail(w, notFound(schema.GroupResource{}, "", "no OpenAPI document for "+path))
	default:
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(document)
	}
}

// openAPIDocument returns the OpenAPI document saved with the source. Failing that, it generates one
// from the CRDs, or uses the one published with Kubernetes.
func (s *Server) openAPIDocument(path string) ([]byte, error) {
	if kept, err := s.source.Described(api.OpenAPIName + path); kept != nil || err != nil {
		return kept, err
	}
	if parts := strings.Split(path, "/"); len(parts) == 3 {
		if d := s.catalog.openAPIOf(parts[1], parts[2]); d != nil {
			return json.Marshal(d)
		}
	}
	return api.PublishedOpenAPI(path)
}

// openAPIOf describes the custom resources of a group version as an API server does
// (k8s.io/apiextensions-apiserver pkg/controller/openapi/builder), but only as far as a read-only
// client needs. It returns nil if there are none.
func (c *catalog) openAPIOf(group, version string) map[string]any {
	paths, schemas := map[string]any{}, map[string]any{"io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta": map[string]any{
		"type": "object", "description": "ObjectMeta is metadata that all persisted resources must have."}}
	for _, d := range c.crds {
		for _, v := range d.versions {
			if d.group != group || v.name != version {
				continue
			}
			kind := []any{map[string]any{"group": group, "version": version, "kind": d.names.Kind}}
			name := reversed(group) + "." + version + "." + d.names.Kind
			schemas[name] = v.fullSchema(kind)
			path := "/apis/" + group + "/" + version + "/"
			if d.namespaced {
				path += "namespaces/{namespace}/"
			}
			paths[path+d.names.Plural] = map[string]any{"get": map[string]any{
				"x-kubernetes-action": "list", "x-kubernetes-group-version-kind": kind[0],
				"responses": map[string]any{"200": map[string]any{"description": "OK", "content": map[string]any{"application/json": map[string]any{
					"schema": map[string]any{"$ref": "#/components/schemas/" + name}}}}}}}
		}
	}
	if len(paths) == 0 {
		return nil
	}
	return map[string]any{"openapi": "3.0.0", "info": map[string]any{"title": "Kubernetes CRD Swagger", "version": "v0.1.0"},
		"paths": paths, "components": map[string]any{"schemas": schemas}}
}

// fullSchema returns the schema of a version, with apiVersion, kind and metadata added.
func (v crdVersion) fullSchema(kind []any) map[string]any {
	schema := map[string]any{}
	if json.Unmarshal(v.schema, &schema) != nil || len(schema) == 0 {
		schema = map[string]any{"type": "object"}
	}
	fields, _ := schema["properties"].(map[string]any)
	if fields == nil {
		fields = map[string]any{}
	}
	fields["apiVersion"] = map[string]any{"type": "string", "description": "APIVersion defines the versioned schema of this representation of an object."}
	fields["kind"] = map[string]any{"type": "string", "description": "Kind is a string value representing the REST resource this object represents."}
	fields["metadata"] = map[string]any{"description": "Standard object's metadata.", "allOf": []any{
		map[string]any{"$ref": "#/components/schemas/io.k8s.apimachinery.pkg.apis.meta.v1.ObjectMeta"}}}
	schema["properties"], schema["x-kubernetes-group-version-kind"] = fields, kind
	return schema
}

// reversed turns example.com into com.example.
func reversed(group string) string {
	parts := strings.Split(group, ".")
	slices.Reverse(parts)
	return strings.Join(parts, ".")
}
