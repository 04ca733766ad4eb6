package apiwrite

import (
	"bufio"
	"bytes"
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate"
)

// Note says what was made of an object, for who takes it back.
type Note struct {
	recreate.Item
	UID string `json:"uid"`
	// Mark is that of the object as it was made; empty where somebody has changed it before
	// that could be noted.
	Mark string `json:"mark"`
	// Before tells that it stood in the place of another one, which is kept.
	Before bool `json:"before,omitempty"`
}

// notes is the file of them in a folder that only its owner can enter. A line that a
// power cut has taken is written anew: the API server knows, too, who made what.
type notes struct {
	folder string
	all    map[recreate.Ref]Note
	begun  bool // there is a file
	file   *os.File
}

func notesFile(folder string) string { return filepath.Join(folder, "made.jsonl") }

// readNotes reads what is there; nothing where there is no file.
func readNotes(folder string) (*notes, error) {
	n := &notes{folder: folder, all: map[recreate.Ref]Note{}}
	b, err := os.ReadFile(notesFile(folder))
	if errors.Is(err, fs.ErrNotExist) {
		return n, nil
	}
	if err != nil {
		return nil, err
	}
	n.begun = true
	for lines := bufio.NewScanner(bytes.NewReader(b)); lines.Scan(); {
		var one Note
		if json.Unmarshal(lines.Bytes(), &one) == nil { // the last one may be cut
			n.all[one.Ref] = one
		}
	}
	return n, nil
}

// begin opens the file, and makes it if there is none.
func (n *notes) begin() error {
	if n.file != nil {
		return nil
	}
	if err := durable.MakeDir(n.folder); err != nil {
		return err
	}
	var err error
	if n.file, err = os.OpenFile(notesFile(n.folder), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600); err != nil {
		return err
	}
	n.begun = true
	return durable.SyncDir(n.folder) // without the file nothing is ever taken back
}

func (n *notes) add(one Note) error {
	if err := n.begin(); err != nil {
		return err
	}
	b, err := json.Marshal(one)
	if err != nil {
		return err
	}
	if _, err := n.file.Write(append([]byte{'\n'}, b...)); err != nil {
		return i18n.Errorf("note what was made: %w", err)
	}
	n.all[one.Ref] = one
	return nil
}

// close makes sure that the notes last.
func (n *notes) close() error {
	if n.file == nil {
		return nil
	}
	err := errors.Join(n.file.Sync(), n.file.Close())
	n.file = nil
	return errors.Join(err, durable.SyncDir(n.folder))
}

// former is where an object is kept in whose place another one was put.
func (n *notes) former(i recreate.Item) string {
	return filepath.Join(n.folder, "former-"+i.SHA256+".json")
}

func (n *notes) keep(i recreate.Item, living map[string]any) error {
	if err := durable.MakeDir(n.folder); err != nil {
		return err
	}
	b, err := recreate.Encode(living)
	if err != nil {
		return err
	}
	return durable.WriteFile(n.former(i), b, 0o600)
}

// kept reads a former object; false where there was none.
func (n *notes) kept(i recreate.Item) (map[string]any, bool, error) {
	body, err := read(n.former(i))
	if errors.Is(err, fs.ErrNotExist) {
		return nil, false, nil
	}
	return body, err == nil, err
}

func read(path string) (map[string]any, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	return decode(b)
}

func decode(b []byte) (map[string]any, error) {
	out, err := recreate.Decode(b)
	if err != nil {
		return nil, i18n.Errorf("read a kept object: %w", err)
	}
	return out, nil
}

// unpack reads the contents of objects, by their digests: whatever was changed in a file
// is in none of them.
func unpack(folder string) (map[string][]byte, error) {
	out := map[string][]byte{}
	files, err := os.ReadDir(folder)
	if errors.Is(err, fs.ErrNotExist) {
		return out, nil // all are made, or none has any
	}
	if err != nil {
		return nil, err
	}
	for _, f := range files {
		b, err := os.ReadFile(filepath.Join(folder, f.Name()))
		if err != nil {
			return nil, err
		}
		for content := range bytes.SplitSeq(b, []byte("\n")) {
			out[recreate.Digest(content)] = content
		}
	}
	return out, nil
}
