package notify

import (
	"cmp"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/url"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Resolves reports whether the event resolves an alert.
func (e Event) Resolves() bool {
	return strings.HasSuffix(e.Event, "recovery") || e.Event == "log-current"
}

func (e Event) isInformational() bool {
	return e.Event == "test" || e.Event == "healed" || e.Event == "fenced" && e.Severity == ""
}

// maxLine is the smallest message size limit among the chat services, in bytes.
const maxLine = 2000

// chatLine formats the event for a chat service. It starts with "Salvor", which can serve as a bot's
// keyword. Angle brackets are replaced, because Slack and Feishu use them to mention users.
func (e Event) chatLine() string {
	mark := "✗"
	if e.Resolves() || e.isInformational() {
		mark = "✓"
	}
	text := strings.NewReplacer("<", "‹", ">", "›").Replace(fmt.Sprintf("Salvor %s %s: %s (%s)", mark, e.Cluster, e.Text, e.Agent))
	return cut(text, maxLine)
}

// cut shortens a text to at most limit bytes.
func cut(text string, limit int) string { return strings.ToValidUTF8(text[:min(len(text), limit)], "") }

type object = map[string]any

// requests returns the URL, and the bodies to post to it in order.
func (e Event) requests(format cluster.WebhookFormat, to, secret string) (string, []any, error) {
	if format == cluster.PagerDuty {
		to, key, err := pagerDutyRoute(to, secret)
		return to, e.pagerDutyEvents(key), err
	}
	to, body := e.request(format, to, secret, time.Now())
	return to, []any{body}, nil
}

// request returns the URL and body in a service's format, signed if there is a secret.
func (e Event) request(format cluster.WebhookFormat, to, secret string, now time.Time) (string, any) {
	switch format {
	case cluster.Alertmanager:
		return to, e.alertmanagerBody()
	case cluster.Slack:
		return to, object{"text": strings.ReplaceAll(e.chatLine(), "&", "&amp;"), "mrkdwn": false}
	case cluster.Teams:
		return to, teamsBody(e.chatLine())
	case cluster.Feishu:
		body := object{"msg_type": "text", "content": object{"text": e.chatLine()}}
		if at := fmt.Sprint(now.Unix()); secret != "" {
			body["timestamp"], body["sign"] = at, sign(at+"\n"+secret, "")
		}
		return to, body
	case cluster.DingTalk, cluster.WeCom:
		if at := fmt.Sprint(now.UnixMilli()); secret != "" && format == cluster.DingTalk {
			to += "&timestamp=" + at + "&sign=" + url.QueryEscape(sign(secret, at+"\n"+secret))
		}
		return to, object{"msgtype": "text", "text": object{"content": e.chatLine()}}
	}
	return to, e
}

// teamsBody returns a message with an Adaptive Card. Unlike a TextBlock, a TextRun is not read as Markdown.
func teamsBody(text string) object {
	block := object{"type": "RichTextBlock", "inlines": []object{{"type": "TextRun", "text": text}}}
	card := object{"type": "AdaptiveCard", "version": "1.2", "body": []object{block}}
	return object{"type": "message", "attachments": []object{{"contentType": "application/vnd.microsoft.card.adaptive", "content": card}}}
}

func sign(key, text string) string {
	mac := hmac.New(sha256.New, []byte(key))
	mac.Write([]byte(text))
	return base64.StdEncoding.EncodeToString(mac.Sum(nil))
}

// responseError returns the error from chat services that report errors with HTTP status 200. DingTalk
// and WeCom limit the rate per minute, so only a negative code, which means busy, is worth a retry there.
// Feishu also has a limit per second.
func responseError(format cluster.WebhookFormat, answer io.Reader) (retry bool, err error) {
	var reply struct {
		ErrCode, Code int
		ErrMsg, Msg   string
	}
	chat := format == cluster.DingTalk || format == cluster.Feishu || format == cluster.WeCom
	if chat && json.NewDecoder(io.LimitReader(answer, 1<<16)).Decode(&reply) == nil && cmp.Or(reply.ErrCode, reply.Code) != 0 {
		return reply.ErrCode < 0 || format == cluster.Feishu, i18n.Errorf("call webhook: the service returned error %d: %s", cmp.Or(reply.ErrCode, reply.Code), reply.ErrMsg+reply.Msg)
	}
	return false, nil
}
