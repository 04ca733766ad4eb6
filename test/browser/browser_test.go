package browser

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/test/wait"
)

type recorder struct {
	testing.TB
	failures chan string
}

func (r recorder) Errorf(format string, args ...any) { r.failures <- fmt.Sprintf(format, args...) }

func TestIntegrationFaultyPagesFail(t *testing.T) {
	r := recorder{t, make(chan string, 100)}
	b := Start(r)
	for want, html := range map[string]string{
		"ReferenceError":          `<script>missing()</script>`,
		"opened a dialog":         `<script>alert(1)</script>`,
		"Content Security Policy": `<meta http-equiv="Content-Security-Policy" content="style-src 'none'"><p style="color: red">`,
		"no accessible name":      `<input>`,
		"px wide":                 `<p style="width: 500px">text`,
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = io.WriteString(w, "<!doctype html>"+html)
		}))
		t.Cleanup(server.Close)
		b.Open(server.URL)
		b.Capture("faulty")
		if got := wait.Receive(t, want, r.failures); !strings.Contains(got, want) {
			t.Errorf("%s: got the failure %q, want %q", html, got, want)
		}
	}
}
