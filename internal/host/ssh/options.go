package ssh

import (
	"cmp"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
)

// Options configures the connection to one host.
type Options struct {
	// ForcedCommand indicates that the key has a forced command, so the host runs its own salvor binary
	// whatever is requested. See ServeLauncher.
	ForcedCommand bool
	// Name is the host's name in messages and suggested commands. It defaults to the address.
	Name string
	// AcceptArgs replaces Name in a suggested "salvor setup known-hosts accept", for a host that salvor.yaml
	// does not list.
	AcceptArgs string
	sshconfig.Route
	// Identities are private key files. If any are given, they are the only keys that are offered to
	// the host and its jump hosts.
	Identities []string
	// KnownHosts, if not empty, replaces the known_hosts files of the host and its jump hosts, and
	// turns HostKeyAlias off. A missing file counts as empty. Accept writes to the first one.
	KnownHosts []string
	// Keys holds the agent and the keys that this process has loaded. Hosts share it, so that each
	// passphrase is requested only once.
	Keys *Keys
	// Worker keeps the passwords of the control plane from being offered to this host.
	Worker bool
	// Sudo runs every remote command through sudo.
	Sudo bool
	// StateDir is Salvor's directory on the host. The binary is stored in its bin subdirectory.
	StateDir string
	// SpareDirs hold root's binary if the state directory cannot. Their paths contain no spaces.
	SpareDirs []string
	// Binary is the binary to run on the host. A host of another platform gets the node binary beside it.
	Binary *Binary
	// Uploaded, if not nil, is called after the binary has been uploaded or replaced. It may be called
	// concurrently for different hosts.
	Uploaded func(host string, p Upload)
	// Uploading, if not nil, is called whenever a part of the binary has been sent. In the last call for an
	// upload, done equals size, even if the upload has failed.
	Uploading func(done, size int64)
	Limits    Limits

	keysOnly bool // no password is tried
}

// OptionsFor returns the options for a host in salvor.yaml. The SSH configuration supplies what the
// host does not set. defaultUser is as in sshconfig.Config.Resolve.
func OptionsFor(h cluster.Host, config sshconfig.Config, defaultUser string) (Options, error) {
	route, err := config.Resolve(h.Address, h.Jump, defaultUser)
	o := Options{Name: h.Name, Route: route, Sudo: h.Sudo, StateDir: h.StatePath(), SpareDirs: defaultSpareDirs()}
	for _, f := range h.Identities {
		o.Identities = append(o.Identities, config.ExpandHome(f))
	}
	if h.KnownHosts != "" {
		o.KnownHosts = []string{config.ExpandHome(h.KnownHosts)}
	}
	return o, err
}

// forHop returns e with the key files and the known_hosts files that the options override. Like the
// options of ssh, they do not apply to a jump host from ProxyJump, which has its own settings.
func (o Options) forHop(e sshconfig.Endpoint) sshconfig.Endpoint {
	if e.FromProxyJump {
		return e
	}
	if len(o.Identities) > 0 {
		e.Identities, e.IdentitiesOnly = o.Identities, true
	}
	if len(o.KnownHosts) > 0 {
		// Under an alias, a key that conflicts with these files would count as merely unknown.
		e.KnownHosts, e.HostKeyAlias = o.KnownHosts, ""
	}
	return e
}

// Limits holds the timeouts. A zero field selects its default.
type Limits struct {
	// Connect is how long the host and each jump host may take to accept a connection. The default
	// is 10s.
	Connect time.Duration
	// Handshake is how long each may then take to complete the handshake. The default is Connect.
	Handshake time.Duration
	// Alive is how long a host may send nothing, despite keepalive requests, before it is considered
	// dead. The default is 15s.
	Alive time.Duration
	// Step is how long the upload of the binary may make no progress. The default is 60s.
	Step time.Duration
	// Linger is how long a connection without sessions stays open. The default is 5s.
	Linger time.Duration
	// Grace is how long a closed session may take to stop. The default is transport.DefaultGrace.
	Grace time.Duration
}

func (l Limits) connectTimeout() time.Duration { return cmp.Or(l.Connect, 10*time.Second) }

// DefaultIdentities returns the key files that ssh looks for in a user's home directory.
func DefaultIdentities(home string) []string {
	var all []string
	for _, n := range []string{"id_ed25519", "id_ecdsa", "id_rsa"} {
		all = append(all, filepath.Join(home, ".ssh", n))
	}
	return all
}

// Stats holds the connection statistics of one host.
type Stats struct {
	// Connections counts the connections made. Connect is how long the last one took, from the first
	// packet to successful authentication.
	Connections int
	Connect     time.Duration
	// Sent and Received count bytes, including SSH's overhead.
	Sent, Received int64
	// Upload describes the most recent check or upload of the binary.
	Upload Upload
}

// Upload describes how the binary was installed on a host.
type Upload struct {
	Path   string
	SHA256 string
	// Size is the binary's size in bytes. Sent is how many bytes were transferred, after compression
	// with Codec. Resumed is how many bytes of Size the host already had.
	Size, Sent, Resumed int64
	Codec               string
	// Replaced indicates that a different file had the binary's name. That file was moved aside.
	Replaced bool
	// Displaced says why Path is not in the state directory, or is nil.
	Displaced error
	// Took is the total time, including the checks before and after the upload.
	Took time.Duration
}
