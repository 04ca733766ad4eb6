package observe

import (
	"bytes"
	"context"
	"encoding/json"
	"testing"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

func TestRedactRemovesSecretsFromWhyText(t *testing.T) {
	const secret = "hunter2-x7Q"
	// The name of the secret is in the format, and its value is in a nested argument.
	fact := cluster.Unknown[int]("run %s: %v", "backup", i18n.Errorf("--password=%s was rejected", secret))
	doc, err := json.Marshal(fact)
	if err != nil {
		t.Fatal(err)
	}
	for name, in := range map[string][]byte{
		"document":   doc,
		"JSON lines": bytes.Join([][]byte{doc, doc}, []byte("\n")),
	} {
		got := Redact(in)
		if bytes.Contains(got, []byte(secret)) {
			t.Errorf("%s: Redact() = %s, want it without the secret", name, got)
		}
		if again := Redact(got); !bytes.Equal(again, got) {
			t.Errorf("%s: a second Redact() = %s, want %s", name, again, got)
		}
	}
}

func TestRedactKeepsMessagesWithoutSecrets(t *testing.T) {
	doc, err := json.Marshal(cluster.Unknown[int]("read %s: %v", "/etc/fstab", i18n.Errorf("line %d is damaged", 3)))
	if err != nil {
		t.Fatal(err)
	}
	if got := Redact(doc); !bytes.Equal(got, doc) {
		t.Errorf("Redact() = %s, want %s", got, doc)
	}
}

func TestRewordedTimeoutStaysTranslatable(t *testing.T) {
	got := explainTimeout(t.Context(), cluster.From(0, i18n.Errorf("read metrics: %w", context.DeadlineExceeded)))
	if want := "read metrics: no answer in time"; got.Why != want || got.WhyText.String() != want {
		t.Errorf("Why = %q, WhyText = %q, want %q for both", got.Why, got.WhyText, want)
	}
}
