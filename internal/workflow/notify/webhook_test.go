package notify

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func webhookFile(t *testing.T, lines ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "hook")
	if err := os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o600); err != nil {
		t.Fatal(err)
	}
	return file
}

func TestWebhookRespectsRateLimits(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		retryAfter, body string
		requests         int32
		atLeast          time.Duration
	}{
		{"2", "", 2, 2 * time.Second},
		{"600", "", 1, 0},
		{time.Now().Add(time.Hour).UTC().Format(http.TimeFormat), "", 1, 0},
		{"", `{"errcode":130101,"errmsg":"send too fast"}`, 1, 0},
		{"", `{"errcode":-1,"errmsg":"busy"}`, 2, time.Second},
	} {
		var requests atomic.Int32
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if requests.Add(1) > 1 {
				return
			}
			if c.retryAfter != "" {
				w.Header().Set("Retry-After", c.retryAfter)
				w.WriteHeader(http.StatusTooManyRequests)
			}
			fmt.Fprint(w, c.body)
		}))
		began := time.Now()
		err := Webhook(webhookFile(t, s.URL), cluster.DingTalk)(t.Context(), Event{})
		s.Close()
		if took := time.Since(began); requests.Load() != c.requests || took < c.atLeast || (err == nil) != (c.requests > 1) {
			t.Errorf("got %d requests in %s and error %v, want %+v", requests.Load(), took, err, c)
		}
	}
}

func TestFeishuErrorIsRetried(t *testing.T) {
	if retry, err := responseError(cluster.Feishu, strings.NewReader(`{"code":11232,"msg":"frequency limited"}`)); !retry || err == nil {
		t.Errorf("got retry %t and error %v, want both", retry, err)
	}
}

func TestCommentsAndSecretsAreNotReplicas(t *testing.T) {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) { requests.Add(1) }))
	defer s.Close()
	file := webhookFile(t, "# "+s.URL, s.URL+"\r", "SEC0123")
	if err := Webhook(file, cluster.Alertmanager)(t.Context(), Event{Event: "test"}); err != nil || requests.Load() != 1 {
		t.Errorf("got %d requests and error %v, want one request", requests.Load(), err)
	}
}

func TestRejectionHasItsReasonButNoSecret(t *testing.T) {
	var requests atomic.Int32
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests.Add(1)
		http.Error(w, "channel_is_archived\n"+r.URL.Path+strings.Repeat(" x", 1000), http.StatusGone)
	}))
	defer s.Close()
	got := fmt.Sprint(Webhook(webhookFile(t, s.URL+"/T0KENT0KEN?a=b"), cluster.Slack)(t.Context(), Event{}))
	if !strings.Contains(got, "410 Gone: channel_is_archived") || strings.Contains(got, "T0KEN") || len(got) > 400 || requests.Load() != 1 {
		t.Errorf("got %q after %d requests, want a short reason without the token after one", got, requests.Load())
	}
}
