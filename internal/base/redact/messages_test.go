package redact

import (
	"bytes"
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
		got := Secrets(in)
		if bytes.Contains(got, []byte(secret)) {
			t.Errorf("%s: Secrets() = %s, want it without the secret", name, got)
		}
		if again := Secrets(got); !bytes.Equal(again, got) {
			t.Errorf("%s: a second Secrets() = %s, want %s", name, again, got)
		}
	}
}

func TestRedactKeepsMessagesWithoutSecrets(t *testing.T) {
	doc, err := json.Marshal(cluster.Unknown[int]("read %s: %v", "/etc/fstab", i18n.Errorf("line %d is damaged", 3)))
	if err != nil {
		t.Fatal(err)
	}
	if got := Secrets(doc); !bytes.Equal(got, doc) {
		t.Errorf("Secrets() = %s, want %s", got, doc)
	}
}
