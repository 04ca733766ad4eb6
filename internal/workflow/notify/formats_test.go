package notify

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

func TestWebhookFormats(t *testing.T) {
	e := Event{Event: "finding", Cluster: "prod", Agent: "a", Text: "<!channel> & co", Subject: "disk-full m1", At: time.Unix(1700000000, 0).UTC()}
	const line = `"Salvor ✗ prod: ‹!channel› \u0026 co (a)"`
	for format, want := range map[cluster.WebhookFormat]string{ // the signatures were computed independently, in Python
		cluster.Slack: `u?t=1 {"mrkdwn":false,"text":` + strings.Replace(line, "0026", "0026amp;", 1) + `}`,
		cluster.Teams: `u?t=1 {"attachments":[{"content":{"body":[{"inlines":[{"text":` + line + `,"type":"TextRun"}],"type":"RichTextBlock"}],` +
			`"type":"AdaptiveCard","version":"1.2"},"contentType":"application/vnd.microsoft.card.adaptive"}],"type":"message"}`,
		cluster.WeCom:    `u?t=1 {"msgtype":"text","text":{"content":` + line + `}}`,
		cluster.DingTalk: `u?t=1&timestamp=1700000000000&sign=OuzzJR5%2BxZ4%2FEYwqtNt6sMYZQMTa%2FHEGvc9miJe7XzY%3D {"msgtype":"text","text":{"content":` + line + `}}`,
		cluster.Feishu:   `u?t=1 {"content":{"text":` + line + `},"msg_type":"text","sign":"fiWS2+gh28DOydAv7hzONH/mDn9+b1Y4Y5ivXWXy8vA=","timestamp":"1700000000"}`,
	} {
		to, body := e.request(format, "u?t=1", "secret", e.At)
		if b, _ := json.Marshal(body); to+" "+string(b) != want {
			t.Errorf("%s: got %s %s, want %s", format, to, b, want)
		}
	}
	for begins, ends := range map[string]string{"failure": "recovery", "target-failure": "target-recovery", "log-gap": "log-current", "finding": "finding-recovery"} {
		a, b := Event{Event: begins}.alertmanagerBody()[0], Event{Event: ends}.alertmanagerBody()[0]
		if !reflect.DeepEqual(a["labels"], b["labels"]) || a["endsAt"].(time.Time).IsZero() || !b["endsAt"].(time.Time).IsZero() {
			t.Errorf("%v does not resolve %v", b, a)
		}
	}
}

func TestWebhookDetectsErrorWithStatus200(t *testing.T) {
	s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		fmt.Fprint(w, map[bool]string{true: `{"errcode":0,"errmsg":"ok"}`, false: `{"errcode":310000,"errmsg":"sign not match"}`}[r.URL.Query().Has("sign")])
	}))
	defer s.Close()
	file := filepath.Join(t.TempDir(), "hook")
	for text, want := range map[string]string{"\ufeff" + s.URL + "?t=1\r\nsecret\r\n": "<nil>", s.URL: "sign not match"} {
		if err := errors.Join(os.WriteFile(file, []byte(text), 0o600), Webhook(file, cluster.DingTalk)(t.Context(), Event{})); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%q: got %v, want %s", text, err, want)
		}
	}
}

func TestInformationalAlertExpiresSoon(t *testing.T) {
	for _, c := range []struct {
		Event
		good bool
	}{{Event{Event: "healed"}, true}, {Event{Event: "fenced"}, true}, {Event{Event: "fenced", Severity: "critical"}, false}, {Event{Event: "heal"}, false}} {
		end, _ := c.alertmanagerBody()[0]["endsAt"].(time.Time)
		if strings.Contains(c.chatLine(), "✓") != c.good || end.Sub(c.At) < time.Hour != c.good {
			t.Errorf("%+v: %s, until %s", c, c.chatLine(), end)
		}
	}
}

func TestWebhookRejectsRedirectToGet(t *testing.T) {
	t.Parallel()
	mux := http.NewServeMux()
	mux.Handle("/login", http.RedirectHandler("/", http.StatusFound))
	mux.Handle("/moved", http.RedirectHandler("/", http.StatusPermanentRedirect))
	mux.HandleFunc("/", func(http.ResponseWriter, *http.Request) {})
	s := httptest.NewServer(mux)
	defer s.Close()
	file := filepath.Join(t.TempDir(), "hook")
	for path, want := range map[string]string{"/login": "302 Found", "/moved": "<nil>"} {
		if err := errors.Join(os.WriteFile(file, []byte(s.URL+path), 0o600), Webhook(file, cluster.Slack)(t.Context(), Event{})); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%s: %v, want %s", path, err, want)
		}
	}
}
