// Package discover finds a host's etcd members and Kubernetes components, and merges the results of
// several hosts into a configuration. It only reads, and works whether or not anything is running.
package discover
