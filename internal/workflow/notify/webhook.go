package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io"
	"net/http"
	"net/url"
	"os"
	"regexp"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/base/userfile"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// Webhook returns a function that posts an event to the URL in a file, with up to three
// attempts. An optional second line is the signing secret; for Alertmanager, each line is the URL of a
// replica. Errors never include the URL, which is itself a secret.
func Webhook(file string, format cluster.WebhookFormat) func(ctx context.Context, e Event) error {
	client := &http.Client{Timeout: 10 * time.Second, CheckRedirect: func(next *http.Request, before []*http.Request) error {
		if next.Method != http.MethodPost || len(before) >= 10 { // a GET, such as a redirect to a login page, drops the event
			return http.ErrUseLastResponse
		}
		return nil
	}}
	return func(ctx context.Context, e Event) error {
		b, err := os.ReadFile(file)
		if err != nil {
			return i18n.Errorf("read webhook: %w", err)
		}
		content := string(userfile.Decode(b))
		first, secret := splitFile(content)
		p := poster{client, format, content}
		send := func(ctx context.Context, to string) error {
			to, messages, err := e.requests(format, to, secret)
			for i := 0; err == nil && i < len(messages); i++ {
				err = p.postWithRetries(ctx, to, messages[i])
			}
			return err
		}
		if urls := replicaURLs(content); format == cluster.Alertmanager && len(urls) > 0 {
			return sendToReplicas(ctx, urls, e.Event == "test", send)
		}
		return send(ctx, first)
	}
}

// splitFile returns the first line of a webhook file, and the rest.
func splitFile(content string) (address, secret string) {
	address, secret, _ = strings.Cut(strings.TrimSpace(content), "\n")
	return strings.TrimSpace(address), strings.TrimSpace(secret)
}

// poster sends requests to one service.
type poster struct {
	client *http.Client
	format cluster.WebhookFormat
	// secrets is the content of the webhook file, which no error may quote.
	secrets string
}

const (
	attempts = 3
	// maxPause is the longest Retry-After that is waited for, because the caller has other work.
	maxPause = 30 * time.Second
	noRetry  = maxPause + 1
)

func (p poster) postWithRetries(ctx context.Context, to string, message any) error {
	body, err := json.Marshal(message)
	if err != nil {
		return i18n.Errorf("encode webhook event: %w", err)
	}
	for try := 1; ; try++ {
		pause, err := p.post(ctx, to, body)
		if err == nil || try == attempts || pause > maxPause {
			return err
		}
		if err := wait.Sleep(ctx, max(pause, time.Duration(try)*time.Second)); err != nil {
			return err
		}
	}
}

// post makes one attempt. If it fails, pause is how long to wait before the next one.
func (p poster) post(ctx context.Context, to string, body []byte) (pause time.Duration, err error) {
	defer logging.Trace(ctx, "webhook", "format", p.format)(&err) // the URL is a secret
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return noRetry, i18n.Errorf("call webhook: the file does not contain a valid URL")
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := p.client.Do(req)
	var failed *url.Error
	if errors.As(err, &failed) {
		err = failed.Err
	}
	if err != nil {
		return 0, i18n.Errorf("call webhook: %w", err)
	}
	defer res.Body.Close()
	if res.StatusCode >= 300 {
		return pauseAfter(res), i18n.Errorf("call webhook: the server returned %s", p.describe(res))
	}
	retry, err := responseError(p.format, res.Body)
	if retry {
		return 0, err
	}
	return noRetry, err
}

// describe returns a response's status and the start of its body. Servers quote the request, so every
// word of the webhook file that is long enough to be a token is hidden.
func (p poster) describe(res *http.Response) string {
	const maxReason = 300
	body, _ := io.ReadAll(io.LimitReader(res.Body, 1<<16)) // the status alone will do
	reason := strings.Join(strings.Fields(string(body)), " ")
	if path := res.Request.URL.RequestURI(); path != "/" {
		reason = strings.ReplaceAll(reason, path, "…")
	}
	for _, word := range regexp.MustCompile(`[\w-]{8,}`).FindAllString(p.secrets, -1) {
		if word != "routing_key" {
			reason = strings.ReplaceAll(reason, word, "…")
		}
	}
	if reason == "" {
		return res.Status
	}
	return res.Status + ": " + cluster.PrintableLine(cut(reason, maxReason))
}

// pauseAfter returns how long to wait after a failed request. One that was rejected is not repeated.
func pauseAfter(res *http.Response) time.Duration {
	temporary := res.StatusCode >= 500 || res.StatusCode == http.StatusRequestTimeout || res.StatusCode == http.StatusTooManyRequests
	if !temporary {
		return noRetry
	}
	return retryAfter(res.Header.Get("Retry-After"))
}

// retryAfter parses a number of seconds or a date (RFC 9110, 10.2.3). It returns 0 for anything else.
func retryAfter(header string) time.Duration {
	if at, err := http.ParseTime(header); err == nil {
		return time.Until(at)
	}
	seconds, _ := strconv.ParseUint(header, 10, 32)
	return time.Duration(seconds) * time.Second
}
