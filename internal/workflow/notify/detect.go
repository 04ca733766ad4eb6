package notify

import (
	"net/url"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/userfile"
)

// FormatOf returns the format of the service that a webhook's URL belongs to, or "" for an unknown one.
func FormatOf(u *url.URL) cluster.WebhookFormat {
	switch {
	case strings.HasSuffix(u.Path, "/api/v2/alerts"):
		return cluster.Alertmanager
	case strings.HasSuffix(u.Path, "/v2/enqueue"):
		return cluster.PagerDuty
	}
	for format, domains := range map[cluster.WebhookFormat][]string{
		cluster.Slack:    {"hooks.slack.com"},
		cluster.DingTalk: {"oapi.dingtalk.com"},
		cluster.Feishu:   {"open.feishu.cn", "open.larksuite.com"},
		cluster.WeCom:    {"qyapi.weixin.qq.com"},
		cluster.Teams:    {"api.powerplatform.com", "logic.azure.com", "webhook.office.com"},
	} {
		for _, domain := range domains {
			if strings.HasSuffix("."+strings.ToLower(u.Hostname()), "."+domain) {
				return format
			}
		}
	}
	return ""
}

// Validate reports whether the content of a webhook file lacks something that its format needs.
func Validate(content []byte, format cluster.WebhookFormat) error {
	to, secret := splitFile(string(userfile.Decode(content)))
	_, _, err := Event{}.requests(format, to, secret)
	return err
}
