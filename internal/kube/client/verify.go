package client

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"time"

	authenticationv1 "k8s.io/api/authentication/v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Whoami returns the user name that the API server authenticates the client as.
func (c *Client) Whoami(ctx context.Context) (string, error) {
	ask := map[string]string{"apiVersion": "authentication.k8s.io/v1", "kind": "SelfSubjectReview"}
	var review authenticationv1.SelfSubjectReview
	_, err := c.Do(ctx, http.MethodPost, "/apis/authentication.k8s.io/v1/selfsubjectreviews", ask, &review)
	return review.Status.UserInfo.Username, err
}

// WatchTooOld reports whether the API server rejects a watch from revision as too old. It returns
// false if the watch delivers an event or stays idle for two seconds.
func (c *Client) WatchTooOld(ctx context.Context, revision int64) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, 10*time.Second)
	defer cancel()
	path := fmt.Sprintf("/api/v1/namespaces?watch=1&timeoutSeconds=2&resourceVersion=%d", revision)
	res, err := c.start(ctx, request{method: http.MethodGet, path: path, accept: mediaJSON})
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
