package mistakes

import (
	"bytes"
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"
)

const journalFile = "journal.jsonl"

// journalWatch follows the journals in a directory of cases. It uses inotify, because the steps that
// rename data dirs are only milliseconds apart.
type journalWatch struct {
	dir    string
	began  time.Time
	fd     int
	events *os.File
	// read is the number of bytes that were read of each case's journal.
	read map[string]int
}

func watchJournals(dir string) (*journalWatch, error) {
	fd, err := syscall.InotifyInit1(syscall.IN_CLOEXEC | syscall.IN_NONBLOCK)
	if err != nil {
		return nil, err
	}
	w := &journalWatch{dir: dir, began: time.Now(), fd: fd, events: os.NewFile(uintptr(fd), "inotify"), read: map[string]int{}}
	if _, err := syscall.InotifyAddWatch(fd, dir, syscall.IN_CREATE|syscall.IN_MOVED_TO); err != nil {
		w.close()
		return nil, err
	}
	w.newLines()
	return w, nil
}

func (w *journalWatch) close() { _ = w.events.Close() }

// await returns true at the line that e selects, or false once the watch is closed.
func (w *journalWatch) await(e Event) bool {
	buffer, skip := make([]byte, 1<<16), e.KillAfter
	for {
		if _, err := w.events.Read(buffer); err != nil {
			return false
		}
		for _, line := range w.newLines() {
			if kind, _, _ := strings.Cut(line, "@"); !slices.Contains([]string{anyLine, kind, line}, e.Kill) {
				continue
			}
			if skip--; skip < 0 {
				return true
			}
		}
	}
}

// newLines returns the event and the step of each line since the last call.
func (w *journalWatch) newLines() (lines []string) {
	cases, _ := os.ReadDir(w.dir) // the watch proves that it exists
	for _, c := range cases {
		dir := filepath.Join(w.dir, c.Name())
		if _, watched := w.read[dir]; !watched {
			_, _ = syscall.InotifyAddWatch(w.fd, dir, syscall.IN_MODIFY) // a temporary directory may be gone
		}
		journal, _ := os.ReadFile(filepath.Join(dir, journalFile)) // most cases have none yet
		journal = journal[:bytes.LastIndexByte(journal, '\n')+1]
		for line := range bytes.Lines(journal[min(w.read[dir], len(journal)):]) {
			var entry struct {
				At          time.Time
				Event, Step string
			}
			if json.Unmarshal(line, &entry) == nil && entry.At.After(w.began) { // older lines are from a mirror
				lines = append(lines, entry.Event+" "+entry.Step)
			}
		}
		w.read[dir] = len(journal)
	}
	return lines
}
