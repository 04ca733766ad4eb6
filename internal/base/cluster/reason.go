package cluster

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"io"
	"io/fs"
	"net"      //nolint:depguard // only the types of its errors
	"net/http" //nolint:depguard // only the types of its errors
	"os"       //nolint:depguard // only its errors
	"syscall"  //nolint:depguard // only its errors
)

// Reason says of which kind the cause is that kept a fact from being read, for
// those who decide by it. Known.Why says the same for people, in words that
// libraries and releases change as they like.
type Reason string

// The reasons that decide something. A cause of any other kind has none.
const (
	// ReasonRefused: nobody listens at the address.
	ReasonRefused Reason = "refused"
	// ReasonSilent: no answer came in time.
	ReasonSilent Reason = "silent"
	// ReasonCutOff: the look as a whole had no more time. It says nothing of what
	// was asked.
	ReasonCutOff Reason = "cut-off"
	// ReasonRejected: somebody is there and does not want to talk to Salvor, or
	// not to the end: certificates, a broken connection.
	ReasonRejected Reason = "rejected"
	// ReasonLogin: etcd wants a user, or another one.
	ReasonLogin Reason = "login"
	// ReasonDenied: whoever Salvor runs as may not read it; root may.
	ReasonDenied Reason = "denied"
	// ReasonDangling: a link cannot be followed. Its volume may not be mounted, or its
	// target is long gone.
	ReasonDangling Reason = "dangling"
	// ReasonTooMany: the server has no room for a request.
	ReasonTooMany Reason = "too-many-requests"
	// ReasonInUse: a running etcd has locked the db.
	ReasonInUse Reason = "in-use"
)

// reasoned is an error that knows its reason. Packages that speak a protocol
// have such errors: what of it decides is lost in a text.
type reasoned interface{ Reason() Reason }

// answered is an error that is an HTTP server's answer: its status, and the reason
// of the object that the server sent with it, empty when it sent none.
type answered interface {
	Answered() (status int, reason string)
}

// ReasonOf gives the reason of an error, empty when it is of no kind that decides.
func ReasonOf(err error) Reason {
	var r reasoned
	if errors.As(err, &r) {
		return r.Reason()
	}
	var a answered
	if errors.As(err, &a) {
		return ofStatus(a.Answered())
	}
	var timeout interface{ Timeout() bool }
	switch {
	case err == nil:
		return ""
	case errors.Is(err, syscall.ECONNREFUSED):
		return ReasonRefused
	case errors.Is(err, context.Canceled):
		return ReasonCutOff
	case errors.Is(err, context.DeadlineExceeded), errors.Is(err, os.ErrDeadlineExceeded),
		errors.As(err, &timeout) && timeout.Timeout():
		return ReasonSilent
	case errors.Is(err, fs.ErrPermission):
		return ReasonDenied
	case ofTLS(err), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return ReasonRejected
	}
	return ""
}

// ofStatus: the filters of an API server say 429 before anything looks at what was
// asked, and send no object with it (k8s.io/apiserver, pkg/server/filters). Storage
// that is not there yet, an etcd with too much to do, and evictions say 429 too.
func ofStatus(status int, reason string) Reason {
	switch {
	case status == http.StatusUnauthorized:
		return ReasonLogin
	case status == http.StatusTooManyRequests && reason == "":
		return ReasonTooMany
	}
	return ""
}

// ofTLS tells the errors of a handshake that one of the two sides did not want.
// An alert is a net.OpError with these words as its operation (crypto/tls, conn.go).
func ofTLS(err error) bool {
	var verification *tls.CertificateVerificationError
	var record tls.RecordHeaderError
	var alert tls.AlertError
	var authority x509.UnknownAuthorityError
	var host x509.HostnameError
	var invalid x509.CertificateInvalidError
	var op *net.OpError
	return errors.As(err, &verification) || errors.As(err, &record) || errors.As(err, &alert) || errors.As(err, &authority) ||
		errors.As(err, &host) || errors.As(err, &invalid) || errors.As(err, &op) && (op.Op == "remote error" || op.Op == "local error")
}
