package casefile

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// A new directory records its format, and one without the file is version 1. A newer or invalid
// version is rejected.
func TestFormat(t *testing.T) {
	f, err := Create(t.TempDir(), "case")
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Write(PlanFile, struct{}{}); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(f.Path(FormatFile)); err != nil || string(b) != "{\"format\":1}\n" {
		t.Fatalf("a new directory has %q, %v; want format 1", b, err)
	}
	for content, want := range map[string]string{
		`{"format":1}`:  "",
		`{"format":2}`:  "a newer Salvor wrote it (format 2; this version reads up to 1)",
		`{"format":0}`:  "has no valid version",
		`{"format":"1"`: "has no valid version",
	} {
		if err := os.WriteFile(f.Path(FormatFile), []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
		_, err := Open(f.Dir)
		if errors.Is(err, ErrFormat) != (want != "") || (err == nil) != (want == "") || err != nil && !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want %q", content, err, want)
		}
	}
	if err := os.Remove(f.Path(FormatFile)); err != nil {
		t.Fatal(err)
	}
	if _, err := Open(f.Dir); err != nil {
		t.Errorf("without %s, as the first released version left it: %v", FormatFile, err)
	}
}
