// Package operate starts and stops the processes that package node finds: etcd members, the other
// control plane components, and kubelets. It disables a process before it stops it, so that not
// even a reboot starts it again. Only packages under run can import it, which keeps all other code
// from changing a host.
package operate
