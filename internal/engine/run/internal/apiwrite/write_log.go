package apiwrite

import (
	"bufio"
	"encoding/json"
	"errors"
	"io/fs"
	"net/url"
	"os"
	"path/filepath"
	"sync"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// Record describes one write of an object, so that it can be undone.
type Record struct {
	worklist.Item
	UID string `json:"uid"`
	// Fingerprint is the fingerprint of the object as it was written. It is empty if another client changed
	// the object before the write was recorded.
	Fingerprint string `json:"mark"`
	// Replaced is true if the write replaced an existing object, which was saved.
	Replaced bool `json:"before,omitempty"`
}

// writeLog is the file of Records, in a directory that only its owner can read. A line that is lost
// in a power failure is written again, because the API server also knows who wrote each object.
type writeLog struct {
	dir     string
	mu      sync.Mutex // for concurrent calls to add and has
	records map[worklist.Ref]Record
	begun   bool // the file exists
	file    *os.File
}

func writeLogPath(dir string) string { return filepath.Join(dir, "made.jsonl") }

// readWriteLog reads the log. It returns an empty one if the file does not exist.
func readWriteLog(dir string) (*writeLog, error) {
	log := &writeLog{dir: dir, records: map[worklist.Ref]Record{}}
	f, err := os.Open(writeLogPath(dir))
	if errors.Is(err, fs.ErrNotExist) {
		return log, nil
	}
	if err != nil {
		return nil, err
	}
	defer f.Close()
	log.begun = true
	lines := bufio.NewScanner(f)
	for lines.Scan() {
		var record Record
		if json.Unmarshal(lines.Bytes(), &record) == nil { // the last line may be truncated
			log.records[record.Ref] = record
		}
	}
	if err := lines.Err(); !errors.Is(err, bufio.ErrTooLong) { // a power failure can leave a long run of zeros
		return log, err
	}
	return log, nil
}

func (n *writeLog) begin() error {
	if n.file != nil {
		return nil
	}
	if err := durable.MakeDir(n.dir); err != nil {
		return err
	}
	var err error
	if n.file, err = os.OpenFile(writeLogPath(n.dir), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
		return err
	}
	n.begun = true
	return durable.SyncDir(n.dir) // without the file, nothing can be undone
}

func (n *writeLog) has(r worklist.Ref) bool {
	n.mu.Lock()
	defer n.mu.Unlock()
	_, recorded := n.records[r]
	return recorded
}

func (n *writeLog) add(record Record) error {
	n.mu.Lock()
	defer n.mu.Unlock()
	if err := n.begin(); err != nil {
		return err
	}
	b, err := json.Marshal(record)
	if err != nil {
		return err
	}
	if _, err := n.file.Write(append([]byte{'\n'}, b...)); err != nil {
		return i18n.Errorf("record the written object: %w", err)
	}
	n.records[record.Ref] = record
	return nil
}

func (n *writeLog) close() error {
	if n.file == nil {
		return nil
	}
	err := errors.Join(n.file.Sync(), n.file.Close())
	n.file = nil
	return errors.Join(err, durable.SyncDir(n.dir))
}

func (n *writeLog) unfinishedPath(live map[string]any) string {
	uid, _ := recreate.Identity(live)
	return filepath.Join(n.dir, "unfinished-"+url.PathEscape(uid))
}

// markUnfinished remembers an object that was written but could not be completed. The API server records
// no field manager for an object that does not match its schema, so nothing else shows who wrote it.
func (n *writeLog) markUnfinished(live map[string]any) error {
	return durable.WriteFile(n.unfinishedPath(live), nil, 0o600)
}

func (n *writeLog) isUnfinished(live map[string]any) bool {
	_, err := os.Stat(n.unfinishedPath(live))
	return err == nil
}

func (n *writeLog) savedPath(i worklist.Item) string {
	return filepath.Join(n.dir, "former-"+i.SHA256+".json")
}

func (n *writeLog) save(i worklist.Item, live map[string]any) error {
	if err := durable.MakeDir(n.dir); err != nil {
		return err
	}
	b, err := recreate.Encode(live)
	if err != nil {
		return err
	}
	return durable.WriteFile(n.savedPath(i), b, 0o600)
}

// loadSaved reads a replaced object. It returns false if there was none.
func (n *writeLog) loadSaved(i worklist.Item) (map[string]any, bool, error) {
	b, err := os.ReadFile(n.savedPath(i))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	if err != nil {
		return nil, false, err
	}
	body, err := decode(b)
	return body, err == nil, err
}

func decode(b []byte) (map[string]any, error) {
	out, err := recreate.Decode(b)
	if err != nil {
		return nil, i18n.Errorf("decode saved object: %w", err)
	}
	return out, nil
}
