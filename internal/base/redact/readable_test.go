package redact_test

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/salvor-project/salvor/internal/base/redact"
)

// TestDiagnosesStayReadable checks that Secrets changes nothing in the captured failures, whose secrets
// have already been removed.
func TestDiagnosesStayReadable(t *testing.T) {
	files, err := filepath.Glob("../../engine/diagnose/testdata/captured/*.json")
	if err != nil || len(files) < 50 {
		t.Fatalf("%d captured failures: %v", len(files), err)
	}
	for _, f := range files {
		b, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		got := redact.Secrets(b)
		if !json.Valid(got) {
			t.Errorf("%s is no longer valid JSON", f)
		}
		if bytes.Equal(got, b) {
			continue
		}
		was, is := bytes.Split(b, []byte("\n")), bytes.Split(got, []byte("\n"))
		for i := range was {
			if i < len(is) && !bytes.Equal(was[i], is[i]) {
				t.Errorf("%s: %s\nbecomes %s", filepath.Base(f), was[i], is[i])
			}
		}
	}
}

// TestPagesStayReadable checks that prose about passwords and tokens is not redacted.
func TestPagesStayReadable(t *testing.T) {
	for _, f := range []string{"../../../docs/reference/failures.md", "../../../docs/develop/pitfalls.md", "../../../README.md", "../../../ARCHITECTURE.md"} {
		b, err := os.ReadFile(f)
		if err != nil {
			t.Fatal(err)
		}
		got := redact.Secrets(b)
		for _, at := range regexp.MustCompile(`«cut out»`).FindAllIndex(got, -1) {
			t.Errorf("%s: …%s…", f, got[max(0, at[0]-80):min(len(got), at[1]+30)])
		}
	}
}

func TestNeighborsOfSecretsStayReadable(t *testing.T) {
	for text, want := range map[string]string{
		"replay vault:newest@end failed":                                     "replay vault:newest@end failed",
		"open vault:20261231T065509Z-a85dced3@end":                           "open vault:20261231T065509Z-a85dced3@end",
		`{"env": "PASSWORD=aHVu\ndGVyMg=="}`:                                 `{"env": "PASSWORD=«cut out»"}`,
		`{"app.properties": "password=two words\nworkers=8\ntoken=hunter2"}`: `{"app.properties": "password=«cut out»\nworkers=8\ntoken=«cut out»"}`,
		"dial vault:hunter2@db":                                              "dial vault:«cut out»@db",
		`{"app.properties": "password=hunter2\nworkers=8"}`:                  `{"app.properties": "password=«cut out»\nworkers=8"}`,
	} {
		if got := string(redact.Secrets([]byte(text))); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
