package workloads

import (
	"context"
	"errors"
	"net/http"
	"net/http/httptest"
	"sync/atomic"
	"testing"

	"github.com/salvor-project/salvor/internal/host/logscan"
)

func TestEnoughTriesMustSucceed(t *testing.T) {
	for _, c := range []struct {
		failures, enough int
		want             string
	}{{tries - 1, anyTry, ""}, {tries, anyTry, "no route to host"}, {1, nearlyAllTries, ""}, {2, nearlyAllTries, "no route to host"}} {
		var made atomic.Int64
		got := tryOften(t.Context(), "10.96.0.10", c.enough, func(context.Context) error {
			if made.Add(1) <= int64(c.failures) {
				return errors.New("dial udp 10.0.0.1:40000: no route to host")
			}
			return nil
		})
		if got.Error != c.want || got.Address != "10.96.0.10" {
			t.Errorf("%d failures, %d successes needed: got %+v, want the error %q", c.failures, c.enough, got, c.want)
		}
	}
}

func TestTheCertificateMustBeForTheServicesAddress(t *testing.T) {
	server := httptest.NewTLSServer(http.NotFoundHandler())
	defer server.Close()
	for ip, want := range map[string]string{"127.0.0.1": "", "10.100.0.1": "10.100.0.1"} {
		if got := nameMismatch(t.Context(), server.Listener.Addr().String(), ip); logscan.MissingName(got) != want {
			t.Errorf("%s: got %q, want the missing name %q", ip, got, want)
		}
	}
}
