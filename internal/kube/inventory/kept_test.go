package inventory

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/durable"
)

func TestAnInventoryIsKeptOnlyForItsUnchangedFile(t *testing.T) {
	t.Cleanup(Release)
	path, other := filepath.Join(t.TempDir(), "db"), filepath.Join(t.TempDir(), "db")
	write := func(path, content string) {
		if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	write(path, "data")
	write(other, "data")
	file, err := durable.Identify(path)
	if err != nil {
		t.Fatal(err)
	}
	in := New()
	in.Keep(file)
	if got, ok := Kept(path); !ok || got != in {
		t.Error("the inventory was not kept")
	}
	if _, ok := Kept(other); ok {
		t.Error("got the inventory of another file")
	}
	Release()
	if _, ok := Kept(path); ok {
		t.Error("got a released inventory")
	}
	in.Keep(file)
	write(path, "more data")
	if _, ok := Kept(path); ok {
		t.Error("got the inventory of a file that has changed")
	}
}
