// Package operate starts and stops what package node finds: members of etcd, the other
// processes of a control plane, kubelets. What is stopped is disabled first, so that nothing
// starts it again, not even a restart of the machine. Only what lies below package run can
// import it; that is what keeps everybody else from changing a machine.
package operate
