package ssh

import (
	"cmp"
	"net"
	"os"
	"os/user"
	"path/filepath"
	"strconv"
	"time"
)

// Address is the address of an SSH server, and the user to log in as.
type Address struct {
	// User is the remote user. It defaults to the user who runs this process.
	User string
	Host string
	// Port defaults to 22.
	Port int
}

// String returns user@host:port.
func (a Address) String() string {
	if a.User == "" {
		return a.hostPort()
	}
	return a.User + "@" + a.hostPort()
}

// hostPort returns host:port.
func (a Address) hostPort() string {
	port := a.Port
	if port == 0 {
		port = 22
	}
	return net.JoinHostPort(a.Host, strconv.Itoa(port))
}

// login returns the user to log in as.
func (a Address) login() string {
	if a.User != "" {
		return a.User
	}
	if u, err := user.Current(); err == nil {
		return u.Username
	}
	return os.Getenv("USER")
}

// Options configures the connection to one host.
type Options struct {
	// Forced indicates that the key has a forced command, so the host runs its own salvor binary
	// whatever is requested. See ServeLauncher.
	Forced bool
	// Name is the host's name in messages and suggested commands. It defaults to the address.
	Name    string
	Address Address
	// Jump lists the jump hosts, in order.
	Jump []Address
	// Identities are private key files. If any are given, only they are offered. Otherwise the agent's
	// keys are offered, followed by DefaultIdentities.
	Identities []string
	// KnownHosts are the known_hosts files. A missing file counts as empty. Accept writes to the
	// first one.
	KnownHosts []string
	// Keys holds the agent and the keys that this process has loaded. Hosts share it, so that each
	// passphrase is requested only once.
	Keys *Keys
	// Sudo runs every remote command through "sudo -n --".
	Sudo bool
	// StateDir is Salvor's directory on the host. The binary is stored in its bin subdirectory.
	StateDir string
	// Binary is the binary to run on the host.
	Binary *Binary
	// Uploaded, if not nil, is called after the binary has been uploaded. It may be called
	// concurrently for different hosts.
	Uploaded func(host string, p Upload)
	Limits   Limits
}

// Limits holds the timeouts. A zero field selects its default.
type Limits struct {
	// Connect is how long the host and each jump host may take to accept a connection, and as long
	// again to complete the handshake. The default is 10s.
	Connect time.Duration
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

// connect returns Connect or its default.
func (l Limits) connect() time.Duration { return cmp.Or(l.Connect, 10*time.Second) }

// DefaultIdentities returns the key files that ssh looks for in a user's home directory.
func DefaultIdentities(home string) []string {
	var all []string
	for _, n := range []string{"id_ed25519", "id_ecdsa", "id_rsa"} {
		all = append(all, filepath.Join(home, ".ssh", n))
	}
	return all
}

// DefaultKnownHosts returns the known_hosts files that ssh reads.
func DefaultKnownHosts(home string) []string {
	return []string{filepath.Join(home, ".ssh", "known_hosts"), "/etc/ssh/ssh_known_hosts"}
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
	// with Codec. Resumed is how many bytes of Size an earlier attempt had already uploaded.
	Size, Sent, Resumed int64
	Codec               string
	// Replaced indicates that a different file had the binary's name. That file was moved aside.
	Replaced bool
	// Took is the total time, including the checks before and after the upload.
	Took time.Duration
}
