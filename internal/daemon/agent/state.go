package agent

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/workflow/backups"
)

// SavedState is the part of an agent's state that survives a restart.
type SavedState struct {
	LastTry     time.Time `json:"lastTry,omitzero"`
	LastSuccess time.Time `json:"lastSuccess,omitzero"`
	LastBackup  string    `json:"lastBackup,omitempty"`
	LastFailure time.Time `json:"lastFailure,omitzero"`
	LastError   string    `json:"lastError,omitempty"`
	Failures    int       `json:"failures"`        // consecutive
	Notified    bool      `json:"notified"`        // an alert about the failures was sent
	Unshared    bool      `json:"alone,omitempty"` // that alert could not be recorded in the shared state
	// Diverged is like AlertState.Diverged, for an alert that could not be recorded there.
	Diverged bool `json:"diverged,omitempty"`
	// LeftBehind is like AlertState.LeftBehind.
	LeftBehind bool `json:"leftBehind,omitempty"`
	// Targets holds the targets that lack the newest backup, by name. The map is replaced, never
	// modified.
	Targets map[string]TargetAlert `json:"targets,omitempty"`
	Space   map[string]TargetAlert `json:"space,omitempty"` // like Targets, for those that are short of space
	Took    time.Duration          `json:"took_ns,omitempty"`
	Retry   time.Time              `json:"-"` // when to try again while another agent holds the lease
}

// Store persists an agent's state.
type Store interface {
	Load() (SavedState, error)
	Save(SavedState) error
}

// Dir is a Store in a directory. It holds a lock that keeps other agents on this host out.
type Dir struct {
	path string
	lock *os.File
}

// OpenDir creates the directory if needed and locks it. The caller must close it.
func OpenDir(path string) (*Dir, error) {
	if err := durable.MakeDir(path); err != nil {
		return nil, i18n.Errorf("open agent state directory: %w", err)
	}
	lock, err := os.OpenFile(filepath.Join(path, "lock"), os.O_RDWR|os.O_CREATE, 0o600)
	if err != nil {
		return nil, i18n.Errorf("open agent state directory: %w", err)
	}
	if err := syscall.Flock(int(lock.Fd()), syscall.LOCK_EX|syscall.LOCK_NB); err != nil {
		return nil, errors.Join(i18n.Errorf("another agent on this host is using %s", path), lock.Close())
	}
	return &Dir{path: path, lock: lock}, nil
}

// Close releases the lock.
func (f *Dir) Close() error { return f.lock.Close() }

func (f *Dir) file() string { return filepath.Join(f.path, backups.AgentStateFile) }

// Load reads the saved state. A missing or corrupt file yields the zero state, since the vault shows
// which backups were taken.
func (f *Dir) Load() (SavedState, error) {
	var r SavedState
	b, err := os.ReadFile(f.file())
	if errors.Is(err, fs.ErrNotExist) {
		return r, nil
	}
	if err != nil {
		return r, i18n.Errorf("read agent state: %w", err)
	}
	if json.Unmarshal(b, &r) != nil {
		return SavedState{}, nil
	}
	return r, nil
}

// Save writes the state atomically.
func (f *Dir) Save(r SavedState) error {
	b, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return i18n.Errorf("write agent state: %w", err)
	}
	return durable.WriteFile(f.file(), append(b, '\n'), 0o600)
}
