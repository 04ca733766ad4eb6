package plan

import (
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// defaultQuota is etcd's default backend quota (server/storage/quota.go, DefaultQuotaBytes).
const defaultQuota = 2 << 30

// warnOfQuotas warns if the data may exceed a member's quota, in which case etcd raises NOSPACE on the
// first write. It does not refuse, because only live data is written and that may still fit.
func (b rebuilder) warnOfQuotas(members []cluster.Member) {
	size := b.sourceBytes()
	for _, m := range members {
		if quota := b.quota(m); quota > 0 && size > quota {
			b.warn("warning.quota",
				"The data may exceed the quota of %s: %d MiB are in use and the quota is %d MiB. Above the quota etcd rejects writes (NOSPACE), so raise --quota-backend-bytes first.",
				m.Name, size>>20, quota>>20)
		}
	}
}

// sourceBytes returns the size in use of the source db, or 0 if it is unknown.
func (b rebuilder) sourceBytes() int64 {
	db := sourceDB(b.facts, b.diag, b.plan.Source)
	if db.InUse > 0 {
		return db.InUse
	}
	return db.Size
}

// quota returns a member's configured or reported quota, or 0 if it is unknown or disabled.
func (in *inputs) quota(m cluster.Member) int64 {
	facts := in.memberFacts(m.Name)
	command := facts.Process.Value.Command
	var env []string
	if p := m.Run.Process; p != nil {
		command, env = p.Command, p.Env
	}
	if h, ok := in.facts.Host(m.Host); ok && m.Run.StaticPod != "" {
		kube := h.Node.Kubernetes.Value
		for _, f := range append(kube.Manifests.Value, kube.DisabledManifests.Value...) {
			if f.Path == m.Run.StaticPod && f.Pod.OK {
				command = f.Pod.Value.Command
			}
		}
	}
	text, isSet := cluster.StaticPod{Command: command}.Flag("quota-backend-bytes")
	for _, e := range env {
		if v, ok := strings.CutPrefix(e, "ETCD_QUOTA_BACKEND_BYTES="); ok && !isSet {
			text, isSet = v, true
		}
	}
	_, hasConfigFile := cluster.StaticPod{Command: command}.Flag("config-file")
	n, err := strconv.ParseInt(text, 10, 64)
	switch {
	case isSet && err == nil && n < 0:
		return 0
	case isSet && err == nil && n > 0:
		return n
	case facts.Live.Value.DBQuota > 0:
		return facts.Live.Value.DBQuota
	case len(command) == 0 || hasConfigFile || m.Run.IsService() || err != nil && isSet:
		return 0 // part of the member's configuration is not visible here
	}
	return defaultQuota
}
