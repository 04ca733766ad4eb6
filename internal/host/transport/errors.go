package transport

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"syscall"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Errors that callers check with errors.Is.
var (
	// ErrDisconnected indicates that the connection was lost before the response arrived. The
	// method may or may not have done its work.
	ErrDisconnected = i18n.Errorf("connection lost")
	// ErrLocked indicates that another run holds the host's lock.
	ErrLocked = i18n.Errorf("locked by another run")
	// ErrVersion indicates that the two sides run different versions of Salvor.
	ErrVersion = i18n.Errorf("salvor version mismatch")
	// ErrExists indicates that the destination of a transfer exists and has different content.
	ErrExists = i18n.Errorf("destination already exists with different content")
	// ErrIdle indicates that a transfer made no progress within the idle timeout.
	ErrIdle = i18n.Errorf("idle timeout exceeded")
)

// Error codes on the wire. Methods in other packages may define their own.
const (
	CodeError         = "error"
	CodeCancelled     = "cancelled"
	CodeTimeout       = "timeout"
	CodeNotExist      = "not-exist"
	CodePermission    = "permission"
	CodeNoSpace       = "no-space"
	CodeReadOnly      = "read-only"
	CodeLocked        = "locked"
	CodeVersion       = "version"
	CodeExists        = "exists"
	CodeBusy          = "busy"
	CodeCorrupt       = "corrupt"
	CodeConflict      = "conflict"
	CodeBadRequest    = "bad-request"
	CodeUnknownMethod = "unknown-method"
	CodePanic         = "panic"
)

// sentinels maps error codes to the errors that they represent on both sides.
func sentinels() []sentinel {
	return []sentinel{
		{CodeLocked, ErrLocked}, {CodeVersion, ErrVersion}, {CodeExists, ErrExists},
		{CodeNoSpace, syscall.ENOSPC}, {CodeReadOnly, syscall.EROFS},
		{CodeNotExist, fs.ErrNotExist}, {CodePermission, fs.ErrPermission},
		{CodeCancelled, context.Canceled}, {CodeTimeout, context.DeadlineExceeded},
	}
}

type sentinel struct {
	code string
	err  error
}

// Failure is an error that a method returns to send the coordinator a code, a hint or details
// along with the message.
type Failure struct {
	Code string
	// Hint tells the operator what to do about the error.
	Hint i18n.Text
	// Detail is any JSON value.
	Detail any
	Err    error
}

// Error returns the message of the wrapped error.
func (f *Failure) Error() string { return f.Err.Error() }

// Unwrap returns the wrapped error.
func (f *Failure) Unwrap() error { return f.Err }

// RemoteError is an error that a method on a host returned. The connection itself is intact.
type RemoteError struct {
	Host, Method, Code string
	// Message and Hint are translatable, unless the host runs a version that sends only English.
	Message, Hint i18n.Text
	Detail        json.RawMessage
}

// Text returns the host, the method and the message, followed by the hint if there is one.
func (e *RemoteError) Text() i18n.Text {
	where := e.Host + ": " + e.Method
	if e.Method == "do" { // it runs any action, whose message says what failed
		where = e.Host
	}
	if e.Hint.IsZero() {
		return i18n.Textf("%s: %s", where, e.Message)
	}
	return i18n.Textf("%s: %s (%s)", where, e.Message, e.Hint)
}

// Error returns Text in English.
func (e *RemoteError) Error() string { return e.Text().String() }

// Is matches the error that the code represents: ErrLocked, ErrVersion,
// ErrExists, fs.ErrNotExist, fs.ErrPermission, syscall.ENOSPC, syscall.EROFS,
// context.Canceled or context.DeadlineExceeded.
func (e *RemoteError) Is(target error) bool {
	for _, s := range sentinels() {
		if s.code == e.Code {
			return s.err == target
		}
	}
	return false
}

// fault is the wire form of an error.
type fault struct {
	Code    string          `json:"code"`
	Message i18n.Text       `json:"messageText,omitzero"`
	Hint    i18n.Text       `json:"hintText,omitzero"`
	Detail  json.RawMessage `json:"detail,omitempty"`
}

// faultOf returns the wire form of err. The code and the hint come from the first Failure or
// RemoteError in its chain. Without one, the code is derived from the sentinel that err matches.
func faultOf(err error) fault {
	f := fault{Code: codeOf(err), Message: i18n.ErrorText(err)}
	var failure *Failure
	var remote *RemoteError
	switch {
	case errors.As(err, &failure):
		f.Code, f.Hint = failure.Code, failure.Hint
		if b, jerr := json.Marshal(failure.Detail); jerr == nil && failure.Detail != nil {
			f.Detail = b
		}
	case errors.As(err, &remote):
		f.Code, f.Hint, f.Detail = remote.Code, remote.Hint, remote.Detail
	}
	f.Code = cmp.Or(f.Code, CodeError)
	return f
}

func codeOf(err error) string {
	for _, s := range sentinels() {
		if errors.Is(err, s.err) {
			return s.code
		}
	}
	return CodeError
}

// remoteError converts f to the error of a method on a host.
func (f fault) remoteError(host, method string) error {
	return &RemoteError{
		Host: host, Method: method, Code: f.Code, Detail: f.Detail,
		Message: f.Message, Hint: f.Hint,
	}
}
