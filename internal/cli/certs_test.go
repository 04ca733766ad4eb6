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

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/pki"
	"github.com/salvor-project/salvor/internal/repair/certs"
	"github.com/salvor-project/salvor/internal/workflow"
)

// TestParseDuration checks that days are accepted in addition to Go's units.
func TestParseDuration(t *testing.T) {
	for text, want := range map[string]time.Duration{"30d": 720 * time.Hour, "0d": 0, "12h": 12 * time.Hour, "1h30m": 90 * time.Minute} {
		if got, err := parseDuration(text); err != nil || got != want {
			t.Errorf("parseDuration(%q) = %s, %v, want %s", text, got, err, want)
		}
	}
	for _, text := range []string{"", "30", "d", "-3d", "-2h", "1.5d", "30 d"} {
		if got, err := parseDuration(text); err == nil {
			t.Errorf("parseDuration(%q) = %s, want an error", text, got)
		}
	}
}

// TestCertsExitError checks that success requires valid certificates on all hosts.
func TestCertsExitError(t *testing.T) {
	now := time.Now()
	cert := func(from, to time.Duration) certs.Certificate {
		return certs.Certificate{Certificate: cluster.Certificate{Source: "/x", NotBefore: now.Add(from), NotAfter: now.Add(to)}}
	}
	day := 24 * time.Hour
	good := cert(-day, 10*day)
	for name, k := range map[string]struct {
		m    certs.HostReport
		want error
	}{
		"valid":         {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good}}}, nil},
		"expires soon":  {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good, cert(-day, 2*day)}}}, errFindings},
		"expired":       {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good, cert(-day, -time.Hour)}}}, errFindings},
		"from tomorrow": {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good, cert(day, 10*day)}}}, errFindings},
		"not loaded": {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good}, Ports: []certs.Port{{Program: "kubelet", File: "/x", Former: true}}}},
			errFindings},
		"a file is gone": {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good}, Unread: []certs.Unread{{Path: "/y"}}}}, errFindings},
		"not root":       {certs.HostReport{List: &certs.List{At: now, Certificates: []certs.Certificate{good}, Unread: []certs.Unread{{Path: "/y", Denied: true}}}}, workflow.ErrUnobserved},
		"no answer":      {certs.HostReport{Why: "no route to host"}, workflow.ErrUnobserved},
		"given up":       {certs.HostReport{Why: "no route to host", Gone: true}, nil},
	} {
		machines := []certs.HostReport{{Host: "a", List: &certs.List{At: now, Certificates: []certs.Certificate{good}}}, k.m}
		if got := summarizeCerts(machines, 3*day).exitError(); !errors.Is(got, k.want) || k.want == nil && got != nil {
			t.Errorf("%s: %v, want %v", name, got, k.want)
		}
	}
	if got := summarizeCerts(nil, 0).exitError(); !errors.Is(got, workflow.ErrUnobserved) {
		t.Errorf("without any host: %v", got)
	}
}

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
		a := &app{in: strings.NewReader(""), out: &out, err: &stderr, version: "dev"}
		if got := execute(t.Context(), a, append([]string{"certs", "-c", at("salvor.yaml")}, args...)); got != code {
			t.Errorf("certs %q: exit code %d, want %d: %s%s", args, got, code, out.String(), stderr.String())
		}
		return out.String()
	}
	for text, args := range map[string][]string{
		"All 2 certificates are valid": nil, "certificate  ": {"list"}, "全部 2 份证书均有效": {"--lang", "zh"},
		"salvor_certificate_not_after_seconds{host=\"here\",path=\"" + at("m1.crt"): {"-o", "prometheus"}} {
		if got := run(codeOK, args...); !strings.Contains(got, text) || !strings.Contains(got, at("m1.crt")) {
			t.Errorf("certs %q lacks %q:\n%s", args, text, got)
		}
	}
	run(codeOK, "--fail-on", "9d")
	if got := run(codeFindings, "--fail-on", "30d"); !strings.Contains(got, "1 of 2 certificates expire within 30d") {
		t.Errorf("certs --fail-on 30d:\n%s", got)
	}
	if got := run(codeOK); !strings.Contains(got, "! 10 ") || !strings.Contains(got, "! All 2") {
		t.Errorf("a certificate that expires in ten days is not highlighted:\n%s", got)
	}
	run(codeUsage, "--fail-on", "soon")
	run(codeUsage, "-o", "yaml")
	var doc struct {
		Kind  string
		Hosts []struct {
			Certificates []struct{ Source, Signer, Key string }
		}
	}
	if err := json.Unmarshal([]byte(run(codeOK, "-o", "json")), &doc); err != nil || doc.Kind != "Certificates" || len(doc.Hosts) != 1 ||
		!slices.Contains(doc.Hosts[0].Certificates, struct{ Source, Signer, Key string }{at("m1.crt"), at("ca.crt"), at("m1.key")}) {
		t.Errorf("certs -o json: %+v, %v", doc, err)
	}
}
