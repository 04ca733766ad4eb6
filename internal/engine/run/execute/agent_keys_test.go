package execute

import (
	"errors"
	"os"
	"path/filepath"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/action"
	"github.com/salvor-project/salvor/internal/repair/hostfiles"
)

func TestEraseKeysFindsTheCopies(t *testing.T) {
	h := cluster.Host{Name: "cp", StateDir: t.TempDir()}
	env, dir := Env{Config: cluster.Config{Hosts: []cluster.Host{h}}, Host: h.Name}, t.TempDir()
	key, passphrase := filepath.Join(dir, "agent.key"), filepath.Join(dir, "passphrase")
	replaced := func(caseName, path string) string { return filepath.Join(h.StateDir, "replaced", caseName, path) }
	files := []struct {
		path, content string
		stays         bool
	}{
		{key, "new key", false},
		{replaced("1", key), "old key", false},
		{filepath.Join(h.FetchedPath(), "2", hostfiles.Digest([]byte("new key"))), "new key", false},
		{passphrase, "new words", false},
		{replaced("2.undone", passphrase), "new words", false},
		{replaced("1", passphrase), "old words", true},
		{replaced("1", filepath.Join(dir, "salvor.yaml")), "settings", true},
	}
	for _, f := range files {
		if err := errors.Join(os.MkdirAll(filepath.Dir(f.path), 0o700), os.WriteFile(f.path, []byte(f.content), 0o600)); err != nil {
			t.Fatal(err)
		}
	}
	a := action.EraseKeys{Paths: []string{key, passphrase}}
	for _, want := range []action.State{action.No, action.Yes} {
		if got, _, err := (eraseKeys{a}).done(t.Context(), env); got != want || err != nil {
			t.Fatalf("got state %v, %v; want %v", got, err, want)
		}
		if _, err := (eraseKeys{a}).do(t.Context(), env, nil); err != nil {
			t.Fatal(err)
		}
	}
	for _, f := range files {
		if _, err := os.Stat(f.path); (err == nil) != f.stays {
			t.Errorf("%s: got %v, want it to stay: %t", f.path, err, f.stays)
		}
	}
}
