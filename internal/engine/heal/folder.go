package heal

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Folder holds what the healer of a machine keeps.
type Folder string

// FolderOf gives a machine's.
func FolderOf(h cluster.Host) Folder { return Folder(filepath.Join(h.State(), "heal")) }

// State is what a healer remembers.
type State struct {
	Last Sight `json:"last,omitzero"`
	// Repairs are those that it has begun.
	Repairs []Decision `json:"repairs,omitempty"`
	// Served is when it last saw its own member serve.
	Served time.Time `json:"served,omitzero"`
	// Ordered are the machines that it has ordered and not seen since.
	Ordered []string `json:"ordered,omitempty"`
	// Disabled are those that it has still to enable in the load balancer's pool.
	Disabled []string `json:"disabled,omitempty"`
	// Switches are the kill switches as they were last seen, by host.
	Switches map[string]string `json:"switches,omitempty"`
	// Mount is where its member's volume was mounted while that served.
	Mount string `json:"mount,omitempty"`
	// Mounts are the same of the other machines, by host: a new one does not know it of the old.
	Mounts map[string]string `json:"mounts,omitempty"`
}

// Status is what a machine says of its healer.
type Status struct {
	State
	// Off says who has switched healing off here, which holds for all machines.
	Off string `json:"off,omitempty"`
	// Busy tells that its healer lives, and is making a repair.
	Busy bool `json:"busy,omitempty"`
	// Terminals is how many are open there.
	Terminals int `json:"terminals"`
}

// Abandoned tells of a repair that has failed, or whose healer was killed.
func (s Status) Abandoned() bool { return s.Off == Repairing && !s.Busy }

func (f Folder) at(name string) string { return filepath.Join(string(f), name) }

func unlessAbsent(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Status reads it.
func (f Folder) Status() (s Status, err error) {
	terminals, _ := filepath.Glob("/dev/pts/[0-9]*")
	s.Terminals = len(terminals)
	release, err := f.lock(syscall.LOCK_SH | syscall.LOCK_NB)
	if s.Busy = errors.Is(err, syscall.EWOULDBLOCK); err == nil {
		release()
	}
	if why, err := os.ReadFile(f.at("off")); !errors.Is(err, fs.ErrNotExist) {
		s.Off = cmp.Or(strings.TrimSpace(string(why)), f.at("off"))
	}
	b, err := os.ReadFile(f.at("state.json"))
	if err == nil && json.Unmarshal(b, &s.State) != nil {
		err = i18n.Errorf("%s is damaged: move it away", f.at("state.json"))
	}
	return s, unlessAbsent(err)
}

func (f Folder) write(name string, data []byte) error {
	return cmp.Or(os.MkdirAll(string(f), 0o700), durable.WriteFile(f.at(name), data, 0o600))
}

// Off throws the kill switch.
func (f Folder) Off(why string) error { return f.write("off", []byte(why+"\n")) }

// Repairing is what the kill switch says during a repair. So it stays thrown after one that
// fails or is killed.
const Repairing = "a repair has not ended well, or not yet"

// Begin throws it for that, and fails if somebody has. The healer is Busy until it calls end, or dies.
func (f Folder) Begin() (end func(), err error) {
	if end, err = f.lock(syscall.LOCK_EX); err != nil {
		return nil, err
	}
	if err := durable.NewFile(f.at("off"), []byte(Repairing), 0o600); err != nil {
		end()
		return nil, err
	}
	return end, nil
}

func (f Folder) lock(how int) (release func(), err error) {
	dir, err := os.Open(string(f))
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), how); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return func() { _ = dir.Close() }, nil
}

// On takes it back.
func (f Folder) On() error { return unlessAbsent(os.Remove(f.at("off"))) }

// Keep stores the state.
func (f Folder) Keep(s State) error {
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return f.write("state.json", b)
}

func (f Folder) day(t time.Time) string { return f.at(t.UTC().Format(time.DateOnly) + ".jsonl") }

// Note adds a look to those of the last 90 days.
func (f Folder) Note(s Sight) error {
	file, err := os.OpenFile(f.day(s.At), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(s), file.Close(), unlessAbsent(os.Remove(f.day(s.At.AddDate(0, 0, -91)))))
}

// Sights gives the looks since a time. A line that a power cut has torn is left out.
func (f Folder) Sights(since time.Time) (all []Sight, err error) {
	files, err := filepath.Glob(f.at("*.jsonl"))
	for _, file := range files {
		b, failed := os.ReadFile(file)
		err = errors.Join(err, failed)
		for line := range bytes.Lines(b) {
			var s Sight
			if json.Unmarshal(line, &s) == nil && s.At.After(since) {
				all = append(all, s)
			}
		}
	}
	return all, err
}

// Recall lets the kill switch of a machine that is away stay thrown.
func (s *State) Recall(all map[string]cluster.Known[Status]) {
	last := s.Switches
	s.Switches = map[string]string{}
	for host, now := range all {
		if !now.OK && last[host] != "" {
			all[host] = cluster.Is(Status{Off: last[host]})
		}
		s.Switches[host] = all[host].Value.Off
	}
}
