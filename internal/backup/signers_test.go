package backup

import (
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"
)

func TestRecordSigners(t *testing.T) {
	key, err := GenerateIdentity(time.Now(), "a")
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "key")
	if err := os.WriteFile(file, []byte(strings.TrimSpace(string(key))), 0o600); err != nil {
		t.Fatal(err)
	}
	if added, err := RecordSigners(file, []string{"a", "b", "b"}); err != nil || !slices.Equal(added, []string{"b"}) {
		t.Errorf("added %q, %v, want only b", added, err)
	}
	key, _ = os.ReadFile(file)
	if _, err := Recipient(key); err != nil || !slices.Equal(signersIn(key), []string{"a", "b"}) {
		t.Errorf("the key names %q and parses with %v, want a and b", signersIn(key), err)
	}

	const ssh = "-----BEGIN OPENSSH PRIVATE KEY-----\n"
	if err := os.WriteFile(file, []byte(ssh), 0o600); err != nil {
		t.Fatal(err)
	}
	_, err = RecordSigners(file, []string{"a"})
	if key, _ = os.ReadFile(file); err == nil || !strings.Contains(err.Error(), "--trust a") || string(key) != ssh {
		t.Errorf("got %v and the file %q, want the flag to keep, and an unchanged SSH key", err, key)
	}
}
