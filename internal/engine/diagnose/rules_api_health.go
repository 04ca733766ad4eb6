package diagnose

import (
	"fmt"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// The codes of API servers that do not answer, or say that they are not ready.
const (
	APIDown     Code = "apiserver-down"
	APIHangs    Code = "apiserver-hangs"
	APINotReady Code = "apiserver-not-ready"
)

// apiHealthRules are API servers that do not answer, or say that they are not ready.
func apiHealthRules() []rule {
	return []rule{
		{
			code: APIDown, severity: Critical, needs: []Need{NeedAPIServers},
			causes: apiCauses(),
			find:   findAPIDown, gives: []string{"url", "why"},
			more:  lastRun("kube-apiserver"),
			title: text{"API server not running", "API server 未运行"},
			finding: text{
				"{subject}: nothing listens at {url}{ ({why})}.",
				"{subject}：{url} 上没有进程监听{（{why}）}。",
			},
			repair: text{
				"How long it runs tells the cause: under 2 s a flag or a file, about 20 s etcd, exit code 137 memory, minutes a probe. Its log is in /var/log/pods/kube-system_kube-apiserver*.",
				"看它运行多久后退出：不到 2 秒是参数或文件，约 20 秒是 etcd，退出码 137 是内存，几分钟是探针。日志在 /var/log/pods/kube-system_kube-apiserver*。",
			},
			wrong: text{
				"Restoring etcd because the API is down.",
				"因为 API 不可用就去恢复 etcd。",
			},
			messages: []string{"The connection to the server … was refused - did you specify the right host or port?"},
		},
		{
			code: APIHangs, severity: Critical, needs: []Need{NeedAPIServers},
			causes: append([]Code{OutOfMemory}, apiCauses()...),
			find:   findAPIHangs, gives: []string{"url", "layer", "why"},
			title: text{"API server accepts connections but does not answer", "API server 能连上，但不响应"},
			finding: text{
				"{subject}: {url} hangs after {layer}: {why}.",
				"{subject}：{url} 在 {layer} 之后卡住：{why}。",
			},
			repair: text{
				"Check its etcd and its memory. A serving certificate that it cannot load looks the same.",
				"检查它的 etcd 和内存。加载不了服务端证书时，表现也一样。",
			},
			wrong: text{
				"Restarting all API servers at once.",
				"同时重启所有 API server。",
			},
			messages: []string{"net/http: TLS handshake timeout", "Timeout: request did not complete within requested timeout"},
		},
		{
			code: APINotReady, severity: Critical, needs: []Need{NeedAPIServers},
			causes: append([]Code{APICannotDecrypt, APIOverloaded, AggregatedAPIDown}, apiCauses()...),
			find:   findAPINotReady, gives: []string{"url", "checks"},
			title: text{"API server not ready", "API server 未就绪"},
			finding: text{
				"{subject}: {url} answers but is not ready: {checks}.",
				"{subject}：{url} 有应答但未就绪：{checks}。",
			},
			repair: text{
				"The failed check tells where to look. etcd: etcd. informer-sync, storage-readiness: objects that cannot be decrypted or decoded. poststarthook/rbac: storage.",
				"未通过的检查项会指明方向。etcd：查 etcd；informer-sync、storage-readiness：有对象无法解密或解码；poststarthook/rbac：查存储。",
			},
			wrong: text{
				"Restarting it until it is ready.",
				"反复重启，直到就绪。",
			},
			messages:   []string{"[-]etcd failed: reason withheld", "[-]informer-sync failed", "[-]poststarthook/… failed"},
			references: []string{"kubernetes/kubernetes#107489"},
		},
	}
}

// apiCauses are what keeps an API server from running or from answering.
func apiCauses() []Code {
	return []Code{LeftDisabled, NodeReset, QuorumLost, QuorumGone, KubeletDown, RuntimeDown, ManifestBroken, ManifestMissing, ManifestDuplicate, ManifestFiles, APIBadFlag, APIEtcdUnreachable,
		APIEtcdClientExpired, APICertExpired, ImageMissing, NodeDiskFull, DiskFull, AddressNotHere, AddressOutdated, OutOfMemory, CertKeyMismatch, MemberStopped, MemberStuck, MemberIsolated, CertExpired}
}

func findAPIDown(v view) []sighting {
	var out []sighting
	for _, a := range v.apis(true) {
		if a.api.Layer == cluster.LayerNone {
			out = append(out, sighting{a.host, []any{a.api.URL, a.api.Why}, []string{fmt.Sprintf("%s: no TCP connection: %s", a.api.URL, a.api.Why)}})
		}
	}
	return out
}

// findAPIHangs finds API servers that accept a connection and then say
// nothing, or cannot agree on TLS.
func findAPIHangs(v view) []sighting {
	var out []sighting
	for _, a := range v.apis(true) {
		if (a.api.Layer == cluster.LayerTCP || a.api.Layer == cluster.LayerTLS) && !v.late(a) {
			out = append(out, sighting{a.host, []any{a.api.URL, a.api.Layer, a.api.Why}, []string{fmt.Sprintf("%s: %s works, then: %s", a.api.URL, a.api.Layer, a.api.Why)}})
		}
	}
	return out
}

func findAPINotReady(v view) []sighting {
	var out []sighting
	for _, a := range v.apis(true) {
		health, path := a.api.Ready, "readyz"
		if !health.OK {
			health, path = a.api.Live, "livez" // what does not live is not ready
		}
		if a.api.Layer != cluster.LayerHTTP || !health.OK || health.Value.OK || v.late(a) {
			continue
		}
		failed := strings.Join(health.Value.Failed, ", ")
		out = append(out, sighting{a.host, []any{a.api.URL, failed},
			[]string{fmt.Sprintf("%s/%s: status %d, failed: %s, passed: %d", a.api.URL, path, health.Value.Status, failed, health.Value.Passed)}})
	}
	return out
}
