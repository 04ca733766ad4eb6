package transport_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/host/transport"
)

func TestHeldFilesEndWithTheConnection(t *testing.T) {
	state := t.TempDir()
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	file := func(dir, name string) string { return filepath.Join(state, "fetched", dir, name) }
	// fetch copies a snapshot on a connection of its own, and calls end before it closes that.
	fetch := func(dir string, end func(*transport.Client) error) {
		c, err := transport.Dial(t.Context(), transport.Local{Run: transport.Command{}.Run}, transport.DialOptions{StateDir: state})
		must(err)
		_, err = c.Hold(t.Context(), transport.Hold{Dir: dir, Snapshot: true})
		must(err)
		must(os.WriteFile(file(dir, "s.db"), []byte(dir), 0o600))
		must(end(c))
		must(c.Close())
	}
	keep := func(dir string, forSavedPlan bool) func(*transport.Client) error {
		return func(c *transport.Client) error { return c.Keep(t.Context(), dir, forSavedPlan) }
	}
	must(os.MkdirAll(file("killed", ""), 0o700))
	must(os.WriteFile(file("killed", ".salvor-scratch"), nil, 0o600))
	fetch("approved", keep("approved", false))
	fetch("started", keep("started", true))
	must(os.MkdirAll(filepath.Join(transport.CasesDir(state), "started"), 0o700))
	fetch("declined", func(*transport.Client) error { return nil })
	fetch("replaced", keep("replaced", true))
	fetch("saved", func(c *transport.Client) error {
		if err := c.Keep(t.Context(), "declined", false); err == nil {
			t.Error("got no error for keeping files that are gone")
		}
		return c.Keep(t.Context(), "saved", true)
	})
	for dir, want := range map[string]bool{"killed": false, "approved": true, "started": true, "declined": false, "replaced": false, "saved": true} {
		if _, err := os.Stat(file(dir, "")); (err == nil) != want {
			t.Errorf("%s: got %v, want it to exist: %t", dir, err, want)
		}
	}
}
