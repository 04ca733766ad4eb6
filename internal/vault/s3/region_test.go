package s3

import (
	"context"
	"errors"
	"net"
	"net/http"
	"strings"
	"sync"
	"testing"

	"github.com/salvor-project/salvor/internal/vault/target"
)

type memoryServer func(*http.Request) *http.Response

func (s memoryServer) RoundTrip(q *http.Request) (*http.Response, error) { return s(q), nil }

// inMemory returns a target whose requests go to s, and never to the network.
func inMemory(t *testing.T, o Options, s memoryServer) *Target {
	tr := &http.Transport{DialContext: func(context.Context, string, string) (net.Conn, error) { return nil, errors.New("no network") }}
	tr.RegisterProtocol("https", s)
	o.AccessKey, o.SecretKey = "id", "secret"
	o.Pool = &Pool{clients: map[Options]client{}, transports: map[transportKey]*http.Transport{{}: tr}}
	bucket, err := New("s3", o, target.Properties{})
	if err != nil {
		t.Fatal(err)
	}
	bucket.ReadCurrentVersions()
	return bucket
}

const emptyListing = "<ListBucketResult/>"

func TestAmazonBucketIsFoundInAnyRegion(t *testing.T) {
	for region, redirect := range map[string]int{"us-east-1": 301, "eu-central-1": 301, "af-south-1": 400} {
		amazon := func(q *http.Request) *http.Response {
			r := response(q, http.StatusOK, emptyListing)
			switch {
			case q.URL.Query().Has("location"):
				return response(q, http.StatusForbidden, "")
			case !strings.HasSuffix(q.URL.Host, region+".amazonaws.com"):
				r = response(q, redirect, "")
			case !strings.Contains(q.Header.Get("Authorization"), "/"+region+"/s3/"):
				return response(q, http.StatusBadRequest, "")
			}
			r.Header.Set(regionHeader, region)
			return r
		}
		for _, o := range []Options{
			{Endpoint: "s3.amazonaws.com", Bucket: "vault"},
			{Endpoint: "s3.amazonaws.com", Bucket: "my.vault"},
			{Endpoint: "s3.amazonaws.com", Bucket: "vault", Region: "us-east-1"},
			{Endpoint: "s3.us-west-2.amazonaws.com", Bucket: "vault", Region: "us-west-2"},
		} {
			bucket := inMemory(t, o, amazon)
			var wg sync.WaitGroup
			for range 4 {
				wg.Go(func() {
					if _, err := bucket.List(t.Context(), ""); err != nil {
						t.Errorf("%s in %s, through %s: %v", o.Bucket, region, o.Endpoint, err)
					}
				})
			}
			wg.Wait()
		}
	}
}

func TestHostStyle(t *testing.T) {
	hostStyleOnly := func(q *http.Request) *http.Response {
		if !strings.HasPrefix(q.URL.Host, "vault.") {
			return response(q, http.StatusForbidden, "<Error><Code>PathStyleDomainForbidden</Code></Error>")
		}
		return response(q, http.StatusOK, emptyListing)
	}
	for o, works := range map[Options]bool{
		{Endpoint: "cos.ap-beijing.myqcloud.com"}:  true,
		{Endpoint: "s3.example", HostStyle: true}:  true,
		{Endpoint: "s3.example"}:                   false,
		{Endpoint: "127.0.0.1:1", HostStyle: true}: false,
	} {
		o.Bucket = "vault"
		_, err := inMemory(t, o, hostStyleOnly).List(t.Context(), "")
		if (err == nil) != works {
			t.Errorf("%+v: got %v, want success %t", o, err, works)
		} else if err != nil && !strings.Contains(err.Error(), "hostStyle=true") {
			t.Errorf("got %v, want a hint at hostStyle", err)
		}
	}
}
