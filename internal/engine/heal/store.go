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

// Store is the directory in which a host's healer keeps its state.
type Store string

// StoreOf returns the Store of a host.
func StoreOf(h cluster.Host) Store { return Store(filepath.Join(h.StatePath(), "heal")) }

// State is what a healer keeps between observations.
type State struct {
	Last Observation `json:"last,omitzero"`
	// Repairs lists the repairs that it has started.
	Repairs []Decision `json:"repairs,omitempty"`
	// Served is when it last saw its own member serving.
	Served time.Time `json:"served,omitzero"`
	// Ordered lists the hosts for which it has requested a replacement that is not serving yet.
	Ordered []string `json:"ordered,omitempty"`
	// Disabled lists the hosts that it still has to re-enable in the load balancer's pool.
	Disabled []string `json:"disabled,omitempty"`
	// Switches holds the last seen state of each host's kill switch.
	Switches map[string]string `json:"switches,omitempty"`
	// Mount is the mount point of its member's volume when that member was last serving.
	Mount string `json:"mount,omitempty"`
	// Mounts is the same for the other hosts, because a replacement host does not know its
	// predecessor's.
	Mounts map[string]string `json:"mounts,omitempty"`
}

// Status is the status of the healer on one host.
type Status struct {
	State
	// Off is set if self-healing was turned off on this host, and says by whom. It applies to all hosts.
	Off string `json:"off,omitempty"`
	// Busy is true if the healer is running a repair.
	Busy bool `json:"busy,omitempty"`
	// Terminals is the number of open terminal sessions on the host.
	Terminals int `json:"terminals"`
}

// OffForRepair reports whether the kill switch was set by a repair rather than by an operator. The
// switch is stored only as text, which is decoded here.
func (s Status) OffForRepair() bool { return s.Off == repairing }

// OffReason returns Off for printing.
func (s Status) OffReason() i18n.Text {
	if s.OffForRepair() {
		return i18n.Textf("a repair is in progress or has failed")
	}
	return i18n.Verbatim(s.Off)
}

// Abandoned reports whether a repair has failed, or its healer was killed.
func (s Status) Abandoned() bool { return s.OffForRepair() && !s.Busy }

func (f Store) path(name string) string { return filepath.Join(string(f), name) }

func ignoreNotExist(err error) error {
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}

// Status reads the healer's current status.
func (f Store) Status() (s Status, err error) {
	terminals, _ := filepath.Glob("/dev/pts/[0-9]*")
	s.Terminals = len(terminals)
	release, err := f.lock(syscall.LOCK_SH | syscall.LOCK_NB)
	s.Busy = errors.Is(err, syscall.EWOULDBLOCK) // BeginRepair holds the lock during a repair
	if err == nil {
		release()
	}
	if why, err := os.ReadFile(f.path("off")); !errors.Is(err, fs.ErrNotExist) {
		s.Off = cmp.Or(strings.TrimSpace(string(why)), f.path("off"))
	}
	b, err := os.ReadFile(f.path("state.json"))
	if err == nil && json.Unmarshal(b, &s.State) != nil {
		err = i18n.Errorf("%s is corrupt; move it out of the way", f.path("state.json"))
	}
	return s, ignoreNotExist(err)
}

func (f Store) write(name string, data []byte) error {
	return cmp.Or(os.MkdirAll(string(f), 0o700), durable.WriteFile(f.path(name), data, 0o600))
}

// SetKillSwitch sets the kill switch, which turns self-healing off.
func (f Store) SetKillSwitch(why string) error { return f.write("off", []byte(why+"\n")) }

// repairing is the content of the kill switch during a repair. The switch therefore stays set if the
// repair fails or is killed. The text is stored on disk and compared, so it must not change.
const repairing = "a repair has not ended well, or not yet"

// BeginRepair sets the kill switch to repairing, and fails if it is already set. The healer is Busy until
// it calls end or exits.
func (f Store) BeginRepair() (end func(), err error) {
	if end, err = f.lock(syscall.LOCK_EX); err != nil {
		return nil, err
	}
	if err := durable.NewFile(f.path("off"), []byte(repairing), 0o600); err != nil {
		end()
		return nil, err
	}
	return end, nil
}

func (f Store) lock(how int) (release func(), err error) {
	dir, err := os.Open(string(f))
	if err != nil {
		return nil, err
	}
	if err := syscall.Flock(int(dir.Fd()), how); err != nil {
		return nil, errors.Join(err, dir.Close())
	}
	return func() { _ = dir.Close() }, nil
}

// ClearKillSwitch clears the kill switch.
func (f Store) ClearKillSwitch() error { return ignoreNotExist(os.Remove(f.path("off"))) }

// Save writes the healer's state.
func (f Store) Save(s State) error {
	b, err := json.Marshal(s)
	if err != nil {
		return err
	}
	return f.write("state.json", b)
}

func (f Store) dayFile(t time.Time) string { return f.path(t.UTC().Format(time.DateOnly) + ".jsonl") }

// AppendObservation records an observation. Observations are kept for 90 days.
func (f Store) AppendObservation(s Observation) error {
	file, err := os.OpenFile(f.dayFile(s.At), os.O_APPEND|os.O_CREATE|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	return errors.Join(json.NewEncoder(file).Encode(s), file.Close(), f.removeDaysThrough(s.At.UTC().AddDate(0, 0, -91)))
}

// removeDaysThrough removes the observations of the day of last, and of all earlier days.
func (f Store) removeDaysThrough(last time.Time) error {
	files, err := os.ReadDir(string(f))
	for _, file := range files {
		if day, parseErr := time.Parse(time.DateOnly+".jsonl", file.Name()); parseErr == nil && !day.After(last) {
			err = errors.Join(err, ignoreNotExist(os.Remove(f.path(file.Name()))))
		}
	}
	return err
}

// Observations returns the observations after since. It skips lines that a power failure truncated.
func (f Store) Observations(since time.Time) (all []Observation, err error) {
	files, err := filepath.Glob(f.path("*.jsonl"))
	for _, file := range files {
		b, readErr := os.ReadFile(file)
		err = errors.Join(err, readErr)
		for line := range bytes.Lines(b) {
			var s Observation
			if json.Unmarshal(line, &s) == nil && s.At.After(since) {
				all = append(all, s)
			}
		}
	}
	return all, err
}

// RecallSwitches keeps the kill switch of an unreachable host in effect, by filling in its last seen
// state in all.
func (s *State) RecallSwitches(all map[string]cluster.Known[Status]) {
	last := s.Switches
	s.Switches = map[string]string{}
	for host, now := range all {
		if !now.OK && last[host] != "" {
			all[host] = cluster.Is(Status{Off: last[host]})
		}
		s.Switches[host] = all[host].Value.Off
	}
}
