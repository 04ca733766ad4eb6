// Package sftp implements a vault target on an SFTP server, such as OpenSSH. The host key is always
// verified. Package filetree defines the layout of the files.
package sftp

import (
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"sync"
	"time"

	"github.com/pkg/sftp"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/vault/filetree"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Target stores backups in a directory on another host.
type Target struct {
	*filetree.Target
	// Closer closes the connection, if there is one.
	io.Closer
}

// New returns a target in an existing directory on a server. It connects with Options on first use,
// and reconnects if the connection breaks.
func New(name string, c cluster.VaultSFTP, config sshconfig.Config, props target.Properties) (*Target, error) {
	s := &server{settings: c, config: config}
	files, err := filetree.New(name, c.Path, props, s)
	if err != nil {
		return nil, err
	}
	return &Target{files, s}, nil
}

// Options returns the options for connecting to a server. Backups run unattended, so only a key
// file that was chosen for this server is used, and never the SSH agent or a default key.
func Options(c cluster.VaultSFTP, config sshconfig.Config) (ssh.Options, error) {
	if c.Identity != "" && c.KnownHosts != "" {
		// The target needs nothing else, so a "Host *" block must not redirect its backups.
		config = sshconfig.Config{Home: config.Home}
	}
	h := cluster.Host{Name: c.Address, Address: c.Address, KnownHosts: c.KnownHosts}
	if c.KnownHosts != "" { // Name is the argument in a suggested `salvor setup known-hosts accept`
		h.Name += " --known-hosts " + c.KnownHosts
	}
	if c.Identity != "" {
		h.Identities = []string{c.Identity}
	}
	o, err := ssh.OptionsFor(h, config, "root")
	if err == nil && len(o.Identities)+len(o.Address.Identities) == 0 {
		err = o.WithIgnored(i18n.Errorf("no SSH key for %s: set identity, or IdentityFile in the SSH configuration", c.Address))
	}
	// A storage server may have to spin up its disks before it answers.
	o.Keys, o.Limits = &ssh.Keys{Unattended: true}, ssh.Limits{Handshake: time.Minute, Alive: 45 * time.Second}
	return o, err
}

// server is the filetree.Backend of an SFTP server.
type server struct {
	settings cluster.VaultSFTP
	config   sshconfig.Config

	mu     sync.Mutex
	ssh    io.Closer
	client *sftp.Client
}

func (s *server) Close() error {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.disconnect()
}

// disconnect closes the connection, if there is one. s.mu must be held.
func (s *server) disconnect() error {
	if s.client == nil {
		return nil
	}
	err := errors.Join(s.client.Close(), s.ssh.Close())
	s.client, s.ssh = nil, nil
	return err
}

func (s *server) Connect(ctx context.Context, root string) (filetree.FS, error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client != nil {
		if _, err := s.client.Stat(root); err == nil {
			return remote{s.client}, nil
		}
		_ = s.disconnect() // the connection is being replaced
	}
	o, err := Options(s.settings, s.config)
	if err != nil {
		return nil, err
	}
	conn, err := o.Dial(ctx)
	if err != nil {
		return nil, err
	}
	c, err := sftp.NewClient(conn, sftp.MaxConcurrentRequestsPerFile(inFlight))
	if err != nil {
		_ = conn.Close() // the first error is the one to report
		return nil, i18n.Errorf("start SFTP: %w", err)
	}
	s.client, s.ssh = c, conn
	if _, err := c.Stat(root); err != nil {
		_ = s.disconnect() // the error from Stat is the one to report
		if errors.Is(err, fs.ErrNotExist) {
			err = i18n.Errorf("%w: directory %s does not exist", target.ErrAbsent, root)
		}
		return nil, err
	}
	return remote{c}, nil
}

// inFlight is the number of concurrent 32 KiB requests per file.
const inFlight = 32

func (s *server) Explain(root, op string, err error) (hint i18n.Text, kind error) {
	switch {
	case errors.Is(err, ssh.ErrHostKey):
		return i18n.Textf("the host key does not match known_hosts: find out why before you change that file"), target.ErrDenied
	case errors.Is(err, ssh.ErrAuth):
		return i18n.Textf("the server rejected this user or key"), target.ErrDenied
	case errors.Is(err, fs.ErrPermission):
		return i18n.Textf("give the SFTP user access to the directory %s", root), target.ErrDenied
	case op == "put" && s.isFull(root):
		return i18n.Textf("free up space in %s or prune the vault", root), target.ErrFull
	}
	return i18n.Text{}, nil
}

// isFull reports whether less than 1 MiB is free, which needs OpenSSH's statvfs extension. SFTP
// version 3 has no error code for a full disk; OpenSSH only reports "Failure".
func (s *server) isFull(root string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.client == nil {
		return false
	}
	st, err := s.client.StatVFS(root)
	return err == nil && st.Frsize*st.Bavail < 1<<20
}

// remote is the filetree.FS of a connection.
type remote struct{ *sftp.Client }

func (c remote) OpenRange(name string, _, _ int64) (filetree.File, error) { return c.Open(name) }

// SyncDirectory does nothing, because SFTP can only sync files.
func (remote) SyncDirectory(string) error { return nil }

func (c remote) Walk(start string, visit filepath.WalkFunc) error {
	for w := c.Client.Walk(start); w.Step(); {
		if err := visit(w.Path(), w.Stat(), w.Err()); err != nil {
			return err
		}
	}
	return nil
}

// Commit relies on an SFTP rename, which never replaces a file.
func (c remote) Commit(partial, name string) error {
	err := c.Rename(partial, name)
	if err != nil {
		if _, statErr := c.Lstat(name); statErr == nil {
			return target.ErrExists
		}
	}
	return err
}

// OpenPartial opens or creates the file of an unfinished upload, without truncating it.
func (c remote) OpenPartial(name string) (filetree.Partial, error) {
	if err := c.MkdirAll(path.Dir(name)); err != nil {
		return nil, err
	}
	f, err := c.OpenFile(name, os.O_RDWR|os.O_CREATE)
	return partialFile{f}, err
}

type partialFile struct{ *sftp.File }

func (f partialFile) Append(ctx context.Context, r io.Reader, offset int64) error {
	if _, err := f.ReadFromWithConcurrency(target.WithContext(ctx, r), inFlight); err != nil {
		// Writes are concurrent, so a failed one can leave a hole with valid data after it. Truncate
		// the file at the first failure. That is the file's current offset, not the returned count,
		// which is the number of bytes read.
		written, seekErr := f.Seek(0, io.SeekCurrent)
		if seekErr == nil {
			seekErr = f.Truncate(max(written, offset))
		}
		return errors.Join(err, seekErr)
	}
	err := f.Sync()
	var status *sftp.StatusError
	if errors.As(err, &status) && status.FxCode() == sftp.ErrSSHFxOpUnsupported {
		return nil // the server has no fsync extension; reading the data back has to suffice
	}
	return err
}
