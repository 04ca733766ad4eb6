package fleet

import (
	"net/url"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
)

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func writeFile(t testing.TB, path, content string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o700))
	must(t, os.WriteFile(path, []byte(content), 0o600))
}

func TestList(t *testing.T) {
	dir := t.TempDir()
	if _, err := List(dir); err == nil {
		t.Error("an empty directory was accepted")
	}
	for _, name := range []string{"a.yaml", "b.yml", "c/salvor.yaml", "twin.yaml", "twin/salvor.yaml", "北京.yaml", "上海.yaml",
		"..2026/mounted.yaml", "..2026/salvor.yaml", "README.md", "keys/other.yaml", ".hidden.yaml"} {
		writeFile(t, filepath.Join(dir, name), "")
	}
	for link, to := range map[string]string{"..data": "..2026", "mounted.yaml": "..data/mounted.yaml", "linked": "c", "broken.yaml": "gone"} {
		must(t, os.Symlink(to, filepath.Join(dir, link)))
	}
	entries, err := List(dir)
	must(t, err)
	got, ids := map[string]string{}, map[string]bool{}
	for _, e := range entries {
		if ids[e.ID] || url.PathEscape(e.ID) != e.ID {
			t.Errorf("ID %q is used twice or needs escaping", e.ID)
		}
		ids[e.ID] = true
		got[strings.TrimPrefix(e.Path, dir+"/")] = strings.SplitAfter(e.ID, "~")[0]
	}
	want := map[string]string{"a.yaml": "a", "b.yml": "b", "c/salvor.yaml": "c", "twin.yaml": "twin~", "twin/salvor.yaml": "twin~",
		"北京.yaml": "_~", "上海.yaml": "_~", "mounted.yaml": "mounted", "linked/salvor.yaml": "linked", "broken.yaml": "broken"}
	if diff := cmp.Diff(want, got); diff != "" {
		t.Error(diff)
	}
}
