package remedy

import (
	"regexp"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/setup"
)

const experimentalPrefix = "experimental-"

// etcdGate returns the feature gate that replaces an experimental flag, or "" (etcd's server/features/etcd_features.go).
func etcdGate(flag string) string {
	return map[string]string{
		"initial-corrupt-check":             "InitialCorruptCheck",
		"compact-hash-check-enabled":        "CompactHashCheck",
		"enable-lease-checkpoint":           "LeaseCheckpoint",
		"enable-lease-checkpoint-persist":   "LeaseCheckpointPersist",
		"stop-grpc-service-on-defrag":       "StopGRPCServiceOnDefrag",
		"txn-mode-write-with-shared-buffer": "TxnModeWriteWithSharedBuffer",
	}[flag]
}

// graduatedFlag matches the experimental flags that etcd 3.7 has only without that prefix (server/embed/config.go).
var graduatedFlag = regexp.MustCompile(`^(bootstrap-defrag-threshold-megabytes|compact-hash-check-time|compaction-(batch-limit|sleep-interval)|corrupt-check-time|` +
	`distributed-tracing-.+|downgrade-check-time|enable-distributed-tracing|max-learners|memory-mlock|peer-skip-client-san-verification|` +
	`snapshot-catchup-entries|warning-(apply|unary-request)-duration|watch-progress-notify-interval)$`)

// translateExperimental replaces all experimental flags, if etcd 3.7 has rejected one. Dropping them would
// silently turn off what they do, such as the check for corruption.
func (d *draft) translateExperimental(p cluster.Program, rejected string) {
	const lastWithFlags = 6 // the data has this version until all members are upgraded
	tooOld := d.Trouble.EtcdMinor > 0 && d.Trouble.EtcdMinor < lastWithFlags
	if p.Link == cluster.LinkEtcd && strings.HasPrefix(rejected, experimentalPrefix) && !tooOld {
		d.rewrite(p, i18n.Textf("replace etcd's experimental flags with their successors"), withoutExperimental)
	}
}

var etcdGates = regexp.MustCompile(`--feature-gates[= ]["']?`)

func withoutExperimental(text string) string {
	for _, e := range setup.Entries(text) {
		name, isExperimental := strings.CutPrefix(e.Key, experimentalPrefix)
		flag := regexp.MustCompile(`--` + regexp.QuoteMeta(e.Key) + `(=[^\s"'\\]*|=?"\w+")?([\s"'\\]|$)`)
		switch {
		case !isExperimental:
		case graduatedFlag.MatchString(name):
			text = strings.Replace(text, "--"+e.Key, "--"+name, 1)
		case etcdGate(name) != "":
			on, err := strconv.ParseBool(strings.Trim(e.Value, `"' \,`))
			gate := etcdGate(name) + "=" + strconv.FormatBool(on || err != nil) // a flag without a value is true
			if etcdGates.MatchString(text) {
				text = etcdGates.ReplaceAllString(withoutFlag(text, e.Key), "${0}"+gate+",")
			} else {
				text = flag.ReplaceAllString(text, "--feature-gates="+gate+"$2")
			}
		}
	}
	return text
}
