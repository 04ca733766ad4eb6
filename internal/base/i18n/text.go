// Package i18n renders Salvor's messages in English and Chinese.
//
// Every error and line of output is a [Text]: a key and its arguments. A Text is rendered only when
// it is printed, so it can be wrapped, sent from another host or stored in a case, and still be
// read in either language. The key is one of:
//
//   - an ID such as "scenario.stopped", passed to [New]. IDs appear in the JSON output, so they
//     never change. Both languages are in the tables of this package, or registered with [Add].
//   - the English format string, passed to [Textf] or [Errorf]. Its translation is in zh/*.po.
//
// Tests fail if a key that the code uses lacks a language.
package i18n

import (
	"encoding/json"
	"fmt"
	"strings"
)

// Text is a message that can be rendered in any language. The zero Text renders as "".
type Text struct {
	Key string
	// Args are the formatted arguments, in English.
	Args []string
	// Nested holds the arguments that are messages themselves, by their index in Args.
	Nested map[int]Text
}

// New returns the message with the given ID. The arguments are formatted with fmt.Sprint.
// An argument that is a Text or an error is translated along with the message.
func New(id string, args ...any) Text {
	t := Text{Key: id}
	for _, arg := range args {
		t.add(fmt.Sprint(arg), arg)
	}
	return t
}

// Textf returns a message whose key is its English format, which must be a constant. The format
// takes fmt's verbs, except for a width or precision of "*".
// An argument that is a Text or an error is translated along with the message.
func Textf(format string, args ...any) Text {
	if false {
		_ = fmt.Sprintf(format, args...) // makes go vet check the callers' verbs
	}
	return newFormatted(format, args)
}

func newFormatted(format string, args []any) Text {
	t := Text{Key: format}
	verbs := verbsByArgument(format, len(args))
	for i, arg := range args {
		t.add(fmt.Sprintf(verbs[i], arg), arg)
	}
	return t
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
func Verbatim(s string) Text {
	if s == "" {
		return Text{}
	}
	return Text{Key: verbatimKey, Args: []string{s}}
}

// Plural returns the message one if n is 1, and the message other if it is not. Both are English
// formats that take n as their only argument.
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
	format, known := lookup(t.Key, l)
	if !known && len(t.Args) > 0 && !strings.Contains(format, "%") {
		// An ID from a newer version of Salvor. Show it with its arguments rather than hide them.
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

// String renders the message in English.
func (t Text) String() string { return t.In(English) }

// textJSON is the JSON form of a Text. EN is for people and scripts; Salvor never reads it.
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

// UnmarshalJSON reads the key and the arguments.
func (t *Text) UnmarshalJSON(b []byte) error {
	var w textJSON
	if err := json.Unmarshal(b, &w); err != nil {
		return Errorf("decode message: %w", err)
	}
	*t = Text{Key: w.Key, Args: w.Args, Nested: w.Nested}
	return nil
}
