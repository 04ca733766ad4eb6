package logscan

import (
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// pattern describes a log line that proves a cause. The line must contain every string in all, and
// none of the strings in not.
type pattern struct {
	cause cluster.Cause
	all   []string
	not   []string
	// of lists the components whose logs the pattern applies to. Empty means all of them.
	of []string
}

func on(components ...string) []string { return components }

// patterns returns the exact messages of etcd 3.4 to 3.7, kube-apiserver, the kubelet, containerd and
// the kernel. Messages that only guess at a cause ("discovery failed", "likely from slow disk") are not
// treated as proof.
func patterns() []pattern {
	return append(append(etcdPatterns(), tlsPatterns()...), append(apiPatterns(), nodePatterns()...)...)
}

func etcdPatterns() []pattern {
	e := on("etcd")
	return []pattern{
		{cluster.CauseBootstrapped, []string{"has already been bootstrapped"}, nil, e},
		{cluster.CauseWiped, []string{"tocommit(", "[lastIndex(0)]"}, nil, e},
		{cluster.CauseLogLost, []string{"tocommit(", "is out of range"}, []string{"[lastIndex(0)]"}, e},
		{cluster.CauseLogLost, []string{"state.commit", "is out of range"}, nil, e},
		{cluster.CauseWALDamaged, []string{"crc mismatch"}, nil, e},
		{cluster.CauseWALDamaged, []string{"max entry size limit exceeded"}, nil, e},
		{cluster.CauseWALDamaged, []string{"conflicting metadata found"}, nil, e},
		{cluster.CauseWALRepaired, []string{"repaired WAL"}, nil, e},
		{cluster.CauseSnapDBMissing, []string{"failed to recover v3 backend from snapshot"}, nil, e},
		{cluster.CauseSnapDBMissing, []string{"failed to find database snapshot file"}, nil, e},
		{cluster.CauseSnapDBMissing, []string{"recovering backend from snapshot error"}, nil, e},
		{cluster.CauseDBDamaged, []string{"freepages: failed to get all reachable pages"}, nil, e},
		{cluster.CauseDBDamaged, []string{"assertion failed: Page expected to be"}, nil, e},
		{cluster.CauseDBDamaged, []string{"failed to open database", "invalid database"}, nil, e},
		{cluster.CauseDBDamaged, []string{"invalid freelist page"}, nil, e},
		{cluster.CauseDBDamaged, []string{"range cannot find rev"}, nil, e},
		{cluster.CauseDBDamaged, []string{"already freed"}, nil, e},
		{cluster.CauseDBTruncated, []string{"unexpected fault address"}, nil, e},
		{cluster.CauseDBTruncated, []string{"SIGBUS"}, nil, e},
		{cluster.CauseNoSpaceQuota, []string{"database space exceeded"}, nil, nil},
		{cluster.CauseClusterID, []string{"cluster ID mismatch"}, nil, e},
		{cluster.CauseRemoved, []string{"has been permanently removed from the cluster"}, nil, e},
		{cluster.CauseRemoved, []string{"rejected stream from remote peer because it was removed"}, nil, e},
		{cluster.CauseCorrupt, []string{"found data inconsistency with peers"}, nil, e},
		{cluster.CauseCorrupt, []string{"etcdserver: corrupt cluster"}, nil, nil},
		{cluster.CausePeerURLs, []string{"member count is unequal"}, nil, e},
		{cluster.CausePeerURLs, []string{"PeerURLs: no match found for existing member"}, nil, e},
		{cluster.CausePeerURLs, []string{"missing from --initial-advertise-peer-urls"}, nil, e},
		{cluster.CauseNameUnknown, []string{"couldn't find local name"}, nil, e},
		{cluster.CausePortInUse, []string{"bind: address already in use"}, nil, nil},
		{cluster.CauseNoAddress, []string{"cannot assign requested address"}, nil, nil},
		{cluster.CauseDowngrade, []string{"invalid downgrade; server version is lower"}, nil, e},
		{cluster.CauseDowngrade, []string{"cluster cannot be downgraded"}, nil, e},
		{cluster.CauseOldStore, []string{"detected disallowed", "v2store"}, nil, e},
		// A serving member logs this as a warning when a client tries to add a learner.
		{cluster.CauseTooManyLearners, []string{"too many learner members in cluster"}, []string{`"level":"warn"`, `"level":"info"`}, nil},
		{cluster.CauseLearnerBehind, []string{"can only promote a learner member which is in sync"}, nil, nil},
		{cluster.CauseClockDrift, []string{"prober found high clock drift"}, nil, e},
		{cluster.CauseClockDrift, []string{"the clock difference against peer"}, nil, e},
		{cluster.CauseSlowDisk, []string{"slow fdatasync"}, nil, e},
		{cluster.CauseSlowDisk, []string{"sync duration of", "expected less than"}, nil, e},
		{cluster.CauseSlowApply, []string{"apply request took too long"}, nil, e},
		{cluster.CauseLateHeartbeat, []string{"failed to send out heartbeat on time"}, nil, e},
		{cluster.CauseLinearizableSlow, []string{"waiting for ReadIndex response took too long"}, nil, e},
		{cluster.CauseDefragBegun, []string{`"msg":"defragmenting"`}, nil, e},
		{cluster.CauseDefragEnded, []string{"finished defragmenting directory"}, nil, e},
		{cluster.CauseElections, []string{"lost leader"}, nil, e},
		{cluster.CauseElections, []string{"elected leader"}, nil, e},
		{cluster.CauseTooLarge, []string{"etcdserver: request is too large"}, nil, nil},
		{cluster.CauseTooLarge, []string{"trying to send message larger than max"}, nil, on("kube-apiserver")},
		{cluster.CauseAuthUser, []string{"etcdserver: user name is empty"}, nil, nil},
		{cluster.CauseBadFlag, []string{"flag provided but not defined"}, nil, e},
		{cluster.CauseBadFlag, []string{"failed to verify flags"}, nil, e},
		{cluster.CauseBadFlag, []string{"invalid value ", " for flag -"}, nil, e},
		{cluster.CauseBadFlag, []string{"conflicting environment variable", "is shadowed by"}, nil, e},
		{cluster.CauseMemberNotFound, []string{"membership: ID not found"}, nil, e},
	}
}

func tlsPatterns() []pattern {
	e := on("etcd")
	return []pattern{
		{cluster.CauseTLSFile, []string{"discovery failed", "open /", "no such file or directory"}, []string{"/member/"}, e},
		{cluster.CauseTLSFile, []string{"tls: private key does not match public key"}, nil, e},
		{cluster.CauseTLSFile, []string{"tls: private key type does not match public key type"}, nil, e},
		{cluster.CauseTLSFile, []string{"tls: failed to find any PEM data in"}, nil, e},
		{cluster.CauseTLSFile, []string{"tls: failed to parse private key"}, nil, e},
		{cluster.CauseTLSFile, []string{"discovery failed", "x509: malformed"}, nil, e},
		{cluster.CauseTLSFile, []string{"could not parse certificate PEM data"}, nil, e},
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
	a := on("kube-apiserver", "kube-controller-manager", "kube-scheduler")
	return []pattern{
		{cluster.CauseBadFlag, []string{"unknown flag: --"}, nil, nil},
		{cluster.CauseBadFlag, []string{"unknown shorthand flag"}, nil, nil},
		{cluster.CauseBadFlag, []string{"Error: invalid argument ", "\" flag: "}, nil, a},
		{cluster.CauseFeatureGate, []string{"unrecognized feature gate"}, nil, nil},
		{cluster.CauseEtcdUnreachable, []string{"error creating storage factory"}, nil, a},
		{cluster.CauseEtcdUnreachable, []string{"Unable to create storage backend"}, nil, a},
		{cluster.CauseFileMissing, []string{"command failed", "no such file or directory"}, nil, a},
		{cluster.CauseNoEncryptionKey, []string{"identity transformer tried to read encrypted data"}, nil, a},
		{cluster.CauseNoEncryptionKey, []string{"unable to transform key", "invalid padding on input"}, nil, a},
		{cluster.CauseNoEncryptionKey, []string{"no matching key was found for the provided"}, nil, a},
		{cluster.CauseNoEncryptionKey, []string{"no matching prefix found"}, nil, a},
		{cluster.CauseTokenSignature, []string{"invalid bearer token", "invalid signature"}, nil, a},
		{cluster.CauseTokenSignature, []string{"go-jose: error in cryptographic primitive"}, nil, a},
		{cluster.CauseWebhook, []string{"failed calling webhook"}, []string{"failing open"}, nil},
		{cluster.CauseAPIService, []string{"failing or missing response from"}, nil, a},
		{cluster.CauseAPIService, []string{"FailedDiscoveryCheck"}, nil, a},
		// "Error getting keys" comes from the API server's own object count, before its cache is ready.
		{cluster.CauseRVTooLarge, []string{"Too large resource version"}, []string{"Error getting keys"}, nil},
		{cluster.CauseObjectModified, []string{"the object has been modified"}, nil, a},
		// Clients log this for a 429 response without a Status object, which the API server's filters
		// send (k8s.io/apiserver pkg/server/filters). Aggregated APIs have their own filters.
		{cluster.CauseTooManyRequests, []string{"the server has received too many requests and has asked us to try again later"}, []string{".metrics.k8s.io"},
			on("kubelet", "kube-controller-manager", "kube-scheduler")},
		{cluster.CauseLeaseLost, []string{"leaderelection lost"}, nil, a},
		{cluster.CauseLeaseLost, []string{"Leaderelection lost"}, nil, a}, // the spelling in recent schedulers
		{cluster.CauseUnauthorized, []string{"error retrieving resource lock", "Unauthorized"}, nil, a},
		{cluster.CauseUnauthorized, []string{"Error retrieving lease lock", "Unauthorized"}, nil, a},
		// Recent versions list objects before they try to acquire the lease.
		{cluster.CauseUnauthorized, []string{"failed to list", "Unauthorized"}, nil, on("kube-controller-manager", "kube-scheduler")},
		{cluster.CauseForbiddenRBAC, []string{"RBAC: ", "not found"}, nil, a},
		{cluster.CauseBackendDown, []string{"Server kube-apiserver/", "is DOWN"}, nil, on("load-balancer")},
		{cluster.CauseBackendDown, []string{"has no server available"}, nil, on("load-balancer")},
	}
}

func nodePatterns() []pattern {
	k := on("kubelet")
	// Virtual machines have empty floppy and CD drives, which report errors at every boot.
	drives := []string{"dev fd0", "dev fd1", "dev sr0", "dev sr1", "device fd0", "device sr0"}
	return []pattern{
		{cluster.CauseKubeletCert, []string{"part of the existing bootstrap client certificate", "is expired"}, nil, k},
		{cluster.CauseKubeletCert, []string{"unable to load bootstrap kubeconfig"}, nil, k},
		{cluster.CauseKubeletCert, []string{"currently active client certificate has expired"}, nil, k},
		{cluster.CauseSwap, []string{"running with swap on is not supported"}, nil, k},
		{cluster.CauseCgroup, []string{"configured to not run on a host using cgroup v1"}, nil, k},
		{cluster.CauseCgroup, []string{"misconfiguration: kubelet cgroup driver"}, nil, k},
		{cluster.CauseCRI, []string{"validate CRI v1 runtime API for endpoint"}, nil, k},
		{cluster.CauseCRI, []string{"container runtime is down"}, nil, k},
		{cluster.CauseBadFlag, []string{"failed to parse kubelet flag"}, nil, k},
		{cluster.CauseImage, []string{"ErrImagePull"}, nil, k},
		{cluster.CauseImage, []string{"ImagePullBackOff"}, nil, k},
		{cluster.CauseManifest, []string{"Could not process manifest file"}, nil, k},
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

// signsOf returns the causes that a line of a component's log proves, without duplicates.
func signsOf(table []pattern, component, line string) []cluster.Cause {
	var out []cluster.Cause
	for _, p := range table {
		if p.matches(component, line) && (len(out) == 0 || out[len(out)-1] != p.cause) {
			out = append(out, p.cause)
		}
	}
	return out
}

func (p pattern) matches(component, line string) bool {
	if len(p.of) > 0 && !slices.Contains(p.of, component) {
		return false
	}
	for _, s := range p.all {
		if !strings.Contains(line, s) {
			return false
		}
	}
	return !containsAny(line, p.not...) && p.concernsControlPlane(line)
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
