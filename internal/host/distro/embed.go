package distro

import (
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/kube/edit"
)

// Embedder is a Distribution whose servers have etcd built in; see cluster.Member.Embedded.
type Embedder interface {
	// ReadServer reads the settings of a member's server. With an error, the Server uses the defaults for
	// those that are unreadable.
	ReadServer(root string, m cluster.Member) (Server, error)
	// APIAddressesKey returns the etcd key in which the servers list their API servers. They write it
	// again if it is missing.
	APIAddressesKey() string
	// ForgetNodePassword returns the edit that lets a reinstalled host register under its old node name.
	ForgetNodePassword(node string) edit.Edit
	// CancelMemberRemoval returns the edit that withdraws a request to remove a node's member.
	CancelMemberRemoval(node string) edit.Edit
}

// EmbedderOf returns the distribution of the first of the members that is embedded.
func EmbedderOf(members ...cluster.Member) (Embedder, bool) {
	for _, m := range members {
		if e, ok := OfMember(m).(Embedder); ok {
			return e, true
		}
	}
	return nil, false
}

// Server is the server on this host that contains an embedded member. It holds secrets, so never print it.
type Server interface {
	// Tokens returns the server tokens on the host, and TokenFile the file in which the server saves its own.
	Tokens() []string
	TokenFile() string
	// Prepare returns the changes that the stopped server needs to reach a goal. They must be made in
	// order: after an interruption, Prepare then returns the remaining ones.
	Prepare(goal ServerGoal) ([]FileChange, error)
	// FirstStartFile returns the file with the settings for the first start of a rebuilt member, or "" if
	// there is none. It must be removed after that start.
	FirstStartFile() string
	// SnapshotDir returns where the server writes its own snapshots.
	SnapshotDir() string
	// Bucket returns where it uploads them, which is zero if it does not. If the settings are in a
	// Secret, it calls readSecret with the Secret's etcd key.
	Bucket(readSecret func(key string) (map[string]string, error)) (Bucket, error)
}

// ServerOf returns the server of a member, if it is embedded. It uses the defaults for unreadable
// settings, which the member's facts report.
func ServerOf(root string, m cluster.Member) (Server, bool) {
	e, ok := EmbedderOf(m)
	if !ok {
		return nil, false
	}
	s, _ := e.ReadServer(root, m)
	return s, true
}

// FirstStartFile is Server.FirstStartFile for any member.
func FirstStartFile(m cluster.Member) string {
	if s, ok := ServerOf("", m); ok {
		return s.FirstStartFile()
	}
	return ""
}

// ServerGoal is what a server is to start with.
type ServerGoal struct {
	Token string
	// Bootstrap is the bootstrap data in the member's data dir. It is empty if that is unknown.
	Bootstrap bootstrap.Data
	// Rebuilt is true if the data dir is new, and Joins if there is none.
	Rebuilt, Joins bool
	// JoinURL, if set, replaces the server that the settings name.
	JoinURL string
}

// FileChange is the new content of a file. If Content is nil, the file is set aside.
type FileChange struct {
	Path    string
	Content []byte
	// Modified, if not zero, is the modification time that the file must have.
	Modified time.Time
	// Public is true if all users may read a new file. k3s's kubectl warns of settings that it cannot read.
	Public bool
}

// Bucket is the S3 location of a server's snapshots, with its credentials.
type Bucket struct {
	Endpoint, Region, Name, Folder     string
	AccessKey, SecretKey, SessionToken string
	// CA holds the endpoint's CA certificates, in PEM.
	CA                   string
	Plain, SkipVerify    bool
	PathStyle, HostStyle bool
}
