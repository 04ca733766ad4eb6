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

// Reason classifies why a fact could not be read. Code must use it rather than Known.Why, whose
// wording changes between libraries and releases.
type Reason string

// The reasons that affect a decision. Any other failure has an empty Reason.
const (
	// ReasonRefused means that nothing is listening at the address.
	ReasonRefused Reason = "refused"
	// ReasonSilent means that the request timed out.
	ReasonSilent Reason = "silent"
	// ReasonCutOff means that the observation as a whole timed out. It says nothing about the target.
	ReasonCutOff Reason = "cut-off"
	// ReasonNotAwaited means that an API server was not given its full time to respond, because etcd is down.
	ReasonNotAwaited Reason = "not-awaited"
	// ReasonRejected means that a server is listening, but the TLS handshake failed or the connection
	// was closed.
	ReasonRejected Reason = "rejected"
	// ReasonLogin means that the server requires authentication, or rejected the credentials.
	ReasonLogin Reason = "login"
	// ReasonDenied means that Salvor's user lacks permission. Running as root would help.
	ReasonDenied Reason = "denied"
	// ReasonDangling means that a symlink cannot be followed. Its volume may not be mounted, or its
	// target was deleted.
	ReasonDangling Reason = "dangling"
	// ReasonTooMany means that the server is overloaded.
	ReasonTooMany Reason = "too-many-requests"
	// ReasonInUse means that a running etcd has locked the db.
	ReasonInUse Reason = "in-use"
	// ReasonOtherEtcd means that an etcd with another data dir listens at the member's address.
	ReasonOtherEtcd Reason = "other-etcd"
	// ReasonUnavailable means that such a host does not provide the fact, as a container has no kernel log.
	ReasonUnavailable Reason = "unavailable"
)

// reasonError is implemented by errors that classify themselves. Protocol clients use it, because the
// classification cannot be recovered from the error text.
type reasonError interface{ Reason() Reason }

// httpError is implemented by errors that represent an HTTP response. Answered returns the status
// code and the reason in the response's Status object, which is empty if there was no such object.
type httpError interface {
	Answered() (status int, reason string)
}

// ReasonOf classifies an error. It returns "" for nil or an unclassified error.
func ReasonOf(err error) Reason {
	var r reasonError
	if errors.As(err, &r) {
		return r.Reason()
	}
	var a httpError
	if errors.As(err, &a) {
		return reasonOfStatus(a.Answered())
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
	case isTLSError(err), errors.Is(err, syscall.ECONNRESET), errors.Is(err, syscall.EPIPE), errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF):
		return ReasonRejected
	}
	return ""
}

// reasonOfStatus classifies an HTTP error response. Only a 429 without a Status object means that the
// API server itself is overloaded: its filters send that before they look at the request
// (k8s.io/apiserver, pkg/server/filters). Uninitialized storage, an overloaded etcd and evictions
// also cause a 429, but with a Status object.
func reasonOfStatus(status int, reason string) Reason {
	switch {
	case status == http.StatusUnauthorized:
		return ReasonLogin
	case status == http.StatusTooManyRequests && reason == "":
		return ReasonTooMany
	}
	return ""
}

// isTLSError reports whether err is from a TLS handshake that either side rejected. crypto/tls
// returns an alert as a net.OpError whose Op is "remote error" or "local error" (see its conn.go).
func isTLSError(err error) bool {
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
