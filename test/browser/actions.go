package browser

import (
	"fmt"
	"time"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"github.com/salvor-project/salvor/test/wait"
)

// Keys for Press.
const (
	Tab   = kb.Tab
	Enter = kb.Enter
)

// Open loads a URL.
func (b *Browser) Open(url string) {
	b.t.Helper()
	must(b, chromedp.Navigate(url))
}

// URL returns the address of the current page.
func (b *Browser) URL() string {
	b.t.Helper()
	return query[string](b, "html", "return location.href")
}

// Eval returns the value of a JavaScript expression, or of its promise, as decoded JSON.
func (b *Browser) Eval(expression string) any {
	b.t.Helper()
	return must(b, chromedp.Evaluate[any](expression, chromedp.EvalAwaitPromise))
}

// WaitFor waits until an element matches a CSS selector.
func (b *Browser) WaitFor(selector string) {
	b.t.Helper()
	query[bool](b, selector, "return true")
}

// WaitForText waits until the page shows text.
func (b *Browser) WaitForText(text string) {
	b.t.Helper()
	query[bool](b, "body", fmt.Sprintf("if (e.innerText.includes(%q)) return true", text))
}

// Text waits for an element and returns its visible text.
func (b *Browser) Text(selector string) string {
	b.t.Helper()
	return query[string](b, selector, "return e.innerText ?? e.textContent")
}

// HTML returns the whole document.
func (b *Browser) HTML() string {
	b.t.Helper()
	return "<!doctype html>\n" + query[string](b, "html", "return e.outerHTML")
}

// Click waits for a visible element and clicks it with the mouse. It does not wait for the next page.
func (b *Browser) Click(selector string) {
	b.t.Helper()
	for last := range wait.Attempts() {
		at := query[[2]float64](b, selector, aimClick)
		must(b, chromedp.MouseClickXY(at[0], at[1]))
		if !query[bool](b, "html", "return window.clickMissed === true") {
			return
		}
		if last {
			b.t.Fatalf("%s moved before every click", selector)
		}
	}
}

// aimClick returns the center of an element. If an update of the page then moves the element away, the
// click is canceled and recorded as missed.
const aimClick = `e.scrollIntoView({block: "center"});
	const box = e.getClientRects()[0];
	if (!box || !e.checkVisibility()) return;
	addEventListener("click", (click) => {
		const now = e.getClientRects()[0];
		window.clickMissed = !e.contains(click.target) && (now?.x !== box.x || now?.y !== box.y);
		if (window.clickMissed) click.preventDefault();
	}, {capture: true, once: true});
	return [box.x + box.width / 2, box.y + box.height / 2]`

// Type waits for a field and types text over its content.
func (b *Browser) Type(selector, text string) {
	b.t.Helper()
	query[bool](b, selector, "e.focus(); e.select?.(); if (document.activeElement === e) return true")
	b.Press(text)
}

// Press sends keys to the element that has the focus.
func (b *Browser) Press(keys string) {
	b.t.Helper()
	must(b, chromedp.KeyEvent(keys))
}

// query runs a function body on the first element e that matches selector, until it returns a
// value. It continues across navigations.
func query[T any](b *Browser, selector, body string) (value T) {
	b.t.Helper()
	script := fmt.Sprintf(`[document.querySelector(%q)].filter((e) => e && document.readyState === "complete")
		.map((e) => { %s }).filter((value) => value !== undefined)`, selector, body)
	for last := range wait.Attempts() {
		values, err := try(b, chromedp.Evaluate[[]T](script))
		if err == nil && len(values) > 0 {
			return values[0]
		}
		if last {
			b.t.Fatalf("waiting for %s {%s} (error: %v). The page shows:\n%v", selector, body, err, b.Eval("document.body.innerText"))
		}
		time.Sleep(20 * time.Millisecond) // each attempt costs the browser a layout
	}
	return value
}
