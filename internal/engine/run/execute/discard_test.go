package execute

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/engine/run/internal/permit"
	"github.com/salvor-project/salvor/internal/host/node/nodetest"
)

// Discard refuses every path that does not contain the case name.
func TestDiscardRequiresCaseNameInPath(t *testing.T) {
	dir := t.TempDir()
	make := func(name string) string {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Join(path, "member"), 0o700); err != nil {
			t.Fatal(err)
		}
		return path
	}
	live, aside, other := make("etcd"), make("etcd.salvor-case-1"), make("etcd.salvor-case-2")
	for _, a := range []action.Discard{
		{Path: live, Case: "case-1"},
		{Path: other, Case: "case-1"},
		{Path: live, Case: ""},
		{Path: "", Case: "case-1"},
		{Path: aside + "/../etcd", Case: "case-1"},
		{Path: "etcd.salvor-case-1", Case: "case-1"},
	} {
		t.Chdir(dir)
		if _, err := Do(t.Context(), permit.Grant(), Env{}, a, nil); err == nil || !strings.Contains(err.Error(), "refusing to delete") {
			t.Errorf("%+v: got %v, want a refusal", a, err)
		}
		for _, path := range []string{live, aside, other} {
			if _, err := os.Stat(path); err != nil {
				t.Fatalf("%+v has deleted %s", a, path)
			}
		}
	}
	mine, cache := action.Discard{Path: aside, Case: "case-1"}, nodetest.Write(t, checksum.Path(aside), "{}")
	for _, before := range []action.State{action.No, action.Yes} {
		if got, _, err := Done(t.Context(), Env{}, mine); got != before || err != nil {
			t.Errorf("done is %s (%v), want %s", got, err, before)
		}
		if _, err := Do(t.Context(), permit.Grant(), Env{}, mine, nil); err != nil {
			t.Fatal(err)
		}
	}
	if _, err := os.Stat(cache); err == nil {
		t.Errorf("%s was left behind", cache)
	}
	if _, err := os.Stat(live); err != nil {
		t.Error(err)
	}
}
