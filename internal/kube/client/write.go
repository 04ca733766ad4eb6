package client

import (
	"context"
	"errors"
	"net/http"
	"net/url"
	"strings"
)

// WriteOptions configures a write request.
type WriteOptions struct {
	// Manager is the field manager name.
	Manager string
	// Dry requests a server-side dry run, which applies defaults, validation, webhooks and quotas but
	// stores nothing.
	Dry bool
}

func (w WriteOptions) query(more ...string) string {
	q := url.Values{"fieldManager": {w.Manager}, "fieldValidation": {"Warn"}}
	if w.Dry {
		q.Set("dryRun", "All")
	}
	for i := 0; i+1 < len(more); i += 2 {
		q.Set(more[i], more[i+1])
	}
	return "?" + q.Encode()
}

// Object returns the object at an API path, or false if it does not exist.
func (c *Client) Object(ctx context.Context, path string) (map[string]any, bool, error) {
	var out map[string]any
	_, err := c.Do(ctx, http.MethodGet, path, nil, &out)
	if HasStatus(err, http.StatusNotFound) {
		return nil, false, nil
	}
	return out, err == nil, err
}

// HasStatus reports whether err is a StatusError with the given HTTP status code.
func HasStatus(err error, status int) bool {
	var e *StatusError
	return errors.As(err, &e) && e.Code == status
}

// Create posts a new object to a collection. It returns the created object and any warnings from
// the API server.
func (c *Client) Create(ctx context.Context, collection string, body map[string]any, w WriteOptions) (map[string]any, []string, error) {
	return c.write(ctx, http.MethodPost, collection+w.query(), "application/json", body)
}

// Replace replaces the object at path. If body has a resourceVersion, it must match the current one.
func (c *Client) Replace(ctx context.Context, path string, body map[string]any, w WriteOptions) (map[string]any, []string, error) {
	return c.write(ctx, http.MethodPut, path+w.query(), "application/json", body)
}

// Merge uses server-side apply to set the fields in body and keep all others. It creates the object
// if necessary.
func (c *Client) Merge(ctx context.Context, path string, body map[string]any, w WriteOptions) (map[string]any, []string, error) {
	return c.write(ctx, http.MethodPatch, path+w.query("force", "true"), "application/apply-patch+yaml", body)
}

func (c *Client) write(ctx context.Context, method, path, content string, body map[string]any) (map[string]any, []string, error) {
	var out map[string]any
	header, err := c.sendAs(ctx, method, path, "application/json", content, body, &out)
	var warnings []string
	for _, w := range header.Values("Warning") { // 299 - "text"
		if _, text, ok := strings.Cut(w, `"`); ok {
			warnings = append(warnings, strings.ReplaceAll(strings.TrimSuffix(text, `"`), `\"`, `"`))
		}
	}
	return out, warnings, err
}

// Delete deletes the object at path if it still has the given UID and resourceVersion. A missing
// object is not an error.
func (c *Client) Delete(ctx context.Context, path, uid, resourceVersion string) error {
	options := map[string]any{"apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Background",
		"preconditions": map[string]any{"uid": uid, "resourceVersion": resourceVersion}}
	_, err := c.Do(ctx, http.MethodDelete, path, options, nil)
	if HasStatus(err, http.StatusNotFound) {
		return nil
	}
	return err
}

// Served is a resource that an API server serves.
type Served struct {
	Name       string   `json:"name"` // as used in paths; a name with a slash is a subresource
	Kind       string   `json:"kind"`
	Namespaced bool     `json:"namespaced"`
	Verbs      []string `json:"verbs"`
}

// Served returns the resources under a group version's path, such as "/api/v1" or "/apis/apps/v1".
// It returns nil for a version that the API server does not serve.
func (c *Client) Served(ctx context.Context, root string) ([]Served, error) {
	var l struct {
		Resources []Served `json:"resources"`
	}
	_, err := c.Do(ctx, http.MethodGet, root, nil, &l)
	if HasStatus(err, http.StatusNotFound) {
		return nil, nil
	}
	return l.Resources, err
}

// groupVersion is a group version as it appears in discovery, such as "apps/v1".
type groupVersion struct {
	GroupVersion string `json:"groupVersion"`
}

// Roots returns the path of each API group's preferred version.
func (c *Client) Roots(ctx context.Context) ([]string, error) {
	var l struct {
		Groups []struct {
			Preferred groupVersion `json:"preferredVersion"`
		} `json:"groups"`
	}
	if _, err := c.Do(ctx, http.MethodGet, "/apis", nil, &l); err != nil {
		return nil, err
	}
	out := []string{"/api/v1"}
	for _, g := range l.Groups {
		out = append(out, "/apis/"+g.Preferred.GroupVersion)
	}
	return out, nil
}

// Versions returns the served versions of a group, such as "apps/v1", with the preferred one first.
func (c *Client) Versions(ctx context.Context, group string) ([]string, error) {
	if group == "" {
		return []string{"v1"}, nil
	}
	var g struct {
		Versions []groupVersion `json:"versions"`
	}
	_, err := c.Do(ctx, http.MethodGet, "/apis/"+url.PathEscape(group), nil, &g)
	if HasStatus(err, http.StatusNotFound) {
		return nil, nil
	}
	var out []string
	for _, v := range g.Versions {
		out = append(out, v.GroupVersion)
	}
	return out, err
}

// Metadata returns only the metadata of the objects in a collection.
func (c *Client) Metadata(ctx context.Context, path string) ([]map[string]any, error) {
	var l struct {
		Items []map[string]any `json:"items"`
	}
	const accept = "application/json;as=PartialObjectMetadataList;v=v1;g=meta.k8s.io,application/json"
	_, err := c.send(ctx, http.MethodGet, path, accept, nil, &l)
	return l.Items, err
}
