// Package etcd is the client for running etcd members. A [Client] talks to exactly one member, so
// every response is that member's view and never a mix of several. It hides the etcd client library
// from the rest of Salvor.
package etcd
