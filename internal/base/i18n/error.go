package i18n

import (
	"errors"
	"fmt"
	"strings"
)

// Error is an error with a translatable message. Its Error method returns Text().String().
type Error interface {
	error
	Text() Text
}

// Errorf is fmt.Errorf for an error that can be translated. See [Textf] for the format.
func Errorf(format string, args ...any) error {
	if false {
		_ = fmt.Errorf(format, args...) // makes go vet check the callers' verbs
	}
	text := newFormatted(format, args)
	return &messageError{error: fmt.Errorf(text.english(), args...), text: text}
}

// Err returns an error whose message is t.
func (t Text) Err() error { return &messageError{error: errors.New(t.String()), text: t} }

type messageError struct {
	error
	text Text
}

func (e *messageError) Text() Text    { return e.text }
func (e *messageError) Unwrap() error { return e.error }

// ErrorText returns the message of err, or the zero Text if err is nil. In English it equals
// err.Error(). Most parts that come from the operating system or a library stay in English.
func ErrorText(err error) Text {
	if err == nil {
		return Text{}
	}
	if e, ok := err.(Error); ok { //nolint:errorlint // a wrapped error has only a part of the message
		return e.Text()
	}
	// A foreign error can wrap ours, as errors.Join and fs.PathError do. Wrappers end with the
	// messages of their causes, so take those off the end.
	var causes []error
	switch e := err.(type) { //nolint:errorlint // looks at one level only
	case interface{ Unwrap() error }:
		causes = append(causes, e.Unwrap())
	case interface{ Unwrap() []error }:
		causes = e.Unwrap()
	}
	if len(causes) == 0 {
		return systemErrorText(err)
	}
	var texts []Text
	for _, cause := range causes {
		texts = append(texts, ErrorText(cause))
	}
	inner := Join(texts, "\n")
	prefix, ok := strings.CutSuffix(err.Error(), inner.String())
	switch {
	case !ok || !inner.IsTranslatable():
		return Verbatim(err.Error())
	case prefix == "":
		return inner
	}
	return Join([]Text{Verbatim(prefix), inner}, "")
}

// systemErrorText translates the most common errors of the operating system and the standard
// library, which have no Text of their own. Any other error stays verbatim.
func systemErrorText(err error) Text {
	message := err.Error()
	for _, known := range []Text{
		Textf("no such file or directory"), Textf("file does not exist"), Textf("permission denied"),
		Textf("no space left on device"), Textf("read-only file system"), Textf("context deadline exceeded"),
	} {
		if known.Key == message {
			return known
		}
	}
	return Verbatim(message)
}

// WithHint attaches to err what the operator can do about it, usually the next command. Each line
// of the hint is printed as a separate suggestion. The message of err does not change.
func WithHint(err error, format string, args ...any) error {
	return &hintedError{error: err, hint: Textf(format, args...)}
}

type hintedError struct {
	error
	hint Text
}

func (e *hintedError) Hint() Text    { return e.hint }
func (e *hintedError) Unwrap() error { return e.error }

// Hint returns the outermost hint in err's chain, or the zero Text. An error provides one through
// [WithHint], or by having a method Hint() Text.
func Hint(err error) Text {
	var hinted interface{ Hint() Text }
	if errors.As(err, &hinted) {
		return hinted.Hint()
	}
	return Text{}
}
