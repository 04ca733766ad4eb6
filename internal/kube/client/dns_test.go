package client

import (
	"net/http"
	"strings"
	"testing"
)

// TestMissingKubeadmObjects checks that either name of the DNS Service is accepted.
func TestMissingKubeadmObjects(t *testing.T) {
	for has, want := range map[string]string{"kube-dns": "", "coredns": "", "other": "kube-dns"} {
		conf, url := apiServer(t, http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if strings.Contains(r.URL.Path, "/services/") && !strings.HasSuffix(r.URL.Path, "/"+has) {
				w.WriteHeader(http.StatusNotFound)
			}
			_, _ = w.Write([]byte("{}"))
		}))
		c, err := Open(conf, url)
		if err != nil {
			t.Fatal(err)
		}
		got, err := c.MissingKubeadmObjects(t.Context())
		c.Close()
		if err != nil || len(got) > 1 || (want == "") != (len(got) == 0) || !strings.HasSuffix(strings.Join(got, ""), want) {
			t.Errorf("with Service %s: got missing %v, %v; want %q", has, got, err, want)
		}
	}
}
