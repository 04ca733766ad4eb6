package redact

import (
	"strings"
	"testing"
)

// TestPrefiltersKeepResults compares redactText with running every expression, on secrets that
// have each byte in turn removed, replaced or preceded by another.
func TestPrefiltersKeepResults(t *testing.T) {
	for _, secret := range []string{
		"abcdef.0123456789abcdef", "db:5432:app:bob:x1", "*:*:*:*:x1", "bob:x1@tcp(db)", "user add bob:x1",
		"login -p x1", "mysql -px1", "7z a -px1", "zip -P x1", "Authorization: token x1",
		"{SSHA}abcdefgh", "{MD5}abcdefgh", "{CRYPT}abcdefgh",
		"/webhook/send?key=x1", "/bot/v2/hook/x1", "/api/webhooks/1/x1", "telegram.org/bot1:x1",
	} {
		if got := redactText(strings.Repeat("a line\n", 500) + secret); !strings.Contains(got, redacted) {
			t.Errorf("%q is not redacted at the end of a log", secret)
		}
		for i := range len(secret) {
			for _, c := range append(strings.Split(" \t\n\r\f\v\"'\\:@/.*-_0aZé", ""), "") {
				for _, text := range []string{secret[:i] + c + secret[i:], secret[:i] + c + secret[i+1:], secret[:i+1] + c} {
					want := text
					for _, f := range secretPatterns() {
						want = f.redact(want)
					}
					if got, want := redactText(text), redactNamed(want); got != want {
						t.Errorf("%q: got %q, want %q", text, got, want)
					}
				}
			}
		}
	}
}
