package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Count returns the number of objects in a collection, while fetching only one of them. ok is false
// if the API server does not serve the resource.
func (c *Client) Count(ctx context.Context, path string) (n int64, ok bool, err error) {
	var list struct {
		Metadata struct {
			Remaining int64 `json:"remainingItemCount"`
		} `json:"metadata"`
		Items []json.RawMessage `json:"items"`
	}
	_, err = c.Do(ctx, http.MethodGet, path+"?limit=1", nil, &list)
	var status *StatusError
	if errors.As(err, &status) && status.Code == http.StatusNotFound {
		return 0, false, nil
	}
	return int64(len(list.Items)) + list.Metadata.Remaining, err == nil, err
}

// Name is an object's NAMESPACE/NAME, or just NAME if it is cluster-scoped, with its creation time.
type Name struct {
	Name    string
	Created time.Time
}

// metadataOnly is the Accept header that requests only the metadata of listed objects
// (apimachinery, meta/v1, PartialObjectMetadataList).
const metadataOnly = "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1"

// Names returns the names of all objects in a collection. It fetches only their metadata.
func (c *Client) Names(ctx context.Context, path string) ([]Name, error) {
	var out []Name
	for next := ""; ; {
		var list struct {
			Metadata struct {
				Continue string `json:"continue"`
			} `json:"metadata"`
			Items []struct {
				Metadata struct {
					Name              string    `json:"name"`
					Namespace         string    `json:"namespace"`
					CreationTimestamp time.Time `json:"creationTimestamp"`
				} `json:"metadata"`
			} `json:"items"`
		}
		if _, err := c.send(ctx, http.MethodGet, path+"?limit=500&continue="+url.QueryEscape(next), metadataOnly, nil, &list); err != nil {
			return nil, err
		}
		for _, i := range list.Items {
			name := i.Metadata.Name
			if i.Metadata.Namespace != "" {
				name = i.Metadata.Namespace + "/" + name
			}
			out = append(out, Name{name, i.Metadata.CreationTimestamp})
		}
		if next = list.Metadata.Continue; next == "" {
			return out, nil
		}
	}
}

// Whoami returns the user name that the API server authenticates the client as.
func (c *Client) Whoami(ctx context.Context) (string, error) {
	ask := map[string]string{"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
	var review struct {
		Status struct {
			UserInfo struct {
				Username string `json:"username"`
			} `json:"userInfo"`
		} `json:"status"`
	}
	_, err := c.Do(ctx, http.MethodPost, "/apis/authentication.k8s.io/v1/selfsubjectreviews", ask, &review)
	return review.Status.UserInfo.Username, err
}

// WatchTooOld reports whether the API server rejects a watch from revision as too old. It returns
// false if the watch delivers an event or stays idle for two seconds.
func (c *Client) WatchTooOld(ctx context.Context, revision int64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, fmt.Sprintf("%s/api/v1/namespaces?watch=1&timeoutSeconds=2&resourceVersion=%d", c.url, revision), nil)
	if err != nil {
		return false, err
	}
	req.Header.Set("Accept", "application/json")
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token)
	}
	res, err := c.http.Do(req)
	if err != nil {
		return false, err
	}
	defer res.Body.Close()
	if res.StatusCode == http.StatusGone {
		return true, nil
	}
	if res.StatusCode != http.StatusOK {
		return false, &StatusError{Code: res.StatusCode, Message: "watch of namespaces"}
	}
	in := bufio.NewScanner(res.Body)
	in.Buffer(nil, 1<<20)
	if !in.Scan() {
		return false, in.Err()
	}
	var event struct {
		Type   string
		Object struct {
			Code    int
			Message string
		}
	}
	if err := json.Unmarshal(in.Bytes(), &event); err != nil {
		return false, i18n.Errorf("read watch: %w", err)
	}
	gone := event.Object.Code == http.StatusGone || strings.Contains(event.Object.Message, "too old resource version")
	return event.Type == "ERROR" && gone, nil
}

// ReadAll makes the API server decode every object in a collection, and returns their number.
func (c *Client) ReadAll(ctx context.Context, path string) (n int, err error) {
	for next := ""; ; {
		var page struct {
			Metadata struct{ Continue string }
			Rows     []struct{}
		}
		_, err := c.send(ctx, http.MethodGet, path+"?limit=1000&includeObject=None&continue="+url.QueryEscape(next), "application/json;as=Table;v=v1;g=meta.k8s.io", nil, &page)
		if n, next = n+len(page.Rows), page.Metadata.Continue; err != nil || next == "" {
			return n, err
		}
	}
}
