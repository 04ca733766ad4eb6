// Package recreate works out how to recreate deleted Kubernetes objects: which fields the API server
// accepts, which owners to link, the order of creation, and which objects to leave to their
// controllers. It makes only read requests and dry runs.
package recreate
