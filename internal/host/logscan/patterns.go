package logscan

import (
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/substring"
)

// pattern describes a log line that proves a cause. The line must contain every string in required, and
// none of the strings in excluded.
type pattern struct {
	cause    cluster.Cause
	required []string
	excluded []string
	// components are those whose logs the pattern applies to. Empty means all of them.
	components []string
}

func on(components ...string) []string { return components }

// patterns returns the exact messages of etcd 3.4 to 3.7, kube-apiserver, the kubelet, containerd and
// the kernel. Messages that only guess at a cause ("discovery failed", "likely from slow disk") are not
// treated as proof.
func patterns() []pattern {
	return slices.Concat(etcdPatterns(), tlsPatterns(), apiPatterns(), nodePatterns(), serverPatterns())
}

func etcdPatterns() []pattern {
	etcd := on("etcd")
	return []pattern{
		{cluster.CauseBootstrapped, []string{"has already been bootstrapped"}, nil, etcd},
		{cluster.CauseWiped, []string{"tocommit(", "[lastIndex(0)]"}, nil, etcd},
		{cluster.CauseLogLost, []string{"tocommit(", "is out of range"}, []string{"[lastIndex(0)]"}, etcd},
		{cluster.CauseLogLost, []string{"state.commit", "is out of range"}, nil, etcd},
		{cluster.CauseWALDamaged, []string{"crc mismatch"}, nil, etcd},
		{cluster.CauseWALDamaged, []string{"max entry size limit exceeded"}, nil, etcd},
		{cluster.CauseWALDamaged, []string{"conflicting metadata found"}, nil, etcd},
		{cluster.CauseWALRepaired, []string{"repaired WAL"}, nil, etcd},
		{cluster.CauseSnapDBMissing, []string{"failed to recover v3 backend from snapshot"}, nil, etcd},
		{cluster.CauseSnapDBMissing, []string{"failed to find database snapshot file"}, nil, etcd},
		{cluster.CauseSnapDBMissing, []string{"recovering backend from snapshot error"}, nil, etcd},
		{cluster.CauseDBDamaged, []string{"freepages: failed to get all reachable pages"}, nil, etcd},
		{cluster.CauseDBDamaged, []string{"assertion failed: Page expected to be"}, nil, etcd},
		{cluster.CauseDBDamaged, []string{"failed to open database", "invalid database"}, nil, etcd},
		{cluster.CauseDBDamaged, []string{"invalid freelist page"}, nil, etcd},
		{cluster.CauseDBDamaged, []string{"range cannot find rev"}, nil, etcd},
		{cluster.CauseDBDamaged, []string{"already freed"}, nil, etcd},
		{cluster.CauseDBTruncated, []string{"unexpected fault address"}, nil, etcd},
		{cluster.CauseDBTruncated, []string{"SIGBUS"}, nil, etcd},
		{cluster.CauseNoSpaceQuota, []string{"database space exceeded"}, nil, nil},
		{cluster.CauseClusterID, []string{"cluster ID mismatch"}, nil, etcd},
		{cluster.CauseRemoved, []string{"has been permanently removed from the cluster"}, nil, etcd},
		{cluster.CauseRemoved, []string{"rejected stream from remote peer because it was removed"}, nil, etcd},
		{cluster.CauseCorrupt, []string{"found data inconsistency with peers"}, nil, etcd},
		{cluster.CausePeerURLs, []string{"member count is unequal"}, nil, etcd},
		{cluster.CausePeerURLs, []string{"PeerURLs: no match found for existing member"}, nil, etcd},
		{cluster.CausePeerURLs, []string{"missing from --initial-advertise-peer-urls"}, nil, etcd},
		{cluster.CauseNameUnknown, []string{"couldn't find local name"}, nil, etcd},
		{cluster.CausePortInUse, []string{addressInUse}, nil, nil},
		{cluster.CauseNoAddress, []string{"cannot assign requested address"}, nil, nil},
		{cluster.CauseDowngrade, []string{"invalid downgrade; server version is lower"}, nil, etcd},
		{cluster.CauseDowngrade, []string{"cluster cannot be downgraded"}, nil, etcd},
		{cluster.CauseOldStore, []string{"detected disallowed", "v2store"}, nil, etcd},
		// A serving member logs this as a warning when a client tries to add a learner. etcd 3.6 also logs
		// an error for that rejected request, and repeats it whenever it replays the WAL.
		{cluster.CauseTooManyLearners, []string{"too many learner members in cluster"}, []string{`"level":"warn"`, `"level":"info"`, "Validation on configuration change failed"}, nil},
		{cluster.CauseLearnerBehind, []string{"can only promote a learner member which is in sync"}, nil, nil},
		{cluster.CauseClockDrift, []string{"prober found high clock drift"}, nil, etcd},
		{cluster.CauseClockDrift, []string{"the clock difference against peer"}, nil, etcd},
		{cluster.CauseSlowDisk, []string{"slow fdatasync"}, nil, etcd},
		{cluster.CauseSlowDisk, []string{"sync duration of", "expected less than"}, nil, etcd},
		{cluster.CauseSlowApply, []string{"apply request took too long"}, nil, etcd},
		{cluster.CauseLateHeartbeat, []string{"failed to send out heartbeat on time"}, nil, etcd},
		{cluster.CauseLinearizableSlow, []string{"waiting for ReadIndex response took too long"}, nil, etcd},
		{cluster.CauseDefragBegun, []string{`"msg":"defragmenting"`}, nil, etcd},
		{cluster.CauseDefragEnded, []string{"finished defragmenting directory"}, nil, etcd},
		{cluster.CauseElections, []string{"lost leader"}, nil, etcd},
		{cluster.CauseElections, []string{"elected leader"}, nil, etcd},
		{cluster.CauseTooLarge, []string{"etcdserver: request is too large"}, nil, nil},
		{cluster.CauseTooLarge, []string{"trying to send message larger than max"}, nil, on("kube-apiserver")},
		{cluster.CauseAuthUser, []string{"etcdserver: user name is empty"}, nil, nil},
		{cluster.CauseBadFlag, []string{unknownFlag}, nil, etcd},
		{cluster.CauseBadFlag, []string{"failed to verify flags"}, nil, etcd},
		{cluster.CauseBadFlag, []string{invalidValue, " for flag -"}, nil, etcd},
		{cluster.CauseBadFlag, []string{"conflicting environment variable", "is shadowed by"}, nil, etcd},
		{cluster.CauseMemberNotFound, []string{"membership: ID not found"}, nil, etcd},
	}
}

