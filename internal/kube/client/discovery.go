package client

import (
	"context"
	"net/url"

	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
)

// Served is a resource that an API server serves. A name with a slash is a subresource.
type Served = metav1.APIResource

// Served returns the resources under a group version's path, such as "/api/v1" or "/apis/apps/v1".
// It returns nil for a version that the API server does not serve.
func (c *Client) Served(ctx context.Context, root string) ([]Served, error) {
	var l metav1.APIResourceList
	_, err := c.find(ctx, root, &l)
	return l.APIResources, err
}

// GroupVersionPaths returns the path of each API group's preferred version.
func (c *Client) GroupVersionPaths(ctx context.Context) ([]string, error) {
	var l metav1.APIGroupList
	if err := c.get(ctx, "/apis", mediaJSON, &l); err != nil {
		return nil, err
	}
	out := []string{"/api/v1"}
	for _, g := range l.Groups {
		out = append(out, "/apis/"+g.PreferredVersion.GroupVersion)
	}
	return out, nil
}

// Versions returns the served versions of a group, such as "apps/v1", with the preferred one first.
func (c *Client) Versions(ctx context.Context, group string) ([]string, error) {
	if group == "" {
		return []string{"v1"}, nil
	}
	var g metav1.APIGroup
	_, err := c.find(ctx, "/apis/"+url.PathEscape(group), &g)
	var out []string
	for _, v := range g.Versions {
		out = append(out, v.GroupVersion)
	}
	return out, err
}
