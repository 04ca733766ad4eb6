package rules

import (
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for members that cannot start because of their flags or files.
const (
	PortInUse           Code = "etcd-port-in-use"
	EtcdBadFlag         Code = "etcd-bad-flag"
	EtcdPermission      Code = "etcd-permission-denied"
	EtcdTLSFile         Code = "etcd-tls-file-unusable"
	EtcdDowngrade       Code = "etcd-downgrade-refused"
	EtcdOldStore        Code = "etcd-v2-data-refused"
	EtcdTooManyLearners Code = "etcd-too-many-learners"
)

// startSetupRules detects members whose logs show that a flag, a port or a file prevents their start.
func startSetupRules() []rule {
	return []rule{
		{
			code: PortInUse, severity: Critical, needs: []Need{NeedLogs, NeedLive},
			find: findTakenPorts, params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "etcd's port is in use",
			finding:  "{subject}: another process uses its port: {line}. Often it is an etcd started by hand or by an old unit.",
			repair:   "Find it (`ss -ltnp`), and check whose data dir it uses before you stop it. If it is the real member, correct dataDir in salvor.yaml.",
			wrong:    "Killing it without checking: it may be the real member.",
			messages: []string{"bind: address already in use"},
		},
		{
			code: EtcdBadFlag, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{ManifestDuplicate},
			find:   findStartupErrors(cluster.CauseBadFlag), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "etcd does not accept a flag",
			finding:  "{subject}: etcd does not recognize a flag, or does not accept the value of a flag or variable: {line}.",
			repair:   "Correct it in the manifest, the unit or its environment file. Use the flags of the installed version (3.6 renamed many `--experimental-` flags), or go back to the version that the flags are for.",
			wrong:    "Restoring data to fix a flag.",
			messages: []string{"flag provided but not defined: -experimental-…", "failed to verify flags"},
		},
		{
			code: EtcdPermission, severity: Critical, needs: []Need{NeedLogs, NeedDisk},
			causes: []Code{DiskReadOnly},
			find:   findPermissionDenied, params: []string{"component", "line"},
			rate:     rateByLogAge,
			title:    "etcd has no permission to access its files",
			finding:  "{subject}: etcd is not permitted to read or write its files: {line}.",
			repair:   "Make the user that etcd runs as the owner of the data dir and its contents (`chown -R`; directories 0700), then start the member. After a manual restore, also check SELinux labels.",
			wrong:    "`chmod -R 777`.",
			messages: []string{"permission denied", "discovery failed … member … has already been bootstrapped"},
		},
		{
			code: EtcdTLSFile, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{ManifestFiles},
			find:   findStartupErrors(cluster.CauseTLSFile), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "etcd cannot use a certificate or key file",
			finding:  "{subject}: etcd does not start because it cannot use one of its certificate or key files: {line}.",
			repair:   "Fix the file, then start the member. It must be at the path in the flag, in PEM format, and signed by the CA that the other members trust. The key must match the certificate: `openssl x509 -noout -pubkey -in CERT` and `openssl pkey -pubout -in KEY` must print the same.",
			wrong:    "Removing the TLS flags, reissuing all certificates, or restoring data.",
			messages: []string{"tls: private key does not match public key", "tls: failed to find any PEM data in certificate input", "discovery failed … open ….crt: no such file or directory"},
		},
		{
			code: EtcdDowngrade, severity: Critical, needs: []Need{NeedLogs},
			find: findStartupErrors(cluster.CauseDowngrade), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "etcd is older than its data",
			finding:  "{subject}: this etcd is older than the data: {line}.",
			repair:   "Start the version that wrote the data. The only supported way to downgrade is `etcdctl downgrade enable` (3.6 and later).",
			wrong:    "Changing the version in the db.",
			messages: []string{"invalid downgrade; server version is lower than determined cluster version"},
		},
		{
			code: EtcdOldStore, severity: Critical, needs: []Need{NeedLogs},
			find: findStartupErrors(cluster.CauseOldStore), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "etcd refuses to start with v2 data",
			finding:  "{subject}: this etcd no longer has the v2 API, and the data dir contains v2 keys: {line}.",
			repair:   "`salvor restore survivor:MEMBER` rebuilds the data dirs with all v3 data and without the v2 keys. If anything still needs those, first start etcd 3.5 on the same files and copy them. Deleting them is not enough until etcd has written a new raft snapshot.",
			wrong:    "Emptying the data dir, or restoring an older backup: the current objects are lost.",
			messages: []string{"detected disallowed custom content in v2store"},
		},
		{
			code: EtcdTooManyLearners, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{LearnerUnstarted},
			find:   findStartupErrors(cluster.CauseTooManyLearners), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title:    "Cluster already has a learner",
			finding:  "{subject}: {line}. Either an earlier learner was never promoted or, before 3.5.20, a promotion was not stored.",
			repair:   "Remove the old learner. Upgrade to 3.5.26 or later before you upgrade to 3.6.",
			wrong:    "Repeatedly trying to add a learner.",
			messages: []string{"membership: too many learner members in cluster"},
		},
	}
}

// findPermissionDenied finds members that are not serving and cannot access their files, according to their
// logs or to the files' owners and modes.
func findPermissionDenied(v view.Cluster) []occurrence {
	out := findStartupErrors(cluster.CausePermission)(v)
	for _, m := range v.InState(cluster.StateStopped, cluster.StateStuck, cluster.StateDamaged) {
		if why := m.Facts.Disk.Value.ExplainBarred(); m.Facts.Disk.OK && !why.IsZero() {
			// Unlike a log line, owners and modes are current.
			out = append(out, occurrenceOf(m.Config.Name, []any{"etcd", why}, why).rated(Likely))
		}
	}
	return mergeBySubject(out)
}

// findTakenPorts finds the members at whose address another etcd listens, or that have logged a conflict.
func findTakenPorts(v view.Cluster) (out []occurrence) {
	for _, m := range v.Members {
		if live := m.Facts.Live; live.Reason == cluster.ReasonOtherEtcd && !m.Facts.Start.Value.Astray { // that etcd is from its own settings
			out = append(out, occurrenceOf(m.Config.Name, []any{"etcd", live.Explain()}, live.Explain()).rated(Certain))
		}
	}
	return mergeBySubject(append(out, findStartupErrors(cluster.CausePortInUse)(v)...))
}