func tlsPatterns() []pattern {
	etcd := on("etcd")
	return []pattern{
		{cluster.CauseTLSFile, []string{"discovery failed", "open /", "no such file or directory"}, []string{"/member/"}, etcd},
		{cluster.CauseTLSFile, []string{"tls: private key does not match public key"}, nil, etcd},
		{cluster.CauseTLSFile, []string{"tls: private key type does not match public key type"}, nil, etcd},
		{cluster.CauseTLSFile, []string{"tls: failed to find any PEM data in"}, nil, etcd},
		{cluster.CauseTLSFile, []string{"tls: failed to parse private key"}, nil, etcd},
		{cluster.CauseTLSFile, []string{"discovery failed", "x509: malformed"}, nil, etcd},
		{cluster.CauseTLSFile, []string{"could not parse certificate PEM data"}, nil, etcd},
		{cluster.CauseNotYetValid, []string{"certificate has expired or is not yet valid", "is before"}, nil, nil},
		{cluster.CauseExpired, []string{"certificate has expired or is not yet valid", "is after"}, nil, nil},
		{cluster.CauseAlertExpired, []string{"tls: expired certificate"}, []string{"certificate has expired or is not yet valid"}, nil},
		{cluster.CauseUnknownCA, []string{"certificate signed by unknown authority"}, []string{"front-proxy"}, nil},
		{cluster.CauseFrontProxy, []string{"certificate signed by unknown authority", "front-proxy"}, nil, nil},
		{cluster.CauseWrongName, []string{"certificate is valid for", ", not "}, nil, nil},
		{cluster.CauseWrongName, []string{"does not match any of DNSNames"}, nil, nil},
	}
}

