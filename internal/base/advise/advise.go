// Package advise adds to an error what its reader can do about it. The error's own text
// says what went wrong; the advice, in Hint, names the next command.
package advise

import "fmt"

type advised struct {
	error
	hint string
}

func (a advised) Unwrap() error { return a.error }
func (a advised) Hint() string  { return a.hint }

// With gives err with advice; several lines are several pieces of it.
func With(err error, format string, args ...any) error {
	return advised{err, fmt.Sprintf(format, args...)}
}
