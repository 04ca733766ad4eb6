package client

import (
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"
)

func TestOnlyWritesAreRetriedWithoutRetryAfter(t *testing.T) {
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

func TestReadsFollowRetryAfter(t *testing.T) {
	var asked atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		if asked.Add(1) == 1 {
			w.Header().Set("Retry-After", "1")
			w.WriteHeader(http.StatusTooManyRequests)
		}
	}))
	defer s.Close()
	c := &Client{url: s.URL, http: s.Client()}
	if _, err := c.List(t.Context(), "/"); err != nil || asked.Load() != 2 {
		t.Errorf("List: got %v after %d requests, want success after 2", err, asked.Load())
	}
	asked.Store(0)
	if err := c.Ready(t.Context()); !HasStatus(err, http.StatusTooManyRequests) {
		t.Errorf("Ready: got %v, want status 429", err)
	}
	asked.Store(0)
	if _, err := c.WithoutRetries().List(t.Context(), "/"); !HasStatus(err, http.StatusTooManyRequests) {
		t.Errorf("List without retries: got %v, want status 429", err)
	}
}
