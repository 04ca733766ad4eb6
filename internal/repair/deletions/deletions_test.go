package deletions

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

func at(second int) time.Time { return time.Date(2026, 3, 1, 12, 0, second, 0, time.UTC) }

// TestWhen checks that a revision's time is bounded by the marks around it.
func TestWhen(t *testing.T) {
	c := Clock{monotonic([]Mark{{30, at(6)}, {10, at(2)}, {20, at(4)}, {25, at(3)}, {10, at(1)}})}
	if d := cmp.Diff([]Mark{{10, at(2)}, {20, at(4)}, {30, at(6)}}, c.Marks); d != "" {
		t.Fatalf("marks (-want +got):\n%s", d)
	}
	for revision, want := range map[int64]Span{5: {Before: at(2)}, 10: {at(2), at(2)}, 15: {at(2), at(4)}, 99: {After: at(6)}} {
		if got := c.When(revision); got != want {
			t.Errorf("revision %d: %v, want %v", revision, got, want)
		}
	}
	if got := c.When(15).Middle(); !got.Equal(at(3)) {
		t.Errorf("got midpoint %s, want second 3", got)
	}
	for second, want := range map[int]int64{1: 0, 2: 10, 5: 20, 60: 30} {
		if got := c.Revision(at(second)); got != want {
			t.Errorf("at second %d: revision %d, want %d", second, got, want)
		}
	}
}

// TestAudited checks that the log is found through the API server's manifest and volume mounts.
func TestAudited(t *testing.T) {
	root := t.TempDir()
	write := func(path, text string) {
		t.Helper()
		if err := os.MkdirAll(filepath.Dir(root+path), 0o755); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(root+path, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	if r, err := Audited(root, at(0), false); err != nil || r.Log != "" {
		t.Errorf("without an API server: %+v, %v", r, err)
	}
	write("/etc/kubernetes/manifests/kube-apiserver.yaml", `apiVersion: v1
kind: Pod
metadata: {name: kube-apiserver, namespace: kube-system}
spec:
  containers:
  - name: kube-apiserver
    command: [kube-apiserver, --audit-log-path=/logs/audit.log]
    volumeMounts: [{name: logs, mountPath: /logs}]
  volumes: [{name: logs, hostPath: {path: /var/log/kubernetes}}]
`)
	event := func(verb, stage, code, name, more, when string) string {
		return `{"kind":"Event","stage":"` + stage + `","verb":"` + verb + `","user":{"username":"anna"},"sourceIPs":["10.0.0.9"],"userAgent":"kubectl/v1.36.0 (linux/amd64)",` + more +
			`"objectRef":{"resource":"deployments","namespace":"shop","name":"` + name + `","apiGroup":"apps"},"responseStatus":{"code":` + code + `},"requestReceivedTimestamp":"` + when + `"}`
	}
	const old, recent = "2026-03-01T11:00:00.000000Z", "2026-03-01T12:00:07.000000Z"
	write("/var/log/kubernetes/audit.log", strings.Join([]string{
		`cut":"off","verb":"delete"}`,
		event("delete", "ResponseComplete", "200", "too-old", "", old),
		event("delete", "RequestReceived", "200", "not-answered", "", recent),
		event("delete", "ResponseComplete", "403", "forbidden", "", recent),
		event("update", "ResponseComplete", "200", "changed", "", recent),
		event("delete", "ResponseComplete", "200", "web", "", recent),
		event("deletecollection", "ResponseComplete", "200", "", `"impersonatedUser":{"username":"bob"},`, recent),
		`{"verb":"delete","stage":"Resp`}, "\n"))
	got, err := Audited(root, at(0), false)
	if err != nil {
		t.Fatal(err)
	}
	web := Request{At: at(7), User: "anna", Program: "kubectl/v1.36.0", Address: "10.0.0.9", Group: "apps", Resource: "deployments", Namespace: "shop", Name: "web"}
	all := web
	all.Name, all.As = "", "bob"
	if d := cmp.Diff(Requests{Log: "/var/log/kubernetes/audit.log", List: []Request{web, all}}, got); d != "" {
		t.Error(d)
	}
}
