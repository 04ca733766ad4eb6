// Package media implements a vault target on removable media, such as LTFS tapes and USB disks.
// Usually nothing is mounted. A medium is recognized by the marker file that Label writes, so that
// an empty mount point on the host's own disk is never mistaken for one. There is no queue of
// pending copies: whatever the other targets have and the mounted medium lacks gets copied.
package media

import (
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/filetree"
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

// Target stores backups on whichever medium is mounted at its mount point. If there is none, every
// operation returns ErrAbsent.
type Target struct {
	*filetree.Target
	mount string
}

// New returns the target at a mount point, which must be an absolute path. The properties Absent
// and Offline are always set.
func New(name, mount string, props target.Properties) (t *Target, err error) {
	props.Absent, props.Offline = true, true
	t = &Target{mount: mount}
	if t.Target, err = filetree.New(name, mount, props, backend{dir.NewBackend(), t}); err != nil {
		return nil, err
	}
	return t, nil
}

// backend is the local file system, for as long as a medium of its owner is mounted.
type backend struct {
	dir.Backend
	owner *Target
}

func (b backend) Connect(ctx context.Context, root string) (filetree.FS, error) {
	if _, err := b.owner.Medium(); err != nil {
		return nil, err
	}
	return b.Backend.Connect(ctx, root)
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

// List returns the objects, which do not include the marker file; see target.Target.
func (t *Target) List(ctx context.Context, prefix string) ([]target.Object, error) {
	found, err := t.Target.List(ctx, prefix)
	return slices.DeleteFunc(found, func(o target.Object) bool { return o.Key == MarkerFile }), err
}

// MediumLabel returns the label of the mounted medium, or "" if there is none.
func (t *Target) MediumLabel() string {
	m, err := t.Medium()
	if err != nil {
		return ""
	}
	return m.Label
}
