// Package node inspects the control plane on the local host: its processes, systemd units, static
// pods and kubelet, and the programs that they define. It changes nothing, and does not use etcd's
// protocol. Only the packages under engine/run start and stop what it finds.
package node
