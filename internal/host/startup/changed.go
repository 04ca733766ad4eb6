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
	// A write to the db is no change: etcd can still commit between logging a fatal error and exiting.
	if id, err := durable.Identify(m.DB()); err == nil && id.Changed != id.Modified {
		paths = append(paths, m.DB())
	}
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
	for _, path := range paths {
		if id, err := durable.Identify(path); err == nil && time.Unix(0, id.Changed).After(last) {
			last = time.Unix(0, id.Changed).UTC()
		}
	}
	return last
}
