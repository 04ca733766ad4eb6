package browser

import (
	"os"
	"path/filepath"

	"github.com/chromedp/cdproto/emulation"
	"github.com/chromedp/chromedp"
)

const phoneWidth, phoneHeight = 390, 844

// unnamedControls returns the controls that a screen reader cannot name.
const unnamedControls = `return [...e.querySelectorAll("a[href], button, summary, select, textarea, input:not([type=hidden])")]
	.filter((c) => c.checkVisibility() && !c.closest("[aria-hidden=true]"))
	.filter((c) => ![
		c.getAttribute("aria-label"), c.getAttribute("aria-labelledby"), c.getAttribute("title"), c.labels?.[0]?.textContent,
		c.matches("a, button, summary") ? c.textContent : "", c.querySelector("[aria-label]")?.ariaLabel, c.querySelector("img")?.alt,
	].some((name) => name?.trim()))
	.map((c) => c.outerHTML)`

// Capture checks that the page fits a phone and that its controls have names. If SALVOR_SCREENSHOTS
// names a directory, it saves NAME.html, NAME-light.png, NAME-dark.png and NAME-phone.png there.
func (b *Browser) Capture(name string) {
	b.t.Helper()
	for _, control := range query[[]string](b, "body", unnamedControls) {
		b.t.Errorf("%s: a control has no accessible name: %s", name, control)
	}
	b.save(name+".html", func() []byte { return []byte(b.HTML()) })
	b.screenshot(name+"-dark.png", "dark")
	b.screenshot(name+"-light.png", "light")
	must(b, chromedp.EmulateViewport(phoneWidth, phoneHeight))
	if width := query[int](b, "html", "return e.scrollWidth"); width > phoneWidth {
		b.t.Errorf("%s: the page is %d px wide on a screen of %d px", name, width, phoneWidth)
	}
	if query[bool](b, "html", `return e.querySelector("#rights")?.checkVisibility() === false`) {
		b.t.Errorf("%s: a phone does not show whether the session is read-only", name)
	}
	b.screenshot(name+"-phone.png", "light")
	must(b, chromedp.EmulateViewport(desktopWidth, desktopHeight))
}

func (b *Browser) screenshot(file, scheme string) {
	b.t.Helper()
	b.save(file, func() []byte {
		media := emulation.SetEmulatedMediaParams{Features: []*emulation.MediaFeature{{Name: "prefers-color-scheme", Value: scheme}}}
		if _, err := chromedp.Call(b.ctx, emulation.SetEmulatedMedia, media); err != nil {
			b.t.Fatal(err)
		}
		return must(b, chromedp.FullScreenshot(100)) // this quality selects PNG
	})
}

func (b *Browser) save(file string, content func() []byte) {
	b.t.Helper()
	dir := os.Getenv("SALVOR_SCREENSHOTS")
	if dir == "" {
		return
	}
	if err := os.MkdirAll(dir, 0o755); err != nil {
		b.t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, file), content(), 0o644); err != nil {
		b.t.Fatal(err)
	}
}
