package command

import (
	"strings"
	"testing"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// TestExplainID checks that a member ID copied from etcdctl's JSON output is recognized and
// explained, in both languages.
func TestExplainID(t *testing.T) {
	for _, lang := range []i18n.Language{i18n.English, i18n.Chinese} {
		rounded, ok := explainID("18051144144060471000")
		if got := rounded.In(lang); !ok || !strings.Contains(got, "jq") || !strings.Contains(got, "member not found") {
			t.Errorf("%s: got %q, want a warning about rounding by jq", lang, got)
		}
		exact, ok := explainID("18051144144060470833")
		if got := exact.In(lang); !ok || !strings.Contains(got, "fa828bf5c018d631") || strings.Contains(got, "jq") {
			t.Errorf("%s: got %q, want the hexadecimal ID and no warning about jq", lang, got)
		}
	}
	if text, ok := explainID("etcd-wal-damaged"); ok {
		t.Errorf("got %q for a finding code, want no explanation", text)
	}
}
