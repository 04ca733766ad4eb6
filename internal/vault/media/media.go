// Package media implements a vault target on removable media, such as LTFS tapes and USB disks.
// Usually nothing is mounted. A medium is recognized by the marker file that Label writes, so that
// an empty mount point on the host's own disk is never mistaken for one. There is no queue of
// pending copies: whatever the other targets have and the mounted medium lacks gets copied.
package media

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// MarkerFile is the name of the file at the root of every medium.
const MarkerFile = "salvor-medium.json"

// Medium is the content of the marker file.
type Medium struct {
	Label  string    `json:"label"` // the name written on the tape or disk
	Target string    `json:"target"`
	Made   time.Time `json:"made"`
}

// Target stores backups on whichever medium is mounted at its mount point.
type Target struct {
	files target.Target
	mount string
}

var _ target.Target = (*Target)(nil)

// New returns the target at a mount point, which must be an absolute path.
func New(name, mount string, props target.Properties) (*Target, error) {
	props.Absent, props.Offline = true, true
	files, err := dir.New(name, mount, props)
	if err != nil {
		return nil, err
	}
	return &Target{files: files, mount: mount}, nil
}

// Label assigns the mounted medium to this target by writing its marker file. It fails if the
// medium already has a marker file, even one that is unreadable or belongs to another target.
func (t *Target) Label(label string, now time.Time) error {
	if _, err := os.Lstat(filepath.Join(t.mount, MarkerFile)); !errors.Is(err, fs.ErrNotExist) {
		_, err = t.Medium()
		return errors.Join(i18n.Errorf("label the medium at %s: it already has a label", t.mount), err)
	}
	b, err := json.Marshal(Medium{Label: label, Target: t.Name(), Made: now.UTC()})
	if err != nil {
		return i18n.Errorf("label medium: %w", err)
	}
	return durable.WriteFile(filepath.Join(t.mount, MarkerFile), append(b, '\n'), 0o644)
}

// Medium returns the mounted medium, or ErrAbsent if there is none.
func (t *Target) Medium() (Medium, error) {
	var m Medium
	b, err := os.ReadFile(filepath.Join(t.mount, MarkerFile))
	if errors.Is(err, fs.ErrNotExist) {
		return m, &target.Error{Target: t.Name(), Op: "read", Key: MarkerFile, Err: target.ErrAbsent,
			Hint: i18n.Textf("mount a medium at %s; a new medium must be labelled first", t.mount)}
	}
	if err == nil {
		err = json.Unmarshal(b, &m)
	}
	if err == nil && m.Target != t.Name() {
		err = i18n.Errorf("%w: medium %q belongs to target %s", target.ErrAbsent, m.Label, m.Target)
	}
	if err != nil {
		return m, i18n.Errorf("read medium at %s: %w", t.mount, err)
	}
	return m, nil
}

// Name returns the target's name.
func (t *Target) Name() string { return t.files.Name() }

// Properties returns the target's properties. Absent and Offline are always set.
func (t *Target) Properties() target.Properties { return t.files.Properties() }

// Put writes an object; see target.Target. It returns ErrAbsent if no medium is mounted.
func (t *Target) Put(ctx context.Context, key string, r io.Reader, o target.PutOptions) error {
	if _, err := t.Medium(); err != nil {
		return err
	}
	return t.files.Put(ctx, key, r, o)
}

// Get reads a range; see target.Target. It returns ErrAbsent if no medium is mounted.
func (t *Target) Get(ctx context.Context, key string, offset, length int64) (io.ReadCloser, error) {
	if _, err := t.Medium(); err != nil {
		return nil, err
	}
	return t.files.Get(ctx, key, offset, length)
}

// Stat describes one object; see target.Target. It returns ErrAbsent if no medium is mounted.
func (t *Target) Stat(ctx context.Context, key string) (target.Object, error) {
	if _, err := t.Medium(); err != nil {
		return target.Object{}, err
	}
	return t.files.Stat(ctx, key)
}

// List returns the objects; see target.Target. It returns ErrAbsent if no medium is mounted.
func (t *Target) List(ctx context.Context, prefix string) ([]target.Object, error) {
	if _, err := t.Medium(); err != nil {
		return nil, err
	}
	found, err := t.files.List(ctx, prefix)
	return slices.DeleteFunc(found, func(o target.Object) bool { return o.Key == MarkerFile }), err
}

// Delete removes an object; see target.Target. It returns ErrAbsent if no medium is mounted.
func (t *Target) Delete(ctx context.Context, key string) error {
	if _, err := t.Medium(); err != nil {
		return err
	}
	return t.files.Delete(ctx, key)
}

// MediumLabel returns the label of the mounted medium, or "" if there is none.
func (t *Target) MediumLabel() string {
	m, err := t.Medium()
	if err != nil {
		return ""
	}
	return m.Label
}
