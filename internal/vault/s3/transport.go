package s3

import (
	"io"
	"net/http"
	"strings"
	"sync/atomic"
	"time"

	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
)

// serverTransport wraps the HTTP transport. It tracks the server's clock, and answers bucket
// location requests locally.
type serverTransport struct {
	http.RoundTripper
	ahead atomic.Int64 // how far the server's clock is ahead of ours, in nanoseconds
}

// RoundTrip sends the request. A request for a bucket's region is only sent to AWS, where the host
// name depends on the region. Other servers name the right region when they reject a wrong one, and
// the client then uses that. Asking them first would need another permission, and some return a
// region that they do not accept.
func (s *serverTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	if q.Method == http.MethodGet && strings.TrimSuffix(q.URL.RawQuery, "=") == "location" && !s3utils.IsAmazonEndpoint(*q.URL) {
		return &http.Response{StatusCode: http.StatusOK, Status: "200 OK", Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1, Header: http.Header{},
			Body: io.NopCloser(strings.NewReader("<LocationConstraint/>")), Request: q}, nil
	}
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
