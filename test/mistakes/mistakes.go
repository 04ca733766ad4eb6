// Package mistakes applies random operator mistakes to a supervised etcd cluster, and then
// recovers it with only the commands that Salvor prints. The tests beside it use members
// under systemd; the lab uses it with kubeadm and k3s.
//
// It also generates lives of a cluster: several outages in a row, in which Salvor is killed and the
// operator tries something else. The package imports none of Salvor's code.
package mistakes

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
)

// Members is the size of the cluster.
const Members = 3

// Site is a cluster whose supervisor restarts every member that exits. Members are
// numbered from 0.
type Site interface {
	// Shell runs a script on a member's host. The script can call etcdctl for that member,
	// and etcdutl. It has these variables: DATA (the data dir), NAME, PEER_URL, CLUSTER
	// (the value of --initial-cluster), BACKUP (the snapshot directory in salvor.yaml), and
	// HIDDEN (a directory that Salvor does not know).
	Shell(member int, script string) (string, error)
	// Stop and Start tell the supervisor. Kill does not, and Signal sends STOP or CONT.
	Stop(member int)
	Start(member int)
	Kill(member int)
	Signal(member int, signal string)
	// Salvor runs Salvor with the site's configuration.
	Salvor(args ...string) (stdout, stderr string, code int)
}

// Movable is a site whose members can get another address or name. Both also update salvor.yaml.
type Movable interface {
	Readdress(members []int)
	Rename(members []int)
}

// Extended is a site with mistakes of its own.
type Extended interface {
	// Mistakes returns their names, always in the same order.
	Mistakes() []string
	// Make makes one of them.
	Make(mistake string, members []int)
}

// mistake is something that an operator does to some members.
type mistake struct {
	name string
	do   func(t *trial, members []int)
}

// restore is the command of etcd's documentation, without its snapshot.
const restore = `etcdutl snapshot restore --name "$NAME" --data-dir "$DATA" --initial-cluster "$CLUSTER" --initial-advertise-peer-urls "$PEER_URL" `

// aside renames the data dir.
const aside = `mv "$DATA" "$DATA.bak$(date +%N)"; `

// mixed marks a data dir whose db and WAL may belong to different histories.
const mixed = `touch "$DATA/member/mixed"`

func mistakesOn(site Site) []mistake {
	all := []mistake{
		{"delete the data", running(`rm -rf "$DATA"/*`)},
		{"move the data dir aside", running(aside + `mkdir -m 700 "$DATA"`)},
		{"delete the WAL", running(`rm -f "$DATA"/member/wal/* "$DATA"/member/snap/*.snap; ` + mixed)},
		{"restore by hand", stopped(`rm -rf "$DATA"; ` + restore + `"$BACKUP/nightly.db"`)},
		{"restore by hand and keep the old data", stopped(aside + restore + `"$BACKUP/nightly.db"`)},
		{"restore each from its own snapshot", stopped(`rm -rf "$DATA"; ` + restore + `"$HIDDEN/own.db"`)},
		{"restore with only --data-dir", stopped(aside + `etcdutl snapshot restore --data-dir "$DATA" "$BACKUP/nightly.db"`)},
		{"copy a snapshot over the db", stopped(`mkdir -p "$DATA/member/snap"; cp "$BACKUP/nightly.db" "$DATA/member/snap/db"; ` + mixed)},
		{"go back to an old disk", stopped(`rm -rf "$DATA"; cp -a --sparse=always "$HIDDEN/disk" "$DATA"`)},
		{"remove from the cluster", removeMember},
	}
	if m, ok := site.(Movable); ok {
		all = append(all,
			mistake{"readdress", func(_ *trial, members []int) { m.Readdress(members) }},
			mistake{"rename", func(_ *trial, members []int) { m.Rename(members) }})
	}
	if e, ok := site.(Extended); ok {
		for _, name := range e.Mistakes() {
			all = append(all, mistake{name, func(_ *trial, members []int) { e.Make(name, members) }})
		}
	}
	return all
}

// running changes files under a running member and kills it. Its supervisor starts it again.
func running(script string) func(*trial, []int) {
	return func(t *trial, members []int) {
		for _, m := range members {
			t.try(m, script)
		}
		each(members, t.site.Kill)
	}
}

// stopped changes files while the members are stopped.
func stopped(script string) func(*trial, []int) {
	return func(t *trial, members []int) {
		each(members, t.site.Stop)
		for _, m := range members {
			t.try(m, script)
		}
		each(members, t.site.Start)
	}
}

// removeMember removes the first of the members, through the next member of the cluster.
func removeMember(t *trial, members []int) {
	url, _ := t.site.Shell(members[0], `echo "$PEER_URL"`)
	t.try((members[0]+1)%Members, fmt.Sprintf(`etcdctl member remove "$(etcdctl member list | grep -F %q | cut -d, -f1)"`, strings.TrimSpace(url)))
}

// someMembers picks one, two or all members.
func someMembers(r *rand.Rand) []int {
	members := r.Perm(Members)[:1+r.IntN(Members)]
	slices.Sort(members)
	return members
}
