package mistakes

import (
	"fmt"
	"maps"
	"path"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
)

// keyPrefix begins every key of the ledger. A number of four digits follows.
const keyPrefix = "/registry/configmaps/default/ledger-"

// writes is a set of keys of the ledger.
type writes map[string]bool

// without returns the numbers of the writes that other lacks.
func (w writes) without(other writes) (missing []string) {
	for _, key := range slices.Sorted(maps.Keys(w)) {
		if !other[key] {
			missing = append(missing, strings.TrimPrefix(key, keyPrefix))
		}
	}
	return missing
}

// filter returns the writes for which keep is true.
func (w writes) filter(keep func(key string) bool) writes {
	kept := writes{}
	for key := range w {
		if keep(key) {
			kept[key] = true
		}
	}
	return kept
}

func (w writes) minus(other writes) writes {
	return w.filter(func(key string) bool { return !other[key] })
}

func (w writes) within(other writes) writes {
	return w.filter(func(key string) bool { return other[key] })
}

// String lists the numbers of the writes, as in [1-6 10].
func (w writes) String() string {
	var ranges []string
	var first, last int
	for _, number := range w.without(nil) {
		n, _ := strconv.Atoi(number) // keyPattern has matched
		if ranges == nil || n != last+1 {
			first, ranges = n, append(ranges, strconv.Itoa(n))
		} else {
			ranges[len(ranges)-1] = fmt.Sprint(first, "-", n)
		}
		last = n
	}
	return fmt.Sprint(ranges)
}

// ledger records the acknowledged writes, outside the cluster.
type ledger struct {
	mu           sync.Mutex
	attempts     int
	acknowledged writes
	// states are the sets of writes that a member has served.
	states []writes
}

// bestIn returns the largest served state whose writes are all in found.
func (l *ledger) bestIn(found writes) (best writes) {
	for _, state := range l.states {
		if len(state) > len(best) && len(state.without(found)) == 0 {
			best = state
		}
	}
	return best
}

// write writes a new key through a member.
func (l *ledger) write(site Site, member int) error {
	_, err := l.writeWith(func(key, value string) error {
		_, err := site.Shell(member, fmt.Sprintf("etcdctl put %s '%s'", key, value))
		return err
	})
	return err
}

// writeWith passes a new key to put, and records it if put succeeds.
func (l *ledger) writeWith(put func(key, value string) error) (key string, err error) {
	l.mu.Lock()
	l.attempts++
	n := l.attempts
	l.mu.Unlock()
	key = fmt.Sprintf("%s%04d", keyPrefix, n)
	value := fmt.Sprintf(`{"kind":"ConfigMap","apiVersion":"v1","metadata":{"name":"ledger-%04d","namespace":"default","uid":"ledger-%[1]d"}}`, n)
	if err := put(key, value); err != nil {
		return "", err
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	l.acknowledged[key] = true
	return key, nil
}

// DefaultObjects returns the keys and values that Salvor expects in the data of every Kubernetes cluster.
func DefaultObjects() map[string]string {
	objects := map[string]string{}
	for _, object := range []string{"Namespace namespaces/default", "Namespace namespaces/kube-system", "Service services/specs/default/kubernetes",
		"ClusterRole clusterroles/cluster-admin", "ClusterRoleBinding clusterrolebindings/cluster-admin"} {
		kind, key, _ := strings.Cut(object, " ")
		objects["/registry/"+key] = fmt.Sprintf(`{"kind":%q,"apiVersion":"v1","metadata":{"name":%q,"uid":%q}}`, kind, path.Base(key), key)
	}
	return objects
}

var keyPattern = regexp.MustCompile(keyPrefix + `\d{4}`)

// in returns the acknowledged writes whose keys appear in text.
func (l *ledger) in(text string) writes {
	found := writes{}
	for _, key := range keyPattern.FindAllString(text, -1) {
		if l.acknowledged[key] {
			found[key] = true
		}
	}
	return found
}

// served returns the acknowledged writes that a member serves.
func (l *ledger) served(site Site, member int) (writes, error) {
	out, err := site.Shell(member, "etcdctl get --keys-only --prefix "+keyPrefix)
	return l.in(out), err
}

// available returns the writes in every data dir and snapshot that is left, by place. It
// searches their bytes for the keys, so it shares no code with Salvor or etcd.
func (l *ledger) available(shell func(member int, script string) (string, error)) map[string]writes {
	// Most of a WAL file is preallocated space. A site with larger files sets SEARCH_BYTES.
	// SEARCH_ALSO has the patterns of further places.
	// A db and a WAL that were mixed count separately, the WAL only if it has the first write.
	const search = `keys() { echo "$1" $(find "$1" -type f -exec head -c "${SEARCH_BYTES:-1M}" {} + | LC_ALL=C grep -aoE '` + keyPrefix + `[0-9]{4}' | sort -u); }
	for p in "$DATA" "$DATA".bak* "$DATA"-old-* "$DATA"-backup-* "$BACKUP"/*.db $SEARCH_ALSO; do
		[ -e "$p" ] || continue
		if [ -e "$p/member/mixed" ]; then keys "$p/member/snap"; keys "$p/member/wal" | grep -F ` + keyPrefix + `0001; else keys "$p"; fi
	done`
	places := map[string]writes{}
	for m := range Members {
		out, _ := shell(m, search)
		for line := range strings.Lines(out) {
			place, keys, _ := strings.Cut(line, " ")
			if found := l.bestIn(l.in(keys)); len(found) > 0 {
				places[fmt.Sprintf("%s of member %d", place, m)] = found
			}
		}
	}
	return places
}
