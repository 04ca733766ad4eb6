package recreate

import (
	"encoding/base64"
	"testing"
)

func TestSecretCutterKeepsKnownText(t *testing.T) {
	cut := secretCutter(map[string]any{
		"metadata": map[string]any{"name": "postgres-login", "namespace": "postgres"},
		"data":     map[string]any{"users": base64.StdEncoding.EncodeToString([]byte("postgres\nsupport"))},
	})
	const known = `secrets "postgres-login" in "postgres": the webhook does not support dry run: `
	if got, want := cut.Replace(known+"postgres, support"), known+"«cut out», «cut out»"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}
