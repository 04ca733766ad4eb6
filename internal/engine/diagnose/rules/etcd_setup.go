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
			title: text{"etcd's port is in use", "etcd 的端口被占用"},
			finding: text{
				"{subject}: another process uses its port: {line}. Often it is an etcd started by hand or by an old unit.",
				"{subject}：端口被另一个进程占用：{line}。常见的是手工启动、或由旧 unit 启动的 etcd。",
			},
			repair: text{
				"Find it (`ss -ltnp`), and check whose data dir it uses before you stop it. If it is the real member, correct dataDir in salvor.yaml.",
				"找出该进程（`ss -ltnp`），停掉之前先看它用的是哪个数据目录。如果它才是真正的成员，请更正 salvor.yaml 中的 dataDir。",
			},
			wrong: text{
				"Killing it without checking: it may be the real member.",
				"不看清楚就杀掉：它可能才是真正的成员。",
			},
			messages: []string{"bind: address already in use"},
		},
		{
			code: EtcdBadFlag, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{ManifestDuplicate},
			find:   findStartupErrors(cluster.CauseBadFlag), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title: text{"etcd does not accept a flag", "etcd 不接受某个参数"},
			finding: text{
				"{subject}: etcd does not recognize a flag, or does not accept the value of a flag or variable: {line}.",
				"{subject}：etcd 不认识某个参数，或不接受某个参数、环境变量的值：{line}。",
			},
			repair: text{
				"Correct it in the manifest, the unit or its environment file. Use the flags of the installed version (3.6 renamed many `--experimental-` flags), or go back to the version that the flags are for.",
				"在清单、unit 或其环境文件中改正。使用与当前版本一致的参数（3.6 改名了许多 `--experimental-` 参数），或换回参数对应的版本。",
			},
			wrong: text{
				"Restoring data to fix a flag.",
				"为此恢复数据。",
			},
			messages: []string{"flag provided but not defined: -experimental-…", "failed to verify flags"},
		},
		{
			code: EtcdPermission, severity: Critical, needs: []Need{NeedLogs, NeedDisk},
			causes: []Code{DiskReadOnly},
			find:   findPermissionDenied, params: []string{"component", "line"},
			rate:  rateByLogAge,
			title: text{"etcd has no permission to access its files", "etcd 没有文件权限"},
			finding: text{
				"{subject}: etcd is not permitted to read or write its files: {line}.",
				"{subject}：etcd 无权读写自己的文件：{line}。",
			},
			repair: text{
				"Make the user that etcd runs as the owner of the data dir and its contents (`chown -R`; directories 0700), then start the member. After a manual restore, also check SELinux labels.",
				"把数据目录及其中所有文件的属主改为运行 etcd 的用户（`chown -R`；目录权限 0700），然后启动成员。如果是手工恢复的，还要检查 SELinux。",
			},
			wrong: text{
				"`chmod -R 777`.",
				"执行 `chmod -R 777`。",
			},
			messages: []string{"permission denied", "discovery failed … member … has already been bootstrapped"},
		},
		{
			code: EtcdTLSFile, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{ManifestFiles},
			find:   findStartupErrors(cluster.CauseTLSFile), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title: text{"etcd cannot use a certificate or key file", "etcd 无法使用某个证书或私钥文件"},
			finding: text{
				"{subject}: etcd does not start because it cannot use one of its certificate or key files: {line}.",
				"{subject}：etcd 因某个证书或私钥文件不可用而无法启动：{line}。",
			},
			repair: text{
				"Fix the file, then start the member. It must be at the path in the flag, in PEM format, and signed by the CA that the other members trust. The key must match the certificate: `openssl x509 -noout -pubkey -in CERT` and `openssl pkey -pubout -in KEY` must print the same.",
				"改正该文件后启动成员：路径与参数一致，格式为 PEM，私钥与证书匹配（`openssl x509 -noout -pubkey -in 证书` 与 `openssl pkey -pubout -in 私钥` 的输出相同），并由其他成员信任的 CA 签发。",
			},
			wrong: text{
				"Removing the TLS flags, reissuing all certificates, or restoring data.",
				"去掉 TLS 参数、把证书全部重签，或为此恢复数据。",
			},
			messages: []string{"tls: private key does not match public key", "tls: failed to find any PEM data in certificate input", "discovery failed … open ….crt: no such file or directory"},
		},
		{
			code: EtcdDowngrade, severity: Critical, needs: []Need{NeedLogs},
			find: findStartupErrors(cluster.CauseDowngrade), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title: text{"etcd is older than its data", "etcd 版本低于数据的版本"},
			finding: text{
				"{subject}: this etcd is older than the data: {line}.",
				"{subject}：该 etcd 的版本低于数据的版本：{line}。",
			},
			repair: text{
				"Start the version that wrote the data. The only supported way to downgrade is `etcdctl downgrade enable` (3.6 and later).",
				"启动写入该数据的版本。要降级只能用 `etcdctl downgrade enable`（3.6 起支持）。",
			},
			wrong: text{
				"Changing the version in the db.",
				"修改 db 中的版本号。",
			},
			messages: []string{"invalid downgrade; server version is lower than determined cluster version"},
		},
		{
			code: EtcdOldStore, severity: Critical, needs: []Need{NeedLogs},
			find: findStartupErrors(cluster.CauseOldStore), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title: text{"etcd refuses to start with v2 data", "etcd 因存在 v2 数据拒绝启动"},
			finding: text{
				"{subject}: this etcd no longer has the v2 API, and the data dir contains v2 keys: {line}.",
				"{subject}：该版本的 etcd 已不支持 v2 API，而数据目录中有 v2 的键：{line}。",
			},
			repair: text{
				"Start etcd 3.5 again on the same files, check whether anything still needs the v2 keys, delete them, then upgrade.",
				"在原来的文件上重新启动 etcd 3.5，确认还有谁在用这些 v2 键，删除它们，再升级。",
			},
			wrong: text{
				"Emptying the data dir, or restoring an older backup: the current objects are lost.",
				"清空数据目录，或恢复更旧的备份：会丢掉现在的对象。",
			},
			messages: []string{"detected disallowed custom content in v2store"},
		},
		{
			code: EtcdTooManyLearners, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{LearnerUnstarted},
			find:   findStartupErrors(cluster.CauseTooManyLearners), params: []string{"component", "line"},
			extraEvidence: lastExitEvidence("etcd"), rate: rateByLogAge,
			title: text{"Cluster already has a learner", "集群已有一个 learner"},
			finding: text{
				"{subject}: {line}. Either an earlier learner was never promoted or, before 3.5.20, a promotion was not stored.",
				"{subject}：{line}。可能是之前的 learner 一直没有提升；在 3.5.20 之前的版本中，也可能是提升没有持久化。",
			},
			repair: text{
				"Remove the old learner. Upgrade to 3.5.26 or later before you upgrade to 3.6.",
				"移除旧的 learner。升级到 3.6 之前，先升级到 3.5.26 或更新的版本。",
			},
			wrong: text{
				"Repeatedly trying to add a learner.",
				"反复添加 learner。",
			},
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
		if live := m.Facts.Live; live.Reason == cluster.ReasonOtherEtcd {
			out = append(out, occurrenceOf(m.Config.Name, []any{"etcd", live.Explain()}, live.Explain()).rated(Certain))
		}
	}
	return mergeBySubject(append(out, findStartupErrors(cluster.CausePortInUse)(v)...))
}
