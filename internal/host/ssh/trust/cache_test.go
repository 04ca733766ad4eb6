package trust

import (
	"os"
	"testing"
)

func TestFilesAreParsedAgainOnlyAfterAChange(t *testing.T) {
	file := t.TempDir() + "/known_hosts"
	read := func(text string) *Hosts {
		if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
		h, err := Read(file)
		if err != nil {
			t.Fatal(err)
		}
		return h
	}
	if first, same, changed := read("# a\n"), read("# a\n"), read("# b\n"); first != same || first == changed {
		t.Errorf("got %p, %p and %p, want only the first two to be shared", first, same, changed)
	}
}