func apiPatterns() []pattern {
	components := on("kube-apiserver", "kube-controller-manager", "kube-scheduler")
	return []pattern{
		{cluster.CauseBadFlag, []string{unknownPflag}, nil, nil},
		{cluster.CauseBadFlag, []string{"unknown shorthand flag"}, nil, nil},
		{cluster.CauseBadFlag, []string{"Error: invalid argument ", "\" flag: "}, nil, components},
		{cluster.CauseFeatureGate, []string{unknownGate}, nil, nil},
		{cluster.CauseEtcdUnreachable, []string{"error creating storage factory"}, nil, components},
		{cluster.CauseEtcdUnreachable, []string{"Unable to create storage backend"}, nil, components},
		{cluster.CauseFileMissing, []string{"command failed", "no such file or directory"}, nil, components},
		{cluster.CauseNoEncryptionKey, []string{"identity transformer tried to read encrypted data"}, nil, components},
		{cluster.CauseNoEncryptionKey, []string{"unable to transform key", "invalid padding on input"}, nil, components},
		{cluster.CauseNoEncryptionKey, []string{"no matching key was found for the provided"}, nil, components},
		{cluster.CauseNoEncryptionKey, []string{"no matching prefix found"}, nil, components},
		{cluster.CauseTokenSignature, []string{"invalid bearer token", "invalid signature"}, nil, components},
		{cluster.CauseTokenSignature, []string{"go-jose: error in cryptographic primitive"}, nil, components},
		{cluster.CauseWebhook, []string{"failed calling webhook"}, []string{"failing open"}, nil},
		{cluster.CauseAPIService, []string{"failing or missing response from"}, nil, components},
		{cluster.CauseAPIService, []string{"FailedDiscoveryCheck"}, nil, components},
		// "Error getting keys" comes from the API server's own object count, before its cache is ready.
		{cluster.CauseRVTooLarge, []string{"Too large resource version"}, []string{"Error getting keys"}, nil},
		{cluster.CauseObjectModified, []string{"the object has been modified"}, nil, components},
		// Clients log this for a 429 response without a Status object, which the API server's filters
		// send (k8s.io/apiserver pkg/server/filters). Aggregated APIs have their own filters.
		{cluster.CauseTooManyRequests, []string{"the server has received too many requests and has asked us to try again later"}, []string{".metrics.k8s.io"},
			on("kubelet", "kube-controller-manager", "kube-scheduler")},
		{cluster.CauseLeaseLost, []string{"leaderelection lost"}, nil, components},
		{cluster.CauseLeaseLost, []string{"Leaderelection lost"}, nil, components}, // the spelling in recent schedulers
		{cluster.CauseUnauthorized, []string{"error retrieving resource lock", "Unauthorized"}, nil, components},
		{cluster.CauseUnauthorized, []string{"Error retrieving lease lock", "Unauthorized"}, nil, components},
		// Recent versions list objects before they try to acquire the lease.
		{cluster.CauseUnauthorized, []string{"failed to list", "Unauthorized"}, nil, on("kube-controller-manager", "kube-scheduler")},
		{cluster.CauseForbiddenRBAC, []string{"RBAC: ", "not found"}, nil, components},
		{cluster.CauseBackendDown, []string{"Server kube-apiserver/", "is DOWN"}, nil, on("load-balancer")},
		{cluster.CauseBackendDown, []string{"has no server available"}, nil, on("load-balancer")},
	}
}

