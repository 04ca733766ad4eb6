package remote

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/target"
)

const (
	// greeting is the server's first output. It names the version of the protocol rather than that
	// of the binary, so that WAL shipping continues during an upgrade.
	greeting = "salvor-vault 1\n"
	// errorTrailer follows a download that failed midway, and has the URL-encoded cause.
	errorTrailer = "Salvor-Error"
)

// request is one operation of target.Target. It is sent as the URL.
type request struct {
	op, key        string
	offset, length int64
}

func (r request) url() string {
	return fmt.Sprintf("http://vault/%s?key=%s&offset=%d&length=%d", r.op, url.QueryEscape(r.key), r.offset, r.length)
}

func parseRequest(u *url.URL) (request, error) {
	q := u.Query()
	offset, offsetErr := strconv.ParseInt(q.Get("offset"), 10, 64)
	length, lengthErr := strconv.ParseInt(q.Get("length"), 10, 64)
	return request{strings.TrimPrefix(u.Path, "/"), q.Get("key"), offset, length}, cmp.Or(offsetErr, lengthErr)
}

// errorKinds returns the errors of package target by their names on the wire.
func errorKinds() map[string]error {
	return map[string]error{
		"not-found": target.ErrNotFound, "exists": target.ErrExists, "absent": target.ErrAbsent, "full": target.ErrFull,
		"read-only": target.ErrReadOnly, "denied": target.ErrDenied, "locked": target.ErrLocked, "offset": target.ErrOffset,
	}
}

// fault is the body of a response that reports an error.
type fault struct {
	Kind    string    `json:"kind,omitempty"`
	Message i18n.Text `json:"message"`
	Hint    i18n.Text `json:"hint,omitzero"`
}

func faultOf(err error) (f fault) {
	if e, ok := errors.AsType[*target.Error](err); ok {
		err, f.Hint = e.Err, e.Hint
	}
	for name, kind := range errorKinds() {
		if errors.Is(err, kind) {
			f.Kind = name
		}
	}
	f.Message = i18n.ErrorText(err)
	return f
}

func (f *fault) Text() i18n.Text { return f.Message }
func (f *fault) Error() string   { return f.Text().String() }
func (f *fault) Unwrap() error   { return errorKinds()[f.Kind] }

// http2Settings returns the settings of both sides. The session is already encrypted. Pings detect
// that the other side has frozen or disappeared.
func http2Settings() (*http.Protocols, *http.HTTP2Config) {
	var p http.Protocols
	p.SetUnencryptedHTTP2(true)
	return &p, &http.HTTP2Config{SendPingTimeout: 15 * time.Second, PingTimeout: 45 * time.Second,
		// A stalled backup must leave room for WAL shipping on the same connection.
		MaxReceiveBufferPerStream: 1 << 20, MaxReceiveBufferPerConnection: 3 << 20}
}

// asConn adapts a session to a net.Conn. It calls ended when either of them has ended.
func asConn(session io.ReadWriter, ended func()) net.Conn {
	conn, other := net.Pipe()
	forward := func(to io.Writer, from io.Reader) {
		_, _ = io.Copy(to, from) // the user of conn notices that it is closed
		_ = other.Close()
		ended()
	}
	go forward(other, session)
	go forward(session, other)
	return conn
}
