package report

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Options control how text is rendered.
type Options struct {
	// Lang is the language; English when empty.
	Lang i18n.Language
	// Colour enables ANSI colors. Every mark also has a symbol and a word, so color is never needed.
	Colour bool
	// Width is the terminal's width in columns; 80 when it is 0 or less.
	Width int
	// Verbose shows every finding, source, step and check, instead of what fits one screen.
	Verbose bool
}

const defaultWidth = 80

func (o Options) width() int {
	if o.Width <= 0 {
		return defaultWidth
	}
	return max(o.Width, 40)
}

// space returns what separates two sentences. Chinese punctuation includes its own space.
func (o Options) space() string {
	if o.Lang == i18n.Chinese {
		return ""
	}
	return " "
}

func (o Options) period() string { return o.say("punctuation.period", ".") }
func (o Options) colon() string  { return o.say("punctuation.colon", ": ") }

// text renders a message.
func (o Options) text(t i18n.Text) string { return t.In(cmp.Or(o.Lang, i18n.English)) }

// say is like sayf for a message with an ID.
func (o Options) say(id, format string, args ...any) string {
	return o.text(i18n.New(id, format, args...))
}

// sayf renders the message with the given English format.
func (o Options) sayf(format string, args ...any) string { return o.text(i18n.Textf(format, args...)) }

// labelled joins a label and its value.
func (o Options) labelled(label, value string) string {
	return label + o.colon() + value
}

// joinSentences joins whole sentences.
func (o Options) joinSentences(parts ...string) string {
	return strings.Join(parts, o.space())
}

// bracket puts text in parentheses.
func (o Options) bracket(text string) string {
	return o.say("punctuation.parentheses", "(%s)", text)
}

// bracketSuffix is like bracket, with the leading space needed to follow other text.
func (o Options) bracketSuffix(text string) string {
	return o.space() + o.bracket(text)
}

// joinWithSemicolons joins items with semicolons.
func (o Options) joinWithSemicolons(items []string) string {
	return strings.Join(items, o.say("punctuation.semicolon", "; "))
}

// joinWithCommas joins items with commas.
func (o Options) joinWithCommas(items []string) string {
	return strings.Join(items, o.say("punctuation.list-comma", ", "))
}

// formatDuration formats a duration with at most two units.
func (o Options) formatDuration(d time.Duration) string {
	n := func(v time.Duration) string { return strconv.FormatInt(int64(v), 10) }
	switch {
	case d < 0:
		return "-" + o.formatDuration(-d)
	case d < time.Second:
		return o.sayf("%s ms", n(d.Round(time.Millisecond)/time.Millisecond))
	case d < 10*time.Second:
		return o.sayf("%s s", strconv.FormatFloat(d.Seconds(), 'f', 1, 64))
	}
	d = d.Round(time.Second)
	const day = 24 * time.Hour
	switch {
	case d < time.Minute:
		return o.sayf("%s s", n(d/time.Second))
	case d < time.Hour && d%time.Minute == 0:
		return o.sayf("%s min", n(d/time.Minute))
	case d < time.Hour:
		return o.sayf("%s min %s s", n(d/time.Minute), n(d%time.Minute/time.Second))
	case d < day && d%time.Hour < time.Minute:
		return o.sayf("%s h", n(d/time.Hour))
	case d < day:
		return o.sayf("%s h %s min", n(d/time.Hour), n(d%time.Hour/time.Minute))
	case d%day < time.Hour:
		return o.sayf("%s d", n(d/day))
	}
	return o.sayf("%s d %s h", n(d/day), n(d%day/time.Hour))
}

const (
	stampForm = "2006-01-02 15:04:05 UTC"
	clockForm = "15:04:05 UTC"
)

func timestamp(t time.Time) string { return t.UTC().Format(stampForm) }

// timeOfDay formats a time without its date. For a step, the date is shown with its run.
func timeOfDay(t time.Time) string { return t.UTC().Format(clockForm) }
