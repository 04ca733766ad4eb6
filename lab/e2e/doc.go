// Package e2e breaks the lab's control plane and recovers it with salvor as an operator would:
// from the command line of another host, over SSH. Run its tests with `go run ./lab test`.
package e2e
