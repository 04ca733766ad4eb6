// Package ssh implements transport.Transport over SSH.
//
// One connection carries all sessions to a host. It is opened when the first session starts, always
// verified against known_hosts, kept alive, reopened after a failure, and closed shortly after the
// last session ends.
//
// Package sshconfig resolves a host's address and keys from the user's SSH configuration, and package
// trust verifies host keys. The system's ssh logs in where the built-in client cannot (openssh.go).
//
// The remote shell always runs the same constant command (launch.go). The real arguments are sent as
// lines on standard input. Nothing has to be quoted and nothing can be injected, whichever login
// shell the user has, and sudo logs the arguments unchanged.
//
// The host runs a copy of this binary. upload.go uploads it once per version, and verifies it on
// every connection before it is run.
package ssh
