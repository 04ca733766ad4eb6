// Package rpc defines the typed methods that a coordinator calls on a host, with both their client and
// their server side. None of them changes the control plane. The methods that do are in package run.
package rpc
