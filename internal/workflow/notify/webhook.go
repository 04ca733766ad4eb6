package notify

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/url"
	"os"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/logging"
	"github.com/salvor-project/salvor/internal/base/wait"
)

// Webhook returns a function that posts an event to the URL in a file, with up to three
// attempts. An optional second line is the signing secret. Errors never include the URL, which is
// itself a secret.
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
		to, secret, _ := strings.Cut(strings.Trim(string(b), "\ufeff \t\r\n"), "\n")
		to, message := e.request(format, strings.TrimSpace(to), strings.TrimSpace(secret), time.Now())
		body, err := json.Marshal(message)
		if err != nil {
			return i18n.Errorf("encode webhook event: %w", err)
		}
		for try := range 3 {
			if err = wait.Sleep(ctx, time.Duration(try)*time.Second); err != nil {
				return err
			}
			if err = post(ctx, client, format, to, body); err == nil {
				return nil
			}
		}
		return err
	}
}

func post(ctx context.Context, client *http.Client, format cluster.WebhookFormat, to string, body []byte) (err error) {
	defer logging.Trace(ctx, "webhook", "format", format)(&err) // the URL is a secret
	req, err := http.NewRequestWithContext(ctx, http.MethodPost, to, bytes.NewReader(body))
	if err != nil {
		return i18n.Errorf("call webhook: the file does not contain a valid URL")
	}
	req.Header.Set("Content-Type", "application/json")
	res, err := client.Do(req)
	var failed *url.Error
	if errors.As(err, &failed) {
		err = failed.Err
	}
	if err != nil {
		return i18n.Errorf("call webhook: %w", err)
	}
	defer res.Body.Close()
	if res.StatusCode >= 300 {
		return i18n.Errorf("call webhook: the server returned %s", res.Status)
	}
	return responseError(format, res.Body)
}
