// Package transport connects the coordinator to the hosts.
//
// The coordinator runs "salvor host serve" on a host through a Transport, and calls it with JSON-RPC
// (Dial, Client, Serve). Bulk data uses separate sessions, "salvor host send" and "salvor host
// receive", so that it is never encoded as JSON (Relay, Fetch, Put). The same server code runs in
// this process (Local), in a child process (Child), or on a remote host (package ssh).
//
// The server process owns everything that must end with the connection: the host's lock and the
// running methods. When its standard input is closed, it cancels the methods, waits for them to
// return, releases the lock and exits.
package transport
