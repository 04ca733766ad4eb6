// Package browse serves the objects of a source as a Kubernetes API that can only be
// read: to kubectl, k9s, helm and whatever else speaks to API servers. It listens on
// loopback and nowhere else, and changes nothing.
package browse
