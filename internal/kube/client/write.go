package client

import (
	"context"
	"net/http"
	"net/url"

	utilnet "k8s.io/apimachinery/pkg/util/net"
)

// WriteOptions configures a write request.
type WriteOptions struct {
	// Manager is the field manager name.
	Manager string
	// Dry requests a server-side dry run, which applies defaults, validation, webhooks and quotas but
	// stores nothing.
	Dry bool
}

// query returns the URL query of a write. more holds further parameters, as pairs of name and value.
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

// Create posts a new object to a collection. It returns the created object and any warnings from
// the API server.
func (c *Client) Create(ctx context.Context, collection string, body map[string]any, w WriteOptions) (map[string]any, []string, error) {
	return c.write(ctx, http.MethodPost, collection+w.query(), mediaJSON, body)
}

// Replace replaces the object at path. If body has a resourceVersion, it must match the current one.
func (c *Client) Replace(ctx context.Context, path string, body map[string]any, w WriteOptions) (map[string]any, []string, error) {
	return c.write(ctx, http.MethodPut, path+w.query(), mediaJSON, body)
}

// Merge uses server-side apply to set the fields in body and keep all others. It creates the object
// if necessary.
func (c *Client) Merge(ctx context.Context, path string, body map[string]any, w WriteOptions) (map[string]any, []string, error) {
	return c.write(ctx, http.MethodPatch, path+w.query("force", "true"), "application/apply-patch+yaml", body)
}

func (c *Client) write(ctx context.Context, method, path, content string, body map[string]any) (map[string]any, []string, error) {
	var out map[string]any
	header, err := c.send(ctx, request{method: method, path: path, accept: mediaJSON, content: content}, body, &out)
	var warnings []string
	parsed, _ := utilnet.ParseWarningHeaders(header.Values("Warning")) // a malformed warning is not a failed write
	for _, w := range parsed {
		warnings = append(warnings, w.Text)
	}
	return out, warnings, err
}

// Delete deletes the object at path if it still has the given UID and resourceVersion. A missing
// object is not an error.
func (c *Client) Delete(ctx context.Context, path, uid, resourceVersion string) error {
	options := map[string]any{"apiVersion": "v1", "kind": "DeleteOptions", "propagationPolicy": "Background",
		"preconditions": map[string]any{"uid": uid, "resourceVersion": resourceVersion}}
	_, err := c.Do(ctx, http.MethodDelete, path, options, nil)
	return ignoreNotFound(err)
}
