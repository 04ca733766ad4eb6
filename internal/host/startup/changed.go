package startup

import (
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
)

// lastChange returns when anything that a start depends on was last changed. It uses inode
// change times, so that chown and chmod count.
func (s Start) lastChange(m cluster.Member) (last time.Time) {
	paths := append(s.Files(), m.DataDir, filepath.Dir(m.DB()), m.WAL())
	if len(s.etcdArgv) > 0 && m.Run.StaticPod == "" {
		paths = append(paths, s.etcdArgv[0])
	}
	for _, cert := range []string{m.Certificates.Server, m.Certificates.Peer, m.Certificates.CA, m.Certificates.PeerCA} {
		if cert == "" {
			continue
		}
		paths = append(paths, cert)
		entries, _ := os.ReadDir(filepath.Dir(cert)) // the keys are usually in the same directory
		for _, e := range entries {
			if slices.Contains([]string{".key", ".crt", ".pem"}, filepath.Ext(e.Name())) {
				paths = append(paths, filepath.Join(filepath.Dir(cert), e.Name()))
			}
		}
	}
	last = dbChanged(m)
	for _, path := range paths {
		if id, err := durable.Identify(path); err == nil && time.Unix(0, id.Changed).After(last) {
			last = time.Unix(0, id.Changed).UTC()
		}
	}
	return last
}

// exitTime is how long etcd may go on writing to its db after it has logged a fatal error.
const exitTime = 10 * time.Second

// dbChanged returns when the db was last changed. It backdates a write by exitTime, so that
// etcd's last commit is not taken for a repair of the error that it has just logged.
func dbChanged(m cluster.Member) time.Time {
	id, err := durable.Identify(m.DB())
	if err != nil {
		return time.Time{}
	}
	changed := time.Unix(0, id.Changed).UTC()
	if id.Changed == id.Modified { // chown and chmod leave the modification time as it is
		return changed.Add(-exitTime)
	}
	return changed
}