func nodePatterns() []pattern {
	kubelet := on("kubelet")
	// Virtual machines have empty floppy and CD drives, which report errors at every boot.
	drives := []string{"dev fd0", "dev fd1", "dev sr0", "dev sr1", "device fd0", "device sr0"}
	return []pattern{
		{cluster.CauseKubeletCert, []string{"part of the existing bootstrap client certificate", "is expired"}, nil, kubelet},
		{cluster.CauseKubeletCert, []string{"unable to load bootstrap kubeconfig"}, nil, kubelet},
		{cluster.CauseKubeletCert, []string{"currently active client certificate has expired"}, nil, kubelet},
		{cluster.CauseSwap, []string{"with swap on is not supported"}, nil, kubelet},
		{cluster.CauseCgroup, []string{"configured to not run on a host using cgroup v1"}, nil, kubelet},
		{cluster.CauseCgroup, []string{"misconfiguration: kubelet cgroup driver"}, nil, kubelet},
		{cluster.CauseCRI, []string{"validate CRI v1 runtime API for endpoint"}, nil, kubelet},
		{cluster.CauseCRI, []string{"container runtime is down"}, nil, kubelet},
		{cluster.CauseBadFlag, []string{"failed to parse kubelet flag"}, nil, kubelet},
		{cluster.CauseImage, []string{"ErrImagePull"}, nil, kubelet},
		{cluster.CauseImage, []string{"ImagePullBackOff"}, nil, kubelet},
		{cluster.CauseManifest, []string{"Could not process manifest file"}, nil, kubelet},
		{cluster.CauseSandboxReserved, []string{"failed to reserve sandbox name"}, nil, nil},
		{cluster.CauseRuntimeDB, []string{"freepages: failed to get all reachable pages"}, nil, on("containerd")},
		{cluster.CauseRuntimeDB, []string{"assertion failed: Page expected to be"}, nil, on("containerd")},
		{cluster.CauseRuntimeDB, []string{"invalid freelist page"}, nil, on("containerd")},
		{cluster.CauseRuntimeDB, []string{"meta.db", "invalid database"}, nil, on("containerd")},
		{cluster.CauseRuntimeDB, []string{"failed to load plugin", "invalid database"}, nil, on("containerd")},
		{cluster.CauseDiskFull, []string{"no space left on device"}, nil, nil},
		{cluster.CauseReadOnly, []string{"read-only file system"}, nil, nil},
		{cluster.CauseReadOnly, []string{"Remounting filesystem read-only"}, nil, on("kernel")},
		{cluster.CauseIOError, []string{"input/output error"}, nil, nil},
		{cluster.CauseIOError, []string{"structure needs cleaning"}, nil, nil},
		{cluster.CauseIOError, []string{"I/O error, dev "}, drives, on("kernel")},
		{cluster.CauseIOError, []string{"Buffer I/O error on dev"}, drives, on("kernel")},
		{cluster.CauseIOError, []string{"EXT4-fs error"}, nil, on("kernel")},
		{cluster.CauseIOError, []string{"metadata I/O error"}, nil, on("kernel")},
		{cluster.CauseOOM, []string{"Out of memory: Killed process"}, nil, on("kernel")},
		{cluster.CauseOOM, []string{"Memory cgroup out of memory: Killed process"}, nil, on("kernel")},
		// etcd's authentication rejects its own users with the same words.
		{cluster.CausePermission, []string{"permission denied"}, []string{"auth: permission denied", "etcdserver: permission denied"}, on("etcd", "kube-apiserver")},
		{cluster.CauseTooManyFiles, []string{"too many open files"}, nil, nil},
		{cluster.CauseTooManyFiles, []string{"file descriptor limit of etcd process is too low"}, nil, on("etcd")},
	}
}

// patternsIn returns the patterns whose required strings all occur in a log. No other pattern can
// match one of its lines.
func patternsIn(log substring.Index) []pattern {
	return slices.DeleteFunc(patterns(), func(p pattern) bool {
		return slices.ContainsFunc(p.required, func(s string) bool { return !log.Contains(s) })
	})
}

// causesOf returns the causes that a line of a component's log proves, without duplicates.
func causesOf(table []pattern, component, line string) []cluster.Cause {
	var out []cluster.Cause
	for _, p := range table {
		if p.matches(component, line) && (len(out) == 0 || out[len(out)-1] != p.cause) {
			out = append(out, p.cause)
		}
	}
	return out
}

func (p pattern) matches(component, line string) bool {
	if len(p.components) > 0 && !slices.Contains(p.components, component) {
		return false
	}
	for _, s := range p.required {
		if !strings.Contains(line, s) {
			return false
		}
	}
	return !containsAny(line, p.excluded...) && p.concernsControlPlane(line)
}

// controlPod matches the kubelet's name for a control plane static pod: namespace/name, or
// name_namespace(uid) before 1.20. The same log also has lines about user workloads, which are ignored.
var controlPod = regexp.MustCompile(`kube-system/(?:etcd|kube-apiserver|kube-controller-manager|kube-scheduler)-|\b(?:etcd|kube-apiserver|kube-controller-manager|kube-scheduler)-[a-z0-9.-]+_kube-system\(`)

// systemRole matches an error about a role that the control plane itself needs.
var systemRole = regexp.MustCompile(`RBAC: .*role\.rbac\.authorization\.k8s\.io \\?"(?:system|kubeadm):`)

// bareHookError matches the line that an API server logs after each "failing open", when the request
// was admitted anyway (k8s.io/apiserver pkg/admission/plugin/webhook, dispatcher.go).
var bareHookError = regexp.MustCompile(`dispatcher\.go:\d+\] (?:"Unhandled Error" err=")?failed calling webhook`)

// concernsControlPlane reports whether a matching line is about the control plane, for the messages
// that can also be about workloads.
func (p pattern) concernsControlPlane(line string) bool {
	switch p.cause {
	case cluster.CauseImage:
		return controlPod.MatchString(line)
	case cluster.CauseWebhook:
		return !bareHookError.MatchString(line)
	case cluster.CauseForbiddenRBAC:
		return systemRole.MatchString(line)
	}
	return true
}
