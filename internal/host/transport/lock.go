package transport

import (
	"encoding/json"
	"errors"
	"io"
	"os"
	"os/user"
	"path/filepath"
	"sync"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/inuse"
)

// Owner identifies the holder of a host's lock: the coordinator process, not the server.
type Owner struct {
	PID      int       `json:"pid"`
	Hostname string    `json:"hostname"`
	User     string    `json:"user"`
	Case     string    `json:"case"`
	Since    time.Time `json:"since"`
}

// NewOwner returns the Owner for this process and the given case.
func NewOwner(caseName string) Owner {
	o := Owner{PID: os.Getpid(), Hostname: "unknown", User: "unknown", Case: caseName, Since: time.Now().UTC()}
	if name, err := os.Hostname(); err == nil {
		o.Hostname = name
	}
	if u, err := user.Current(); err == nil {
		o.User = u.Username
	}
	return o
}

// Text describes the owner.
func (o Owner) Text() i18n.Text {
	if o.PID == 0 {
		return i18n.Textf("owner not recorded yet")
	}
	return i18n.Textf("%s@%s, process %d, case %q, since %s", o.User, o.Hostname, o.PID, o.Case, o.Since.Format(time.RFC3339))
}

// String returns Text in English.
func (o Owner) String() string { return o.Text().String() }

// LockedError reports who holds a host's lock. It matches ErrLocked.
type LockedError struct {
	Host  string
	Owner Owner
}

// Text names the host and the owner.
func (e *LockedError) Text() i18n.Text {
	return i18n.Textf("%s: %v: %s", e.Host, ErrLocked, e.Owner.Text())
}

// Error returns Text in English.
func (e *LockedError) Error() string { return e.Text().String() }

// Unwrap returns ErrLocked.
func (e *LockedError) Unwrap() error { return ErrLocked }

// hostLock is the flock(2) of one connection. The kernel releases it when the process exits, for
// any reason. The lock file is never deleted.
type hostLock struct {
	mu   sync.Mutex
	file *os.File
	// unmark removes the mark by which lockOwner sees the lock.
	unmark func()
}

// acquire locks the state directory, or fails with CodeLocked and the Owner as the detail.
// Acquiring it again on the same connection succeeds.
func (l *hostLock) acquire(stateDir string, owner Owner) error {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file != nil {
		return nil
	}
	if err := durable.MakeDir(stateDir); err != nil {
		return err
	}
	f, err := os.OpenFile(lockPath(stateDir), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return i18n.Errorf("open the host's lock file: %w", err)
	}
	err = syscall.Flock(int(f.Fd()), syscall.LOCK_EX|syscall.LOCK_NB)
	if errors.Is(err, syscall.EWOULDBLOCK) {
		defer f.Close()
		return lockedFailure(f)
	}
	if err == nil {
		err = writeOwner(f, owner)
	}
	if err != nil {
		_ = f.Close()
		return i18n.Errorf("lock %s: %w", f.Name(), err)
	}
	l.file, l.unmark = f, inuse.Mark(f.Name())
	return nil
}

func (l *hostLock) release() {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.file == nil {
		return
	}
	l.unmark()
	_ = l.file.Truncate(0) // best effort: only the flock matters
	_ = l.file.Close()
	l.file = nil
}

func lockPath(stateDir string) string { return filepath.Join(stateDir, "lock") }

// LockedFor returns the name of the case for which this host is locked, or "".
func LockedFor(stateDir string) string { return lockOwner(stateDir).Case }

// lockOwner returns the holder of the host's lock, or the zero Owner. It does not take the lock.
func lockOwner(stateDir string) (owner Owner) {
	if b, err := os.ReadFile(lockPath(stateDir)); err == nil && inuse.Marked(lockPath(stateDir)) {
		_ = json.Unmarshal(b, &owner) // the owner may not be recorded yet
	}
	return owner
}

func writeOwner(f *os.File, owner Owner) error {
	b, err := json.Marshal(owner)
	if err != nil {
		return err
	}
	if err := f.Truncate(0); err != nil {
		return err
	}
	if _, err := f.WriteAt(append(b, '\n'), 0); err != nil {
		return err
	}
	return f.Sync()
}

// lockedFailure returns an error that names the lock's owner. It retries briefly, because the owner
// may not have written its name yet.
func lockedFailure(f *os.File) error {
	var owner Owner
	for range 10 {
		b, err := io.ReadAll(io.NewSectionReader(f, 0, 64<<10))
		if err == nil && json.Unmarshal(b, &owner) == nil {
			break
		}
		time.Sleep(10 * time.Millisecond)
	}
	return &Failure{
		Code:   CodeLocked,
		Hint:   i18n.Textf("wait for that run to finish, or stop it; the lock is released when its process exits"),
		Detail: owner,
		Err:    i18n.Errorf("%w: %s", ErrLocked, owner.Text()),
	}
}
