package s3

import (
	"html"
	"io"
	"net/http"
	"strings"
)

// regionHeader names a bucket's region in Amazon's responses, including redirects and refusals.
const regionHeader = "X-Amz-Bucket-Region"

// regionTransport leads the S3 client to a bucket's region without the GetBucketLocation permission.
//
// The client first asks for the bucket's location, and later corrects it when an error names another
// region. Servers other than Amazon's are never asked, because some return a region that they do not accept.
type regionTransport struct {
	next   http.RoundTripper
	amazon bool
	// firstGuess is the region to try first, if one is configured.
	firstGuess string
}

// RoundTrip implements http.RoundTripper.
func (t regionTransport) RoundTrip(q *http.Request) (*http.Response, error) {
	if q.Method != http.MethodGet || strings.TrimSuffix(q.URL.RawQuery, "=") != "location" {
		return t.send(q)
	}
	region := t.firstGuess
	if t.amazon && region == "" {
		if region = t.headBucket(q); region == "" {
			return t.send(q)
		}
	}
	return response(q, http.StatusOK, "<LocationConstraint>"+html.EscapeString(region)+"</LocationConstraint>"), nil
}

// headBucket returns the region that Amazon names for an anonymous request, or "" if that fails.
func (t regionTransport) headBucket(location *http.Request) string {
	q := location.Clone(location.Context())
	q.Method, q.URL.RawQuery, q.Header = http.MethodHead, "", http.Header{}
	r, err := t.next.RoundTrip(q)
	if err != nil {
		return ""
	}
	defer r.Body.Close()
	return r.Header.Get(regionHeader)
}

// send turns Amazon's redirect to another region, which the client does not follow, into an error that it does.
func (t regionTransport) send(q *http.Request) (*http.Response, error) {
	r, err := t.next.RoundTrip(q)
	if err != nil || !t.amazon {
		return r, err
	}
	region := r.Header.Get(regionHeader)
	redirected := r.StatusCode >= http.StatusMovedPermanently && r.StatusCode <= http.StatusBadRequest // 400 for opt-in regions
	if !redirected || region == "" || strings.Contains(q.URL.Host, "."+region+".amazonaws.") {
		return r, nil
	}
	defer r.Body.Close()
	// With this status, the client also retries if a concurrent request has already corrected the region.
	return response(q, http.StatusServiceUnavailable, "<Error><Code>InvalidRegion</Code><Region>"+html.EscapeString(region)+"</Region></Error>"), nil
}

func response(q *http.Request, status int, body string) *http.Response {
	return &http.Response{StatusCode: status, Status: http.StatusText(status), Proto: "HTTP/1.1", ProtoMajor: 1, ProtoMinor: 1,
		Header: http.Header{}, Body: io.NopCloser(strings.NewReader(body)), Request: q}
}
