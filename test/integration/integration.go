// Package integration guards the fixtures that run another program as a server: etcd, S3, sshd,
// systemd, Kubernetes and databases. Only a test whose name starts with TestIntegration may use
// them. `make test-integration` installs the servers and runs those tests; `make test` runs all others.
package integration

import (
	"errors"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/tell"
)

// RequireName fails a test whose name does not start with TestIntegration. It is called by the
// fixtures that are slow, but need no setup.
func RequireName(t testing.TB) {
	t.Helper()
	if name := t.Name(); !inLab() && strings.HasPrefix(name, "Test") && !strings.HasPrefix(name, "TestIntegration") {
		t.Fatalf("%s uses an integration fixture: rename it to start with TestIntegration", name)
	}
}

// Require is RequireName for the fixtures that `make setup-integration` provides. It also skips
// the test unless SALVOR_INTEGRATION=1, so that a plain `go test ./...` needs only Go.
func Require(t testing.TB) {
	t.Helper()
	RequireName(t)
	if !inLab() && os.Getenv("SALVOR_INTEGRATION") != "1" {
		t.Skip("integration test: run it with make test-integration")
	}
}

// inLab reports whether this is a lab test. Those have a runner of their own.
func inLab() bool { return os.Getenv("SALVOR_LAB") == "1" }

// Installed returns the path of a program from a Debian package. A name that is not
// an absolute path is looked up in PATH.
func Installed(t testing.TB, name string) string {
	t.Helper()
	Require(t)
	path, err := build.LookPath(name)
	if err != nil {
		t.Fatalf("%v: make test-integration installs it", err)
	}
	return path
}

// Program returns the path of a Kubernetes or containerd program that is built from
// the lab's pinned modules. It builds the program if it is not in the cache.
func Program(t testing.TB, name string) string {
	t.Helper()
	path, err := builder(t).Program(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Conda returns the bin directory of a conda-forge package, and installs it on first use. It skips the
// test if that needs micromamba and there is none.
func Conda(t testing.TB, name, version string) string {
	t.Helper()
	dir, err := builder(t).Conda(t.Context(), name, version)
	if errors.Is(err, build.ErrNoMicromamba) {
		t.Skip(build.ErrNoMicromamba)
	}
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

// Unpacked returns a directory with the files of a Debian package that is not installed.
func Unpacked(t testing.TB, name string) string {
	t.Helper()
	dir, err := builder(t).Unpack(t.Context(), name)
	if err != nil {
		t.Fatal(err)
	}
	return dir
}

func builder(t testing.TB) *build.Builder {
	t.Helper()
	Require(t)
	b, err := build.New(tell.New(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	return b
}
