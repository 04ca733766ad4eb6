// Package i18n renders Salvor's messages in English and Chinese.
//
// Every error and line of output is a [Text]: a key and its arguments. A Text is rendered only when
// it is printed, so it can be wrapped, sent from another host or stored in a case, and still be
// read in either language. The English is written where the message is created. The key is that
// format ([Textf], [Errorf]), or an ID that stays the same when the message is reworded ([New]).
//
// The files zh/*.po list every message with its translation. See docs/develop/messages.md.
package i18n

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
)

// Text is a message that can be rendered in any language. The zero Text renders as "".
type Text struct {
	Key string
	// Format is the English format with its plurals chosen, if that differs from Key. It is not
	// stored: a decoded Text gets it from the catalog.
	Format string `json:"-"`
	// Args are the formatted arguments, in English.
	Args []string
	// Nested holds the arguments that are messages themselves, by their index in Args.
	Nested map[int]Text
}

// Message is a Text without its arguments.
type Message struct {
	// ID is empty if the message is identified by its format.
	ID string
	// Format is the English.
	Format string
}

// Key returns the ID, or else the format with every plural in its plural form.
func (m Message) Key() string {
	if m.ID != "" {
		return m.ID
	}
	return choosePlurals(m.Format, nil)
}

// With returns the message with the given arguments, which are formatted with fmt.Sprint.
func (m Message) With(args ...any) Text {
	var t Text
	for _, arg := range args {
		t.add(fmt.Sprint(arg), arg)
	}
	return t.As(m)
}

// As returns the message m with the arguments of t.
func (t Text) As(m Message) Text {
	t.Key, t.Format = m.Key(), choosePlurals(m.Format, t.Args)
	if t.Format == t.Key {
		t.Format = ""
	}
	return t
}

// New is like [Textf] for a message with a stable ID, which must also be a constant. The only
// verbs are %s, %d and %v, and the format need not use every argument.
//
//go:noinline
func New[ID ~string](id ID, format string, args ...any) Text {
	return Message{string(id), format}.With(args...)
}

// Stored returns the message with an ID that comes from data rather than from the source.
func Stored(id string, args ...any) Text {
	return Message{id, catalog()[id].Format}.With(args...)
}

// Textf returns a message whose key is its English format, which must be a constant. The format
// takes fmt's verbs, except for a width or precision of "*", and plurals: "%d {pod is|pods are}".
// An argument that is a Text or an error is translated along with the message.
//
// The constructors are not inlined, because their thousands of calls would enlarge the binary.
//
//go:noinline
func Textf(format string, args ...any) Text {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers' verbs
	}
	return newFormatted(format, args)
}

func newFormatted(format string, args []any) Text {
	var t Text
	verbs := verbsByArgument(format, len(args))
	for i, arg := range args {
		t.add(fmt.Sprintf(verbs[i], arg), arg)
	}
	return t.As(Message{Format: format})
}

// add appends an argument, given as its English rendering and its original value.
func (t *Text) add(english string, value any) {
	var nested Text
	switch value := value.(type) {
	case Text:
		nested = value
	case error:
		nested = ErrorText(value)
	}
	if nested.IsTranslatable() {
		if t.Nested == nil {
			t.Nested = map[int]Text{}
		}
		t.Nested[len(t.Args)] = nested
	}
	t.Args = append(t.Args, english)
}

const verbatimKey = "%s"

// Verbatim returns a message that is the same in every language, such as a name or the output of
// another program.
//
//go:noinline
func Verbatim(s string) Text {
	if s == "" {
		return Text{}
	}
	return Text{Key: verbatimKey, Args: []string{s}}
}

// Plural returns the message one if n is 1, and the message other if it is not. Both are English
// formats that take n as their only argument. Unlike a plural within a format, each has its own key.
func Plural[N int | int64 | uint64](n N, one, other string) Text {
	if n == 1 {
		return newFormatted(one, []any{n})
	}
	return newFormatted(other, []any{n})
}

// Join concatenates messages, with sep between them.
func Join(texts []Text, sep string) Text {
	if len(texts) == 1 {
		return texts[0]
	}
	var joined Text
	for _, t := range texts {
		joined.add(t.String(), t)
	}
	sep = strings.ReplaceAll(sep, "%", "%%")
	joined.Key = strings.TrimSuffix(strings.Repeat("%s"+sep, len(texts)), sep)
	return joined
}

// IsZero reports whether t is the empty message.
func (t Text) IsZero() bool { return t.Key == "" }

// IsTranslatable reports whether t can differ between languages.
func (t Text) IsTranslatable() bool {
	return !t.IsZero() && (t.Key != verbatimKey || len(t.Nested) > 0)
}

// In renders the message in language l. A missing translation falls back to English.
func (t Text) In(l Language) string {
	format := t.english()
	if l == Chinese {
		format = cmp.Or(catalog()[t.Key].Translation, format)
	}
	if format == t.Key && len(t.Args) > 0 && !strings.Contains(format, "%") {
		// An unknown ID without its English. Show the arguments rather than hide them.
		return fmt.Sprintf("%s %q", t.Key, t.Args)
	}
	args := t.Args
	if l != English && len(t.Nested) > 0 {
		args = make([]string, len(t.Args))
		for i, arg := range t.Args {
			if nested, ok := t.Nested[i]; ok {
				arg = nested.In(l)
			}
			args[i] = arg
		}
	}
	return fill(format, args)
}

func (t Text) english() string { return cmp.Or(t.Format, t.Key) }

// String renders the message in English.
func (t Text) String() string { return t.In(English) }

// textJSON is the JSON form of a Text.
type textJSON struct {
	Key    string       `json:"key"`
	Args   []string     `json:"args,omitempty"`
	Nested map[int]Text `json:"nested,omitempty"`
	EN     string       `json:"en"`
}

// MarshalJSON writes the key, the arguments and the English rendering.
func (t Text) MarshalJSON() ([]byte, error) {
	return json.Marshal(textJSON{Key: t.Key, Args: t.Args, Nested: t.Nested, EN: t.String()})
}

// UnmarshalJSON reads the key and the arguments, and finds the format in the catalog. A message
// with an ID that this version does not know keeps the English that was stored with it.
func (t *Text) UnmarshalJSON(b []byte) error {
	var w textJSON
	if err := json.Unmarshal(b, &w); err != nil {
		return Errorf("decode message: %w", err)
	}
	*t = Text{Key: w.Key, Args: w.Args, Nested: w.Nested}
	isID := IsID(w.Key)
	if !isID && !slices.Contains(w.Args, "1") {
		return nil // the key is the format
	}
	if entry, ok := catalog()[w.Key]; ok {
		*t = t.As(entry.Message)
	} else if isID && w.EN != w.Key {
		t.Format = strings.ReplaceAll(w.EN, "%", "%%")
	}
	return nil
}

// IsID reports whether a key has the form of an ID, such as "scenario.stopped".
func IsID(key string) bool {
	return strings.Contains(strings.Trim(key, "."), ".") && !strings.ContainsAny(key, " %")
}
