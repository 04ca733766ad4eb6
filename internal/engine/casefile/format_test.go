package casefile

import (
	"errors"
	"os"
	"strings"
	"testing"
)

// A folder says its format, one of the first version says nothing, and one that
// is newer, or says nonsense, is not guessed at.
func TestFormat(t *testing.T) {
	f, err := Create(t.TempDir(), "case")
	if err != nil {
		t.Fatal(err)
	}
	if err := f.Write(PlanFile, struct{}{}); err != nil {
		t.Fatal(err)
	}
	if b, err := os.ReadFile(f.Path(FormatFile)); err != nil || string(b) != "{\"format\":1}\n" {
		t.Fatalf("a new folder says %q, %v; want format 1", b, err)
	}
	for content, want := range map[string]string{
		`{"format":1}`:  "",
		`{"format":2}`:  "a newer Salvor wrote it (format 2, this one reads up to 1)",
		`{"format":0}`:  "does not say which one",
		`{"format":"1"`: "does not say which one",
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
