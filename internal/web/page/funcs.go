package page

import (
	"fmt"
	"html/template"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/redact"
)

// funcs returns the functions of the templates. None returns HTML, so all results are escaped.
func (r *Request) funcs() template.FuncMap {
	return template.FuncMap{
		"request": func() *Request { return r },
		// t translates a constant format, like i18n.Textf.
		"t": func(format string, args ...any) string {
			for i, arg := range args {
				if err, ok := arg.(error); ok {
					args[i] = r.text(err)
				}
			}
			return r.text(i18n.Textf(format, args...))
		},
		"text":      r.text,
		"spans":     r.spans,
		"words":     func(v any) []string { return strings.Split(r.text(v), " ") },
		"isFlag":    func(word string) bool { return strings.HasPrefix(word, "-") },
		"hint":      i18n.Hint,
		"link":      r.Link,
		"withQuery": r.WithQuery,
		"salvor":    r.Cluster.Command,
		"withFlags": r.Cluster.WithFlags,
		"age":       func(t time.Time) string { return Age(r.Now, t).In(r.Lang) },
		"duration":  func(d time.Duration) string { return Duration(d).In(r.Lang) },
		"timestamp": func(t time.Time) string { return t.UTC().Format("2006-01-02 15:04:05 UTC") },
		"size":      i18n.Size,
	}
}

// text renders a message, an error or any other value, and makes control characters visible. Only
// errors are redacted here, because redaction would also hide names in a plan, as in "Secret shop/db".
// Log lines and objects are redacted where they are read.
func (r *Request) text(v any) string {
	switch message := v.(type) {
	case i18n.Text:
		v = message.In(r.Lang)
	case error:
		v = string(redact.Secrets([]byte(i18n.ErrorText(message).In(r.Lang))))
	}
	return cluster.Printable(fmt.Sprint(v))
}

type span struct {
	Text string
	Code bool
}

// spans splits a text at its backticks.
func (r *Request) spans(v any) (spans []span) {
	text := r.text(v)
	if strings.Count(text, "`")%2 != 0 {
		return []span{{Text: text}}
	}
	for i, part := range strings.Split(text, "`") {
		spans = append(spans, span{part, i%2 == 1})
	}
	return spans
}

// WithQuery returns the link to the current page with one query parameter changed.
func (r *Request) WithQuery(name string, value any) string {
	query := r.URL.Query()
	query.Set(name, fmt.Sprint(value))
	return r.URL.EscapedPath() + "?" + query.Encode()
}

// Age says how long before or after now t is.
func Age(now, t time.Time) i18n.Text {
	switch d := now.Sub(t).Truncate(time.Second); {
	case d > 0:
		return i18n.Textf("%s ago", Duration(d))
	case d < -firstLoadWait: // a value can be loaded after the request began
		return i18n.Textf("%s from now", Duration(-d))
	}
	return i18n.Textf("just now")
}

// Duration formats d in a single unit.
func Duration(d time.Duration) i18n.Text {
	switch {
	case d < 10*time.Second:
		return i18n.Textf("%.2g sec", d.Round(10*time.Millisecond).Seconds())
	case d < 2*time.Minute:
		return i18n.Textf("%d sec", int(d.Seconds()))
	case d < 2*time.Hour:
		return i18n.Textf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return i18n.Textf("%d hours", int(d.Hours()))
	}
	return i18n.Textf("%d {day|days}", int(d.Hours()/24))
}
