// Package node looks at what a machine has of a control plane: processes, whoever started
// them, units, static pods and the kubelet. It touches nothing, and does not know etcd's
// protocol. What it finds is started and stopped below package run alone.
package node
