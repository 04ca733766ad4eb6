package cli

import (
	"encoding/json"
	"io/fs"
	"path/filepath"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

func TestExport(t *testing.T) {
	w := objectstest.New(t)
	file, directory := w.Snapshot(), filepath.Join(t.TempDir(), "a b")
	r := runInProcess(t, "export", file, "--to", directory)
	for _, want := range []string{"8 objects written to " + directory, "1 Secret omitted", "-f cluster && kubectl apply --server-side -R -f namespaces"} {
		if r.code != 0 || !strings.Contains(r.out, want) {
			t.Errorf("exit code %d: %s%s\nwant %s", r.code, r.out, r.err, want)
		}
	}
	if !strings.Contains(r.err, "MISSING   Secret shop/password: decrypt") || !strings.Contains(r.err, "--encryption-config") || !strings.Contains(r.err, "Secret shop/sealed: the key is held by a KMS plugin") {
		t.Errorf("unreadable objects are not reported: %s", r.err)
	}
	check(t, filepath.Walk(directory, func(path string, info fs.FileInfo, err error) error {
		if err == nil && info.Mode().Perm()&0o077 != 0 {
			t.Errorf("%s has mode %s, want access only for its owner", path, info.Mode())
		}
		return err
	}))
	if r := runInProcess(t, "export", file, "--to", directory); r.code != exit.Error || !strings.Contains(r.err, "an export never overwrites files") {
		t.Errorf("a second time: exit code %d: %s", r.code, r.err)
	}
	var d struct {
		Kind    string
		Written int
		Source  struct{ Revision int64 }
		Left    []struct{ ObjectKind, Name, Why string }
	}
	r = runInProcess(t, "export", file, "--to", filepath.Join(t.TempDir(), "x"), "-n", "shop", "-o", "json")
	if err := json.Unmarshal([]byte(r.out), &d); err != nil || d.Kind != "Export" || d.Written == 0 || d.Source.Revision != w.Newest || len(d.Left) == 0 {
		t.Errorf("%v: %s", err, r.out)
	}
	for _, wrong := range [][]string{{"export", file}, {"export", file, "--to", "x", "--recipient", "age1nobody"}} {
		if r := runInProcess(t, wrong...); r.code != exit.Usage {
			t.Errorf("%v: exit code %d: %s", wrong, r.code, r.err)
		}
	}
}
