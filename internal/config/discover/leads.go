package discover

import (
	"context"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/etcd/datadir"
	"github.com/salvor-project/salvor/internal/etcd/opener"
)

const (
	// maxLogBytes is how much of a log is searched. The kubelet rotates logs at 10 MiB by default.
	maxLogBytes = 16 << 20
	// maxOldDBs is how many snapshots or old dbs in one location are opened.
	maxOldDBs = 10
	// journalTimeout limits the search of a journal, which can be gigabytes long.
	journalTimeout = 5 * time.Second
)

// leads returns the other hosts that the host's settings, etcd's logs and old copies of its db mention.
func (d *discovery) leads(ctx context.Context) (out []RemoteMember) {
	urls := slices.Concat(d.kube.Peers.EtcdServers, d.kube.Peers.URLs, d.loggedPeerURLs(ctx), d.formerPeerURLs(ctx))
	for _, m := range d.members {
		for _, e := range m.settings.InitialCluster() {
			urls = append(urls, e.PeerURLs...)
		}
	}
	slices.Sort(urls)
	for _, u := range slices.DeleteFunc(slices.Compact(urls), isLocalURL) {
		out = append(out, RemoteMember{PeerURLs: []string{u}, Host: d.nameInHostsFile(peerHost([]string{u}))})
	}
	return out
}

// formerPeerURLs returns the members in snapshots and in dbs that were moved aside.
func (d *discovery) formerPeerURLs(ctx context.Context) (urls []string) {
	for _, pattern := range d.kube.Peers.DBs {
		files, _ := filepath.Glob(filepath.Join(d.options.Root, pattern))
		files = slices.DeleteFunc(files, func(path string) bool { return !isFile(path) })
		for _, path := range files[max(0, len(files)-maxOldDBs):] { // their names end in the time
			in, err := opener.Open(ctx, path, opener.Options{ForRecovery: true})
			if err != nil {
				continue
			}
			snapshot, _ := datadir.PeekSnapshot(ctx, in.DB) // an unreadable file lists no members
			in.Close()
			for _, e := range snapshot.DB.Value.Members {
				urls = append(urls, e.PeerURLs...)
			}
		}
	}
	return urls
}

// loggedPeerURLs returns the peers in etcd's logs. Part of a log is useful too, so errors are ignored.
func (d *discovery) loggedPeerURLs(ctx context.Context) (urls []string) {
	for _, pattern := range d.kube.Peers.Logs {
		files, _ := filepath.Glob(filepath.Join(d.options.Root, pattern))
		for _, path := range slices.DeleteFunc(files, func(path string) bool { return !isFile(path) }) {
			if f, err := os.Open(path); err == nil {
				text, _ := io.ReadAll(io.LimitReader(f, maxLogBytes))
				_ = f.Close()
				urls = append(urls, peerURLsIn(text)...)
			}
		}
	}
	if unit := d.kube.Peers.Journal; unit != "" && d.options.Root == "" {
		ctx, cancel := context.WithTimeout(ctx, journalTimeout)
		defer cancel()
		text, _ := exec.CommandContext(ctx, "journalctl", "--no-pager", "--output=cat", "--reverse", "--lines=200", "--grep=remote-peer-urls", "--unit="+unit).Output()
		urls = append(urls, peerURLsIn(text)...)
	}
	return urls
}

// peerURLsIn returns the URLs in fields such as "remote-peer-urls" (server/etcdserver/api/rafthttp/transport.go).
func peerURLsIn(log []byte) (urls []string) {
	for _, m := range regexp.MustCompile(`-peer-urls":\["(https?://[^"]+)"`).FindAllSubmatch(log, -1) {
		if u := string(m[1]); !net.ParseIP(peerHost([]string{u})).IsUnspecified() { // as in --listen-peer-urls
			urls = append(urls, u)
		}
	}
	return urls
}
