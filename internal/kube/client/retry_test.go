package client

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestOnlyWritesAreRetriedAfter429(t *testing.T) {
	var asked atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1)%2 == 1 {
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))
	defer s.Close()
	c := &Client{url: s.URL, http: s.Client()}
	if _, err := c.Do(t.Context(), http.MethodPost, "/", nil, nil); err != nil {
		t.Errorf("write: got %v, want it retried successfully", err)
	}
	if _, err := c.Do(t.Context(), http.MethodGet, "/", nil, nil); !HasStatus(err, http.StatusTooManyRequests) {
		t.Errorf("read: got %v, want status 429", err)
	}
}
