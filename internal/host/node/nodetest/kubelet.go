package nodetest

import (
	"net"
	"net/http"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// Program returns the command line of an idle process with the given executable name.
func Program(t *testing.T, name string) []string {
	t.Helper()
	dir := t.TempDir()
	exe, err := os.Executable()
	if err == nil {
		err = os.Symlink(exe, filepath.Join(dir, name))
	}
	if err != nil {
		t.Fatal(err)
	}
	return []string{filepath.Join(dir, name), "member", "--data-dir", dir}
}

// KubeletHealth serves the kubelet's healthz port. The test must have its own network namespace.
func KubeletHealth(t *testing.T, status func() int) {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:10248")
	if err != nil {
		t.Fatal(err)
	}
	s := &http.Server{ReadHeaderTimeout: time.Minute, Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { w.WriteHeader(status()) })}
	go func() { _ = s.Serve(l) }()
	t.Cleanup(func() { _ = s.Close() })
}
