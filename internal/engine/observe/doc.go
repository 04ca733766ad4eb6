// Package observe collects the facts about a cluster: cluster.HostFacts on each host, and
// cluster.Facts for all of them. It only reads. Anything that cannot be read becomes an unknown fact
// with a reason, and never fails the observation.
package observe
