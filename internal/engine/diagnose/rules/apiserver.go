package rules

import (
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/chain"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for API servers that cannot start.
const (
	APIBadFlag         Code = "apiserver-bad-flag"
	APICannotDecrypt   Code = "apiserver-cannot-decrypt"
	APIEtcdUnreachable Code = "apiserver-etcd-unreachable"
)

// apiServerRules detects API servers whose logs show why they cannot start.
func apiServerRules() []rule {
	return []rule{
		{
			code: APIBadFlag, severity: Critical, needs: []Need{NeedLogs, NeedRuns},
			causes: []Code{ManifestDuplicate},
			find:   findAPIBadFlag, params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("kube-apiserver"), rate: rateByRunTime(doubtAboutBadFlag()),
			title:    "Control plane process exits because of a flag or file",
			finding:  "{subject}: {component} exits immediately: {line}. etcd is not the cause.",
			repair:   "Correct the flag or file in the manifest. Write the new manifest to another directory, then move it into place.",
			wrong:    "Restoring etcd.",
			messages: []string{"Error: unknown flag: --insecure-port", "unrecognized feature gate"},
		},
		{
			code: APICannotDecrypt, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{EncryptionDiffers},
			find:   findCannotDecrypt, params: []string{"component", "line"},
			rate:       rateByLogAge,
			title:      "API server cannot decrypt stored objects",
			finding:    "{subject}: {component} cannot decrypt stored objects: {line}. It does not become ready until it has the key; the data is intact.",
			repair:     "Each stored value starts with k8s:enc:PROVIDER:v1:KEY:, which names its key. Add that key back to the encryption configuration on all control plane nodes.",
			wrong:      "Deleting Secrets in etcd; making identity the first provider and rewriting all objects.",
			messages:   []string{"identity transformer tried to read encrypted data", "storage is (re)initializing: … unable to transform key", "invalid padding on input", "no matching key was found for the provided AES transformer"},
			references: []string{"kubernetes/kubernetes#53301", "kubernetes/kubernetes#66844"},
		},
		{
			code: APIEtcdUnreachable, severity: Critical, needs: []Need{NeedLogs, NeedAPIServers, NeedRuns},
			causes: etcdCauses(),
			find:   findAPIEtcdUnreachable, params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("kube-apiserver"), rate: rateByRunTime(doubtAboutEtcdTimeout()),
			title:    "API server cannot reach etcd",
			finding:  "{subject}: the API server cannot reach etcd: {line}.",
			repair:   "Check etcd first. If it has served for three minutes without a restart, check the API server's client certificate, --etcd-servers, and the network between them.",
			wrong:    "Restarting API servers.",
			messages: []string{"error creating storage factory: context deadline exceeded", "[-]etcd failed: reason withheld"},
		},
	}
}

// etcdCauses returns the findings that explain why an API server cannot reach etcd.
// MemberStopped covers only a member with intact files, so the other reasons for a
// member to be down are listed too.
func etcdCauses() []Code {
	return append(startCauses(), PortUnreachable, DataDirLost, DataDirForeign, QuorumLost, QuorumGone, MemberStopped, MemberStuck, MemberIsolated, NoQuorumThoughLive,
		CertExpired, CertNotYetValid, APIEtcdClientExpired, AuthLockout, CorruptAlarm, Defragmenting)
}

// findAPIBadFlag finds API servers, controller managers and schedulers that exit at startup because
// of a flag or a file. A component that is running has accepted its flags.
func findAPIBadFlag(v view.Cluster) []occurrence {
	logged := fromComponents(logMatches(v, cluster.CauseBadFlag, cluster.CauseFeatureGate, cluster.CauseFileMissing), "kube-apiserver", "kube-controller-manager", "kube-scheduler")
	current := slices.DeleteFunc(logged, func(s logMatch) bool {
		return s.component == "kube-apiserver" && apiResponds(v, s.host) || startedSince(v, s) || laterRunLasted(v, s, chain.CrashTime)
	})
	return mergeBySubject(append(groupBySubject(current), shortLivedAPIServers(v, 0, badFlagExit)...))
}

// findCannotDecrypt finds API servers that lack the key for stored objects. It ignores a stale error
// if the server responds. It also ignores an error from an earlier run if the server is ready or
// fails only its etcd checks, because it has then decrypted everything that it caches.
func findCannotDecrypt(v view.Cluster) []occurrence {
	return groupBySubject(slices.DeleteFunc(logMatches(v, cluster.CauseNoEncryptionKey), func(s logMatch) bool {
		if s.fromEarlierRun {
			return apiReady(v, s.host) || apiFailsOnlyEtcd(v, s.host)
		}
		return s.isStale() && apiResponds(v, s.host)
	}))
}

// findAPIEtcdUnreachable finds API servers that cannot reach etcd, according to their log or health check.
func findAPIEtcdUnreachable(v view.Cluster) []occurrence {
	logged := fromComponents(logMatches(v, cluster.CauseEtcdUnreachable), "kube-apiserver")
	all := groupBySubject(slices.DeleteFunc(logged, func(s logMatch) bool { return apiHasEtcd(v, s.host) || laterRunSucceeded(v, s) }))
	for _, a := range v.APIProbes(view.Direct) {
		if check, ok := failedEtcdCheck(a); ok && !apiStarved(v, a) {
			all = append(all, occurrenceOf(a.Host, []any{"kube-apiserver", check}, check).rated(Certain))
		}
	}
	return mergeBySubject(append(all, shortLivedAPIServers(v, etcdTimeoutMin, etcdTimeoutMax)...))
}

// isEtcdCheck reports whether an API server health check queries etcd.
func isEtcdCheck(check string) bool {
	return check == "etcd" || check == "etcd-readiness" || check == "etcd (no answer)"
}

// failedEtcdCheck describes an API server's failed etcd health check, if there is one.
func failedEtcdCheck(a view.APIProbe) (i18n.Text, bool) {
	if a.API.Layer != cluster.LayerHTTP || !a.API.Ready.OK {
		return i18n.Text{}, false
	}
	for _, check := range a.API.Ready.Value.Failed {
		if isEtcdCheck(check) {
			return i18n.Textf("%s/readyz: the check %s failed", a.API.URL, check), true
		}
	}
	return i18n.Text{}, false
}
