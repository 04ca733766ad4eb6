// Package recreate knows how a Kubernetes object that was deleted is made again: what of
// it an API server takes, what it has to be linked to, what comes before it, and what is
// better left to those who make it by themselves. It asks API servers, also for dry runs,
// and changes nothing.
package recreate
