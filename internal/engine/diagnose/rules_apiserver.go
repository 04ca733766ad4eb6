package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of API servers that cannot start.
const (
	APIBadFlag         Code = "apiserver-bad-flag"
	APICannotDecrypt   Code = "apiserver-cannot-decrypt"
	APIEtcdUnreachable Code = "apiserver-etcd-unreachable"
)

// apiServerRules are API servers that cannot start, by their own words.
func apiServerRules() []rule {
	return []rule{
		{
			code: APIBadFlag, severity: Critical, needs: []Need{NeedLogs, NeedRuns},
			causes: []Code{ManifestDuplicate},
			find:   findAPIBadFlag, gives: []string{"component", "line"},
			more: lastRun("kube-apiserver"), rate: rateBrief(rateSign, againstFlag),
			title: text{"Control-plane process exits because of a flag or file", "控制面进程因参数或文件问题退出"},
			finding: text{
				"{subject}: {component} exits at once: {line}. etcd is not the cause.",
				"{subject}：{component} 一启动就退出：{line}。原因不在 etcd。",
			},
			repair: text{
				"Correct the flag or file in the manifest: write the new manifest in another folder, then move it into place.",
				"修正清单中的参数或文件：在别的目录写好新清单，再移动到位。",
			},
			wrong: text{
				"Restoring etcd.",
				"恢复 etcd。",
			},
			messages: []string{"Error: unknown flag: --insecure-port", "unrecognized feature gate"},
		},
		{
			code: APICannotDecrypt, severity: Critical, needs: []Need{NeedLogs},
			causes: []Code{EncryptionDiffers},
			find:   findCannotDecrypt, gives: []string{"component", "line"},
			rate:  rateSign,
			title: text{"API server cannot decrypt stored objects", "API server 无法解密存储的对象"},
			finding: text{
				"{subject}: {component} cannot decrypt stored objects: {line}. It does not become ready until it has the key; the data is intact.",
				"{subject}：{component} 无法解密存储的对象：{line}。没有密钥它就无法就绪；数据完好。",
			},
			repair: text{
				"The stored values begin with k8s:enc:PROVIDER:v1:KEY: and so name their key. Put that key back into the encryption configuration of all control-plane nodes.",
				"存储的值以 k8s:enc:PROVIDER:v1:KEY: 开头，其中写明了所用的密钥。把该密钥放回所有控制面节点的加密配置。",
			},
			wrong: text{
				"Deleting Secrets in etcd; putting identity first and writing everything again.",
				"在 etcd 中删除 Secret；把 identity 放在最前并重写所有对象。",
			},
			messages:   []string{"identity transformer tried to read encrypted data", "storage is (re)initializing: … unable to transform key", "invalid padding on input", "no matching key was found for the provided AES transformer"},
			references: []string{"kubernetes/kubernetes#53301", "kubernetes/kubernetes#66844"},
		},
		{
			code: APIEtcdUnreachable, severity: Critical, needs: []Need{NeedLogs, NeedAPIServers, NeedRuns},
			causes: etcdCauses(),
			find:   findAPIEtcd, gives: []string{"component", "line"},
			more: lastRun("kube-apiserver"), rate: rateBrief(rateAPIEtcd, againstEtcd),
			title: text{"API server does not reach etcd", "API server 连不上 etcd"},
			finding: text{
				"{subject}: the API server does not reach etcd: {line}.",
				"{subject}：API server 连不上 etcd：{line}。",
			},
			repair: text{
				"Check etcd first. If it has served for three minutes without a restart, check the API server's client certificate, --etcd-servers, and the network between.",
				"先检查 etcd。如果它已连续正常服务三分钟且没有重启，再检查 API server 的客户端证书、--etcd-servers 和两者之间的网络。",
			},
			wrong: text{
				"Restarting API servers.",
				"重启 API server。",
			},
			messages: []string{"error creating storage factory: context deadline exceeded", "[-]etcd failed: reason withheld"},
		},
	}
}

