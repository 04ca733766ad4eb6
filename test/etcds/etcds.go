// Package etcds provides tests with real binaries of etcd 3.4 to 3.7. Versions 3.5 and later are
// built from the Go modules next to this file, which pin their dependencies separately from
// Salvor's. Version 3.4 comes from Debian's package. Only integration tests may use them.
package etcds

import (
	"context"
	"errors"
	"io"
	"testing"

	"github.com/salvor-project/salvor/lab/build"
	"github.com/salvor-project/salvor/lab/tell"
	"github.com/salvor-project/salvor/test/integration"
)

// The versions, oldest first. 3.5.4 and 3.5.21 are included because reports of broken clusters
// name them.
const (
	V3_4    = build.EtcdDebian
	V3_5_4  = "3.5.4"
	V3_5_21 = "3.5.21"
	V3_5    = "3.5.35"
	V3_6    = "3.6.16"
	V3_7    = build.Etcd
)

// V3_7_3 exits on a WAL of etcd 3.4, unlike later releases. One test needs that, so it is not among All.
const V3_7_3 = "3.7.3"

// All lists the versions, oldest first.
func All() []string { return []string{V3_4, V3_5_4, V3_5_21, V3_5, V3_6, V3_7} }

// Path returns the path of the etcd server of a version, and builds it if necessary.
func Path(t testing.TB, version string) string {
	t.Helper()
	return Program(t, version, "etcd")
}

// Program returns the path of "etcd", "etcdctl" or "etcdutl". etcd 3.4 has no etcdutl.
func Program(t testing.TB, version, name string) string {
	t.Helper()
	integration.RequireName(t)
	if version != V3_7 {
		integration.Require(t)
	}
	b, err := build.New(tell.New(io.Discard))
	if err != nil {
		t.Fatal(err)
	}
	path, err := b.EtcdProgram(context.Background(), version, name)
	if errors.Is(err, build.ErrNotPackaged) {
		t.Skip(err)
	}
	if err != nil {
		t.Fatal(err)
	}
	return path
}

// Prepare builds the binaries that tests use for the given versions.
func Prepare(ctx context.Context, b *build.Builder, versions ...string) error {
	for _, version := range versions {
		names := []string{"etcd", "etcdutl"}
		switch version {
		case V3_4, V3_7_3:
			names = names[:1]
		case V3_7:
			names = append(names, "etcdctl")
		}
		for _, name := range names {
			if _, err := b.EtcdProgram(ctx, version, name); err != nil && !errors.Is(err, build.ErrNotPackaged) {
				return err
			}
		}
	}
	return nil
}
