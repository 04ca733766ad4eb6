package bundle

import (
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// Tokens returns the server tokens of all hosts.
func (b Bundle) Tokens() (all []string) {
	for _, h := range b.Hosts {
		if h.Server != nil {
			all = append(all, h.Server.Tokens...)
		}
	}
	return all
}

// Server returns a host that is a server, preferably one that runs an API server in cfg.
func (b Bundle) Server(cfg cluster.Config) (found Host, ok bool) {
	for _, h := range b.Hosts {
		if n, _ := cfg.Node(h.Name); h.Server != nil && (!ok || n.API != "") {
			found, ok = h, true
		}
	}
	return found, ok
}

// checkToken checks that a token decrypts the bootstrap data. One is enough: after a rotation, the
// other servers keep the old token until they are restarted.
func (b Bundle) checkToken(d Data) []Note {
	if len(d.Bootstrap) == 0 {
		return nil
	}
	if _, ok := b.Server(cluster.Config{}); !ok {
		return nil
	}
	if _, err := d.Bootstrap.Open(b.Tokens()...); err != nil {
		return []Note{note(MissingToken, "id", strings.Join(d.Bootstrap.TokenIDs(), ", "))}
	}
	return nil
}

// InServerDir reports whether a file is in the directory of the host's server.
func (h Host) InServerDir(path string) bool {
	return h.Server != nil && strings.HasPrefix(path, h.Server.Dir+"/")
}

func (h Host) isServerSetting(path string) bool {
	return h.Server != nil && slices.Contains(h.Server.Settings, path)
}
