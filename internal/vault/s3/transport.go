package s3

import (
	"net/http"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
)

// serverTransport wraps the HTTP transport. It traces requests, and tracks the server's clock.
type serverTransport struct {
	http.RoundTripper
	ahead atomic.Int64 // how far the server's clock is ahead of ours, in nanoseconds
}

// RoundTrip implements http.RoundTripper.
func (s *serverTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	end := logging.Trace(q.Context(), "s3 request", "server", q.URL.Host, "method", q.Method, "path", q.URL.Path)
	r, err := s.RoundTripper.RoundTrip(q)
	if err == nil && r.StatusCode >= http.StatusBadRequest {
		end(new(i18n.Verbatim(r.Status).Err()))
	} else {
		end(&err)
	}
	if err != nil {
		return nil, err
	}
	if at, err := http.ParseTime(r.Header.Get("Date")); err == nil {
		s.ahead.Store(int64(time.Until(at)))
	}
	return r, nil
}

// now returns the time on the server's clock, accurate to about a second.
func (s *serverTransport) now() time.Time { return time.Now().Add(time.Duration(s.ahead.Load())) }
