package setup

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Record is a node's last known good state. It contains private keys.
type Record struct {
	Format  int       `json:"format"`
	Updated time.Time `json:"updated"`
	// Programs has the files and settings with which each program last started and worked.
	Programs map[string][]Item `json:"programs"`
	// Pending has the changed settings, with the time at which each was first seen.
	Pending []Item `json:"pending,omitempty"`
}

const format = 1

// PKI is the name under which a Record has the node's whole PKI, including the keys that no program reads.
const PKI = "pki"

var (
	// ErrNoRecord means that no agent has seen the node work.
	ErrNoRecord = i18n.Errorf("no last known good state is recorded: the agents of `salvor protect` record it")
	errDamaged  = i18n.Errorf("the file is damaged, and the agent replaces it once the node works")
)

func (h Host) recordPath() string {
	host, _ := h.Config.Host(h.Name)
	return h.Path(host.LastGoodPath())
}

// Load reads the host's Record.
func (h Host) Load() (r Record, err error) {
	b, err := os.ReadFile(h.recordPath())
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return r, ErrNoRecord
	case err != nil:
		return r, err
	case json.Unmarshal(b, &r) != nil:
		return Record{}, i18n.Errorf("read %s: %w", h.recordPath(), errDamaged)
	case r.Format != format:
		return Record{}, i18n.Errorf("read %s: format %d needs a newer version of Salvor", h.recordPath(), r.Format)
	}
	return r, nil
}

// Files returns the good version of each recorded file. If programs differ, it is the newest that is not lost.
func (r Record) Files() (files []Item) {
	for _, name := range slices.Sorted(maps.Keys(r.Programs)) {
		for _, item := range r.Programs[name] {
			switch i := slices.IndexFunc(files, func(x Item) bool { return x.Name == item.Name }); {
			case !item.IsFile() || item.Unknown:
			case i < 0:
				files = append(files, item)
			case !item.Lost() && (files[i].Lost() || item.Changed.After(files[i].Changed)):
				files[i] = item
			}
		}
	}
	return files
}

// Versions is a file or setting as it was when it worked, and as it is now.
type Versions struct{ Good, Now Item }

// Differ reports whether both versions are known and not the same.
func (v Versions) Differ() bool {
	return !v.Good.Unknown && !v.Now.Unknown && v.Good.Digest() != v.Now.Digest()
}

// Changed returns a program's files and settings that differ from the record. Its process is listed only if no
// changed file can explain it.
func (h Host) Changed(ctx context.Context, r Record, p cluster.Program) []Versions {
	good, recorded := r.Programs[p.Name]
	if !recorded {
		return nil
	}
	all, _ := h.pair(ctx, good, p)
	all = slices.DeleteFunc(all, func(v Versions) bool { return !v.Differ() })
	hasChangedFile := slices.ContainsFunc(all, func(v Versions) bool { return v.Now.IsFile() && !v.Now.IsPEM() && !IsNetworkConfig(v.Now) })
	return slices.DeleteFunc(all, func(v Versions) bool { return hasChangedFile && v.Now.IsOfProcess() })
}

// pair returns both versions of everything that a program uses or used. The first inUse are still used.
func (h Host) pair(ctx context.Context, good []Item, p cluster.Program) (all []Versions, inUse int) {
	current, definitions := append(h.Files(p), h.settings(ctx, p, good)...), h.definitions(p)
	for _, now := range current {
		old, ok := find(good, now.Name)
		if !ok {
			// A file that is newly referred to may have existed before. The change is in the file that names it.
			isNew := good != nil && slices.Contains(definitions, now.Name)
			old = Item{Name: now.Name, Absent: isNew, Unknown: !isNew}
		}
		all = append(all, Versions{old, now})
	}
	for _, old := range good {
		if _, ok := find(current, old.Name); !ok && old.IsFile() {
			all = append(all, Versions{old, h.File(old.Name)})
		}
	}
	return all, len(current)
}

// Update records the setup of programs that were working at the time now. A file or setting counts
// only if its program has read it, because many edits break only the next start.
func (h Host) Update(ctx context.Context, working []cluster.Program, now time.Time) error {
	return h.edit(now, func(r *Record) {
		var pending []Item
		for _, p := range working {
			if p.Running() {
				all, inUse := h.pair(ctx, r.Programs[p.Name], p)
				pending = append(pending, dateSettings(all, r.Pending, now)...)
				r.Programs[p.Name] = proven(p, all, inUse, now)
			} else if p.Link == cluster.LinkEndpoint && h.isRetired(p, now) {
				delete(r.Programs, p.Name) // the endpoint works without it
			}
		}
		r.Pending = pending
		if items := h.provenPKI(r.Programs[PKI], now); items != nil {
			r.Programs[PKI] = items
		}
	})
}

// isRetired reports whether a program that does not run would not start at the next boot either.
func (h Host) isRetired(p cluster.Program, now time.Time) bool {
	if p.Unit != "" {
		return p.Boot == "disabled" || p.Boot == "masked"
	}
	manifest := h.File(p.Manifest)
	return manifest.Absent && now.Sub(manifest.Changed) >= TrialPeriod
}

// provenPKI returns the good versions of a control plane node's certificates and keys. A key that was
// taken off the host on purpose also leaves the record.
func (h Host) provenPKI(good []Item, now time.Time) (items []Item) {
	for _, name := range h.pkiFiles() {
		old, recorded := find(good, name)
		current := h.File(name)
		damaged := !current.Absent && !current.IsIntact() && !current.IsKubeconfig()
		if v := (Versions{old, current}); !recorded || v.Differ() && isSettled(v, now) && !damaged {
			old = current
		}
		items = append(items, old)
	}
	return items
}

// edit changes the record, or creates it. The agent and a running case take turns.
func (h Host) edit(now time.Time, change func(*Record)) error {
	if err := durable.MakeDir(filepath.Dir(h.recordPath())); err != nil {
		return err
	}
	dir, err := os.Open(filepath.Dir(h.recordPath()))
	if err != nil {
		return err
	}
	defer dir.Close()
	if err := syscall.Flock(int(dir.Fd()), syscall.LOCK_EX); err != nil {
		return i18n.Errorf("lock %s: %w", dir.Name(), err)
	}
	r, err := h.Load()
	if err != nil && !errors.Is(err, ErrNoRecord) && !errors.Is(err, errDamaged) {
		return err
	}
	before, _ := json.Marshal(r) // plain data always encodes
	if r.Format = format; r.Programs == nil {
		r.Programs = map[string][]Item{}
	}
	change(&r)
	if after, _ := json.Marshal(r); bytes.Equal(before, after) {
		return nil
	}
	r.Updated = now.UTC()
	b, _ := json.Marshal(r)
	return durable.WriteFile(h.recordPath(), b, 0o600)
}

// dateSettings sets the time of each changed setting to when it was first seen, since the kernel keeps
// none. It returns those settings.
func dateSettings(all []Versions, seen []Item, now time.Time) (pending []Item) {
	for i, v := range all {
		if !v.Differ() || !v.Now.Changed.IsZero() {
			continue
		}
		all[i].Now.Changed = now.UTC()
		if earlier, ok := find(seen, v.Now.Name); ok && earlier.Digest() == v.Now.Digest() {
			all[i].Now = earlier
		}
		pending = append(pending, all[i].Now)
	}
	return pending
}

func find(items []Item, name string) (Item, bool) {
	if i := slices.IndexFunc(items, func(x Item) bool { return x.Name == name }); i >= 0 {
		return items[i], true
	}
	return Item{}, false
}
