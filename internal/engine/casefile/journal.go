package casefile

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"slices"
	"sync"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// Event is what a journal line records.
type Event string

// The events of a journal.
const (
	// EventBegan marks the start of a run, either the first or a resumed one.
	EventBegan Event = "began"
	// EventStarted is written before a step's action runs.
	EventStarted Event = "started"
	// EventDone is written after a step succeeded, with its result.
	EventDone Event = "done"
	// EventFailed is written after a step failed.
	EventFailed Event = "failed"
	// EventSkipped marks a step that the run continued without, with the reason in the note. A resume
	// retries it.
	EventSkipped Event = "skipped"
	// EventAccepted records the operator's approval.
	EventAccepted Event = "accepted"
	// EventEnded marks the end of a run.
	EventEnded Event = "ended"
)

// Entry is one line of the journal. A run without an "ended" entry was killed. If a step was
// started but has no result, a resume checks whether it took effect.
type Entry struct {
	// Seq counts from 1, without gaps.
	Seq int64 `json:"seq"`
	// At is the time by the coordinator's clock.
	At time.Time `json:"at"`
	// After is set on a "began" entry if an earlier case began later than At, by its coordinator's clock.
	After time.Time `json:"after,omitzero"`
	// Plan is the plan's ID.
	Plan  string      `json:"plan"`
	Event Event       `json:"event"`
	Step  plan.StepID `json:"step,omitempty"`
	Host  string      `json:"host,omitempty"`
	// Found is true if the step's effect was already in place.
	Found bool `json:"found,omitempty"`
	// Result is what the action reported.
	Result json.RawMessage `json:"result,omitempty"`
	Error  string          `json:"error,omitempty"`
	// ErrorText is Error as a translatable message. It may be absent; see Explain.
	ErrorText i18n.Text `json:"errorText,omitzero"`
	// Interrupted is true on an "ended" entry if the run was canceled, so that its error is no step's fault.
	Interrupted bool `json:"interrupted,omitempty"`
	// By is who started the run or approved the plan, as "USER@HOST".
	By string `json:"by,omitempty"`
	// Note is what was approved, or why a step was skipped.
	Note string `json:"note,omitempty"`
	// NoteText is Note as a translatable message. It can be absent even if Note is set.
	NoteText i18n.Text `json:"noteText,omitzero"`
}

// ExplainNote returns Note, for printing.
func (e Entry) ExplainNote() i18n.Text { return i18n.Recorded(e.Note, e.NoteText) }

// Explain returns the entry's error for printing.
func (e Entry) Explain() i18n.Text { return i18n.Recorded(e.Error, e.ErrorText) }

// Journal appends to journal.jsonl. It is safe for concurrent use.
type Journal struct {
	mu   sync.Mutex
	file *os.File
	seq  int64
	size int64
}

// OpenJournal opens a journal for appending, and returns its entries. It removes a last line that a
// crash truncated. That is safe because an action runs only after its line is complete.
func OpenJournal(path string) (*Journal, []Entry, error) {
	entries, size, err := readJournal(path)
	if err != nil {
		return nil, nil, err
	}
	f, err := os.OpenFile(path, os.O_CREATE|os.O_RDWR, 0o600)
	if err != nil {
		return nil, nil, i18n.Errorf("open journal: %w", err)
	}
	if err := f.Truncate(size); err != nil {
		return nil, nil, errors.Join(i18n.Errorf("open journal: %w", err), f.Close())
	}
	if _, err := f.Seek(0, io.SeekEnd); err != nil {
		return nil, nil, errors.Join(i18n.Errorf("open journal: %w", err), f.Close())
	}
	j := &Journal{file: f, size: size}
	if n := len(entries); n > 0 {
		j.seq = entries[n-1].Seq
	}
	return j, entries, nil
}

// Append assigns the entry's sequence number, writes it and fsyncs it. It also returns the encoded
// line, for the mirrors on other hosts.
func (j *Journal) Append(e Entry) (Entry, []byte, error) {
	j.mu.Lock()
	defer j.mu.Unlock()
	e.Seq = j.seq + 1
	line, err := json.Marshal(e)
	if err != nil {
		return e, nil, i18n.Errorf("write journal: %w", err)
	}
	_, err = j.file.Write(append(line, '\n'))
	if err == nil {
		err = j.file.Sync()
	}
	if err != nil {
		// Remove the partial line, which would corrupt the next one. A full disk must not make the journal
		// unreadable.
		_, serr := j.file.Seek(j.size, io.SeekStart)
		return e, nil, errors.Join(i18n.Errorf("write journal: %w", err), j.file.Truncate(j.size), serr)
	}
	j.seq = e.Seq
	j.size += int64(len(line)) + 1
	return e, line, nil
}

// Close closes the file.
func (j *Journal) Close() error { return j.file.Close() }

// ReadJournal reads all complete lines; a missing file is an empty journal.
func ReadJournal(path string) ([]Entry, error) {
	entries, _, err := readJournal(path)
	return entries, err
}

// ParseJournal parses the complete lines of a journal in memory, such as one fetched from a mirror.
func ParseJournal(b []byte) ([]Entry, error) {
	entries, _, err := parseJournal(JournalFile, b)
	return entries, err
}

// readJournal is like ReadJournal, but also returns the total size of the complete lines.
func readJournal(path string) ([]Entry, int64, error) {
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, 0, nil
	}
	if err != nil {
		return nil, 0, i18n.Errorf("read journal: %w", err)
	}
	return parseJournal(path, b)
}

func parseJournal(path string, b []byte) ([]Entry, int64, error) {
	var out []Entry
	var size int64
	for n := 1; ; n++ {
		i := bytes.IndexByte(b[size:], '\n')
		if i < 0 {
			return out, size, nil
		}
		var e Entry
		if err := json.Unmarshal(b[size:size+int64(i)], &e); err != nil {
			return nil, 0, i18n.Errorf("read journal: %s line %d: %w", path, n, err)
		}
		out = append(out, e)
		size += int64(i) + 1
	}
}

// Begun reports whether a run has started.
func Begun(entries []Entry) bool { return hasEvent(entries, EventBegan) }

// Accepted reports whether an operator has approved the plan.
func Accepted(entries []Entry) bool { return hasEvent(entries, EventAccepted) }

func hasEvent(entries []Entry, event Event) bool {
	return slices.ContainsFunc(entries, func(e Entry) bool { return e.Event == event })
}

// Ended reports whether the last run finished without an error.
func Ended(entries []Entry) bool {
	return len(entries) > 0 && entries[len(entries)-1].Event == EventEnded && entries[len(entries)-1].Error == ""
}

// Result decodes what a step reported.
func Result(entries []Entry, step plan.StepID, into any) error {
	for _, e := range entries {
		if e.Step == step && e.Event == EventDone {
			if err := json.Unmarshal(e.Result, into); err != nil {
				return i18n.Errorf("read the result of step %s: %w", step, err)
			}
			return nil
		}
	}
	return i18n.Errorf("step %s has no result in the journal", step)
}
