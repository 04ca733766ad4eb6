// Package browser drives a headless Chromium that can reach only the loopback interface. A script
// error, a dialog or a violation of the content security policy fails the test.
package browser

import (
	"context"
	"os"
	"strings"
	"sync"
	"testing"

	"github.com/chromedp/cdproto/page"
	"github.com/chromedp/chromedp"

	"github.com/salvor-project/salvor/test/integration"
	"github.com/salvor-project/salvor/test/wait"
)

// OtherHost is a name that the browser resolves to 127.0.0.1, and treats as another site.
const OtherHost = "other.test"

const desktopWidth, desktopHeight = 1360, 900

// Browser is a browser with one tab.
type Browser struct {
	t   testing.TB
	ctx context.Context
}

// Start starts a browser that ends with the test.
func Start(t testing.TB) *Browser {
	t.Helper()
	options := append(chromedp.DefaultExecAllocatorOptions[:], // they disable background networking
		chromedp.ExecPath(integration.Installed(t, "chromium")),
		chromedp.WSURLReadTimeout(wait.StallLimit),
		chromedp.DisableGPU,
		chromedp.Flag("no-sandbox", os.Getuid() == 0), // the sandbox does not run as root
		chromedp.Flag("accept-lang", "en"),
		chromedp.Flag("disable-component-update", true),
		chromedp.Flag("disable-quic", true),
		chromedp.Flag("no-proxy-server", true),
		chromedp.Flag("host-resolver-rules", "MAP "+OtherHost+" 127.0.0.1, MAP * ~NOTFOUND, EXCLUDE 127.0.0.1, EXCLUDE localhost"),
	)
	allocator, stopProcess := chromedp.NewExecAllocator(context.Background(), options...)
	ctx, closeTab := chromedp.NewContext(allocator)
	var watchers sync.WaitGroup
	t.Cleanup(func() {
		closeTab()
		stopProcess()
		watchers.Wait()
	})
	if err := chromedp.Do(ctx, chromedp.EmulateViewport(desktopWidth, desktopHeight)); err != nil {
		t.Fatalf("start Chromium: %v", err)
	}
	b := &Browser{t, ctx}
	b.watch(&watchers)
	return b
}

// In returns the same browser for use in a subtest.
func (b *Browser) In(t testing.TB) *Browser { return &Browser{t, b.ctx} }

func (b *Browser) watch(watchers *sync.WaitGroup) {
	messages, dialogs := chromedp.Console(b.ctx), chromedp.Events(b.ctx, page.JavascriptDialogOpening)
	watchers.Go(func() {
		for m, err := range messages {
			if err != nil {
				return
			}
			scriptError := m.IsException() || m.Type == chromedp.ConsoleError && m.Source == ""
			if scriptError || strings.Contains(m.Text, "Content Security Policy") {
				b.t.Errorf("the browser reported on %s: %s", m.URL, m)
			}
		}
	})
	watchers.Go(func() {
		for dialog, err := range dialogs {
			if err != nil {
				return
			}
			b.t.Errorf("the page opened a dialog: %q", dialog.Message)
			_, _ = chromedp.Call(b.ctx, page.HandleJavaScriptDialog, page.HandleJavaScriptDialogParams{})
		}
	})
}

func try[T any](b *Browser, action chromedp.Action[T]) (T, error) {
	ctx, cancel := context.WithTimeout(b.ctx, wait.StallLimit)
	defer cancel()
	return chromedp.Run(ctx, action)
}

func must[T any](b *Browser, action chromedp.Action[T]) T {
	b.t.Helper()
	result, err := try(b, action)
	if err != nil {
		b.t.Fatalf("browser: %v", err)
	}
	return result
}
