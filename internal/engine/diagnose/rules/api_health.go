package rules

import (
	"cmp"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/internal/view"
)

// Finding codes for API servers that do not respond or are not ready.
const (
	APIDown     Code = "apiserver-down"
	APIHangs    Code = "apiserver-hangs"
	APINotReady Code = "apiserver-not-ready"
)

// apiHealthRules detects API servers that do not respond or are not ready.
func apiHealthRules() []rule {
	return []rule{
		{
			code: APIDown, severity: Critical, needs: []Need{NeedAPIServers},
			causes: apiCauses(),
			find:   findAPIDown, params: []string{"url", "why"},
			extraEvidence: lastExitEvidence("kube-apiserver"),
			title:         "API server not running",
			finding:       "{subject}: nothing is listening at {url}{ ({why})}.",
			repair:        "Fix the error that the diagnosis quotes. Without one, an exit after minutes points to a failing probe, and exit code 137 to memory.",
			wrong:         "Restoring etcd because the API is down.",
			messages:      []string{"The connection to the server … was refused - did you specify the right host or port?"},
		},
		{
			code: APIHangs, severity: Critical, needs: []Need{NeedAPIServers},
			causes: apiCauses(),
			find:   findAPIHangs, params: []string{"url", "layer", "why"},
			title:    "API server accepts connections but does not respond",
			finding:  "{subject}: {url} hangs after {layer}: {why}.",
			repair:   "Check its etcd and its memory. A serving certificate that it cannot load causes the same symptom.",
			wrong:    "Restarting all API servers at once.",
			messages: []string{"net/http: TLS handshake timeout", "Timeout: request did not complete within requested timeout"},
		},
		{
			code: APINotReady, severity: Critical, needs: []Need{NeedAPIServers},
			causes: append([]Code{APICannotDecrypt, APIOverloaded, AggregatedAPIDown}, apiCauses()...),
			find:   findAPINotReady, params: []string{"url", "checks"},
			title:      "API server not ready",
			finding:    "{subject}: {url} responds but is not ready: {checks}.",
			repair:     "Start from the failed check. For etcd, check etcd. For informer-sync or storage-readiness, look for objects that cannot be decrypted or decoded. For poststarthook/rbac, check the storage.",
			wrong:      "Restarting it until it is ready.",
			messages:   []string{"[-]etcd failed: reason withheld", "[-]informer-sync failed", "[-]poststarthook/… failed"},
			references: []string{"kubernetes/kubernetes#107489"},
		},
	}
}

// apiCauses returns the findings that explain why an API server does not run or respond.
func apiCauses() []Code {
	return []Code{LeftDisabled, NodeReset, QuorumLost, QuorumGone, KubeletDown, RuntimeDown, ManifestBroken, ManifestMissing, ManifestDuplicate, ManifestFiles, APIBadFlag, APIEtcdUnreachable,
		APIEtcdClientExpired, APICertExpired, ImageMissing, NodeDiskFull, DiskFull, AddressNotHere, AddressOutdated, OutOfMemory, CertKeyMismatch, MemberStopped, MemberStuck, MemberIsolated, CertExpired, NotAMember}
}

func findAPIDown(v view.Cluster) []occurrence {
	var out []occurrence
	for _, a := range v.APIProbes(view.Direct) {
		if a.API.Layer == cluster.LayerNone {
			out = append(out, occurrenceOf(a.Host, []any{a.API.URL, a.API.Explain()}, i18n.Textf("%s: no TCP connection{: %[2]s}", a.API.URL, a.API.Explain())))
		}
	}
	return out
}

// findAPIHangs finds API servers that accept a connection but then send nothing, or fail the TLS
// handshake.
func findAPIHangs(v view.Cluster) []occurrence {
	var out []occurrence
	for _, a := range v.APIProbes(view.Direct) {
		if (a.API.Layer == cluster.LayerTCP || a.API.Layer == cluster.LayerTLS) && !apiStarved(v, a) {
			out = append(out, occurrenceOf(a.Host, []any{a.API.URL, a.API.Layer, a.API.Explain()}, i18n.Textf("%s: failed after the %s layer: %s", a.API.URL, a.API.Layer, a.API.Explain())))
		}
	}
	return out
}

func findAPINotReady(v view.Cluster) []occurrence {
	var out []occurrence
	for _, a := range v.APIProbes(view.Direct) {
		health, path := a.API.Ready, "readyz"
		if !health.OK {
			health, path = a.API.Live, "livez" // a server that is not live is not ready either
		}
		if a.API.Layer != cluster.LayerHTTP || !health.OK || health.Value.OK || apiStarved(v, a) {
			continue
		}
		failed := cmp.Or(strings.Join(health.Value.Failed, ", "), "HTTP "+strconv.Itoa(health.Value.Status))
		out = append(out, occurrenceOf(a.Host, []any{a.API.URL, failed},
			i18n.Textf("%s/%s: status %d, failed: %s, passed: %d", a.API.URL, path, health.Value.Status, failed, health.Value.Passed)))
	}
	return out
}
