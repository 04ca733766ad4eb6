package cli

import (
	"encoding/json"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/cli/command"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/workflow/objects/objectstest"
)

// TestKeysOfAnySource checks that ls and get return the same keys and bytes from every kind of source.
func TestKeysOfAnySource(t *testing.T) {
	w := objectstest.New(t)
	w.Backup()
	vault := []string{"--target", w.Config.Vault.Targets[0].Dir, "--identity", w.Config.Vault.Identity}
	keys := func(source string, flags ...string) []string {
		t.Helper()
		r := runInProcess(t, append([]string{"snapshot", "ls", source, "-o", "json"}, flags...)...)
		var list command.KeyList
		if err := json.Unmarshal([]byte(r.out), &list); err != nil || r.code != exit.OK {
			t.Fatalf("%s: exit code %d, %v: %s", source, r.code, err, r.err)
		}
		var out []string
		for _, k := range list.Keys {
			out = append(out, k.Key)
		}
		return out
	}
	const secret = "secrets/shop/password"
	snapshot := w.Snapshot()
	want, sealed := keys(snapshot), runInProcess(t, "snapshot", "get", snapshot, secret, "--raw").out
	if len(want) < 10 || sealed == "" {
		t.Fatalf("%v, %q", want, sealed)
	}
	for source, flags := range map[string][]string{"vault:newest": vault, w.Aside(): nil, w.DataDir(): nil} {
		if got := keys(source, flags...); !slices.Equal(got, want) {
			t.Errorf("%s: %v\nwant %v", source, got, want)
		}
		if r := runInProcess(t, append([]string{"snapshot", "get", source, secret, "--raw"}, flags...)...); r.out != sealed || r.code != exit.OK {
			t.Errorf("%s: exit code %d: %q: %s", source, r.code, r.out, r.err)
		}
	}
	aside := w.Aside()
	for _, command := range [][]string{{"inspect"}, {"check"}, {"salvage", "--to", filepath.Join(t.TempDir(), "s.db")}} {
		if r := runInProcess(t, append(append([]string{"snapshot"}, command...), aside)...); r.code != exit.OK && !strings.Contains(r.out, "L2  passed") { // its synthetic objects may fail L3
			t.Errorf("%s of a renamed member directory: exit code %d: %s%s", command[0], r.code, r.out, r.err)
		}
	}
	if r := runInProcess(t, "snapshot", "ls", filepath.Join(t.TempDir(), "none")); r.code != exit.Error {
		t.Errorf("exit code %d: %s", r.code, r.err)
	}
}
