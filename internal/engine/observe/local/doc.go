// Package local observes the host that it runs on: its etcd members, its Kubernetes components and
// its operating system. It also collects the host's evidence for a case. It only reads. Anything that
// cannot be read becomes an unknown fact with a reason.
package local