// etcdCauses returns the findings that explain why an API server cannot reach etcd.
// MemberStopped covers only a member with intact files, so the other reasons for a
// member to be down are listed too.
func etcdCauses() []Code {
	return append(startCauses(), DataDirLost, DataDirForeign, QuorumLost, QuorumGone, MemberStopped, MemberStuck, MemberIsolated, NoQuorumThoughLive,
		CertExpired, CertNotYetValid, APIEtcdClientExpired, AuthLockout, CorruptAlarm, Defragmenting)
}

// findAPIBadFlag finds API servers, controller managers and schedulers that
// end at once for a flag they do not know. One that runs has got past its flags.
func findAPIBadFlag(v view) []sighting {
	var out []said
	for _, s := range components(v.said(cluster.SaidBadFlag, cluster.SaidFeatureGate, cluster.SaidFileMissing), "kube-apiserver", "kube-controller-manager", "kube-scheduler") {
		if (s.component != "kube-apiserver" || !v.apiAnswers(s.host)) && !v.startedSince(s) && !v.outlived(s) {
			out = append(out, s)
		}
	}
	return merged(append(gatherSigns(out), v.briefAPI(0, flagEnd)...))
}

// findCannotDecrypt finds API servers that have no key for what is stored. What
// one that answers has not said lately is past; and what was said in an earlier
// run, where the server is ready or lacks nothing but etcd: it could read all
// that it keeps.
func findCannotDecrypt(v view) []sighting {
	var out []said
	for _, s := range v.said(cluster.SaidNoEncryptionKey) {
		if !s.past() || !s.previous && !v.apiAnswers(s.host) || s.previous && !v.apiReady(s.host) && !v.apiLacksEtcd(s.host) {
			out = append(out, s)
		}
	}
	return gatherSigns(out)
}

// findAPIEtcd finds API servers that say that they do not reach etcd, in their
// log or by the check "etcd" of their health.
func findAPIEtcd(v view) []sighting {
	var out []said
	for _, s := range components(v.said(cluster.SaidEtcdUnreachable), "kube-apiserver") {
		if !v.apiHasEtcd(s.host) && !v.outlived(s) {
			out = append(out, s)
		}
	}
	all := gatherSigns(out)
	for _, a := range v.apis(true) {
		if check, ok := failedEtcd(a); ok && !v.late(a) {
			all = append(all, sighting{a.host, []any{"kube-apiserver", check}, []string{check}})
		}
	}
	return merged(append(all, v.briefAPI(etcdFrom, etcdWithin)...))
}

// maxReconnectDelay is gRPC's longest pause between two connection attempts: two minutes
// and 20 % of jitter.
const maxReconnectDelay = 144 * time.Second

// mayBeReconnecting reports whether the root cause is an API server that may only be waiting
// for its next attempt to connect to an etcd that has just started.
func (v view) mayBeReconnecting(d Diagnosis) bool {
	if d.Scenario != Degraded || !v.alive || d.Cause == nil || d.Cause.Code != APIEtcdUnreachable {
		return false
	}
	// An API server uses the member on its own host, or else any member of an external etcd.
	used := slices.DeleteFunc(slices.Clone(v.members), func(m memberView) bool { return m.cfg.Host != d.Cause.Subject })
	if len(used) == 0 {
		used = v.members
	}
	return !slices.ContainsFunc(used, func(m memberView) bool {
		return m.state != StateServing || m.now.Sub(m.facts.Process.Value.Since) >= maxReconnectDelay
	})
}

// ofEtcd tells a check of an API server's health that asks etcd.
func ofEtcd(check string) bool { return check == "etcd" || check == "etcd-readiness" }

// failedEtcd gives the words in which an API server's own health check says that
// it does not reach etcd.
func failedEtcd(a apiView) (string, bool) {
	if a.api.Layer != cluster.LayerHTTP || !a.api.Ready.OK {
		return "", false
	}
	for _, check := range a.api.Ready.Value.Failed {
		if ofEtcd(check) {
			return fmt.Sprintf("%s/readyz: the check %s failed", a.api.URL, check), true
		}
	}
	return "", false
}

// rateAPIEtcd is certain of what the health check says, and of log lines what
// rateSign says.
func rateAPIEtcd(v view, s sighting) (Confidence, []string) {
	for _, a := range v.apis(true) {
		if check, ok := failedEtcd(a); ok && slices.Contains(s.evidence, check) {
			return Certain, nil
		}
	}
	return rateSign(v, s)
}
