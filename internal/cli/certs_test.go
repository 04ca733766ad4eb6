package cli

import (
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
)

// TestCertsCommand lists the certificates of a stopped member, in both languages and all formats.
func TestCertsCommand(t *testing.T) {
	dir := t.TempDir()
	authority, err := pki.NewAuthority("etcd-ca", time.Now())
	if err != nil {
		t.Fatal(err)
	}
	pair, err := authority.Issue(pki.Request{Use: pki.Peer, CommonName: "m1", Hosts: []string{"127.0.0.1"}, NotBefore: time.Now().AddDate(-1, 0, 0), NotAfter: time.Now().Add(10*24*time.Hour + time.Hour)})
	if err != nil {
		t.Fatal(err)
	}
	at := func(name string) string { return filepath.Join(dir, name) }
	if err := errors.Join(pair.Write(at("m1.crt"), at("m1.key")), pki.WriteFile(at("ca.crt"), authority.Certificate()), os.WriteFile(at("salvor.yaml"), []byte(`cluster: test
client: {ca: `+at("ca.crt")+`, cert: `+at("m1.crt")+`, key: `+at("m1.key")+`}
hosts: [{name: here, via: local, stateDir: `+at("state")+`}]
members:
- {name: m1, host: here, dataDir: `+at("data")+`, clientURLs: ["https://127.0.0.1:1"], peerURLs: ["https://127.0.0.1:2"],
   run: {process: {command: [/usr/bin/etcd, --cert-file=`+at("m1.crt")+`, --key-file=`+at("m1.key")+`, --trusted-ca-file=`+at("ca.crt")+`]}}}
`), 0o600)); err != nil {
		t.Fatal(err)
	}
	run := func(code int, args ...string) string {
		t.Helper()
		var out, stderr strings.Builder
		sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &out, Err: &stderr}, Version: "dev"}
		if got := execute(t.Context(), sess, append([]string{"certs", "-c", at("salvor.yaml")}, args...)); got != code {
			t.Errorf("certs %q: exit code %d, want %d: %s%s", args, got, code, out.String(), stderr.String())
		}
		return out.String()
	}
	for text, args := range map[string][]string{
		"All 2 certificates are valid": nil, "certificate  ": {"list"}, "全部 2 份证书均有效": {"--lang", "zh"},
		"salvor_certificate_not_after_seconds{host=\"here\",path=\"" + at("m1.crt"): {"-o", "prometheus"}} {
		if got := run(exit.OK, args...); !strings.Contains(got, text) || !strings.Contains(got, at("m1.crt")) {
			t.Errorf("certs %q lacks %q:\n%s", args, text, got)
		}
	}
	run(exit.OK, "--within", "9d")
	if got := run(exit.Findings, "--within", "30d"); !strings.Contains(got, "1 of 2 certificates expires within 30d") {
		t.Errorf("certs --within 30d:\n%s", got)
	}
	if got := run(exit.OK); !strings.Contains(got, "! 10 ") || !strings.Contains(got, "! All 2") {
		t.Errorf("a certificate that expires in ten days is not highlighted:\n%s", got)
	}
	run(exit.Usage, "--within", "soon")
	run(exit.Usage, "-o", "yaml")
	var doc struct {
		Kind  string
		Hosts []struct {
			Certificates []struct{ Source, Signer, Key string }
		}
	}
	if err := json.Unmarshal([]byte(run(exit.OK, "-o", "json")), &doc); err != nil || doc.Kind != "Certificates" || len(doc.Hosts) != 1 ||
		!slices.Contains(doc.Hosts[0].Certificates, struct{ Source, Signer, Key string }{at("m1.crt"), at("ca.crt"), at("m1.key")}) {
		t.Errorf("certs -o json: %+v, %v", doc, err)
	}
}
