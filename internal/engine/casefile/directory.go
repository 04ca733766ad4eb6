package casefile

import (
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// The files in a case directory.
const (
	FactsFile     = "facts.json"
	DiagnosisFile = "diagnosis.json"
	PlanFile      = "plan.json"
	JournalFile   = "journal.jsonl"
	VerdictFile   = "verdict.json"
)

// Directory is the directory of one case.
type Directory struct{ Dir string }

// Name returns the case's name, which is the name of its directory.
func (f Directory) Name() string { return filepath.Base(f.Dir) }

// nameTime is the layout of the time with which a case's name begins.
const nameTime = "20060102-150405"

// NewName builds a case name from a time, a cluster name and a random suffix, such as
// "20261121-031502-prod-k3f9".
func NewName(at time.Time, clusterName, random string) string {
	return fmt.Sprintf("%s-%s-%s", at.UTC().Format(nameTime), safeFileName(clusterName), random)
}

// safeFileName reduces s to at most 24 characters that are safe in a file name on every system.
func safeFileName(s string) string {
	out := []byte{}
	for i := 0; i < len(s) && len(out) < 24; i++ {
		c := s[i]
		switch {
		case c >= 'a' && c <= 'z', c >= '0' && c <= '9', c == '-':
			out = append(out, c)
		case c >= 'A' && c <= 'Z':
			out = append(out, c+'a'-'A')
		}
	}
	if len(out) == 0 {
		return "cluster"
	}
	return string(out)
}

// Create creates a case directory in parent. It fails if the directory exists.
func Create(parent, name string) (Directory, error) {
	if err := os.MkdirAll(parent, 0o700); err != nil {
		return Directory{}, i18n.Errorf("create case directory: %w (choose another location with --cases)", err)
	}
	dir := filepath.Join(parent, name)
	if err := os.Mkdir(dir, 0o700); err != nil {
		return Directory{}, i18n.Errorf("create case directory: %w", err)
	}
	if err := writeFormat(dir); err != nil {
		return Directory{}, i18n.Errorf("create case directory: %w", err)
	}
	return Directory{dir}, durable.SyncDir(parent)
}

// Open opens an existing case directory, which must contain a plan or facts.
func Open(dir string) (Directory, error) {
	for _, name := range []string{PlanFile, FactsFile} {
		if _, err := os.Stat(filepath.Join(dir, name)); err == nil {
			return Directory{filepath.Clean(dir)}, checkFormat(dir)
		}
	}
	return Directory{}, i18n.Errorf("open case %s: not a case directory: it contains neither %s nor %s", dir, PlanFile, FactsFile)
}

// Path returns the path of a file in the directory.
func (f Directory) Path(name string) string { return filepath.Join(f.Dir, name) }

// Write stores a document as indented JSON.
func (f Directory) Write(name string, doc any) error {
	b, err := json.MarshalIndent(doc, "", "  ")
	if err != nil {
		return i18n.Errorf("write %s: %w", name, err)
	}
	return f.WriteBytes(name, append(b, '\n'))
}

// WriteBytes atomically and durably writes a file in the directory.
func (f Directory) WriteBytes(name string, b []byte) error {
	path := f.Path(name)
	if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
		return i18n.Errorf("write %s: %w", name, err)
	}
	return durable.WriteFile(path, b, 0o600)
}

// Read loads a document.
func (f Directory) Read(name string, into any) error {
	b, err := os.ReadFile(f.Path(name))
	if err != nil {
		return i18n.Errorf("read case: %w", err)
	}
	if err := json.Unmarshal(b, into); err != nil {
		return i18n.Errorf("read case: %s: %w", f.Path(name), err)
	}
	return nil
}

// Case is the content of a case directory. A field is nil if its file is missing.
type Case struct {
	Name      string              `json:"name"`
	Facts     *cluster.Facts      `json:"facts,omitempty"`
	Diagnosis *diagnose.Diagnosis `json:"diagnosis,omitempty"`
	Plan      *plan.Plan          `json:"plan,omitempty"`
	Journal   []Entry             `json:"journal,omitempty"`
	Verdict   *Verdict            `json:"verdict,omitempty"`
}

// Load reads the whole case.
func (f Directory) Load() (Case, error) {
	return parse(f.Name(), f.Dir, func(name string) ([]byte, error) { return os.ReadFile(f.Path(name)) })
}

// Documents holds the files of a case by name, such as those of a mirror.
type Documents map[string][]byte

// Parse decodes the documents of the case with the given name.
func (d Documents) Parse(name string) (Case, error) {
	return parse(name, name, func(file string) ([]byte, error) {
		if b, ok := d[file]; ok {
			return b, nil
		}
		return nil, fs.ErrNotExist
	})
}

// parse decodes the files that read returns. dir names their place in errors.
func parse(name, dir string, read func(file string) ([]byte, error)) (Case, error) {
	c := Case{Name: name}
	for _, doc := range []struct {
		file string
		into any
	}{{FactsFile, &c.Facts}, {DiagnosisFile, &c.Diagnosis}, {PlanFile, &c.Plan}, {VerdictFile, &c.Verdict}, {JournalFile, nil}} {
		b, err := read(doc.file)
		switch {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return c, i18n.Errorf("read case: %w", err)
		case doc.file == JournalFile:
			c.Journal, _, err = parseJournal(filepath.Join(dir, doc.file), b)
			return c, err
		default:
			if err := json.Unmarshal(b, doc.into); err != nil {
				return Case{Name: name}, i18n.Errorf("read case: %s: %w", filepath.Join(dir, doc.file), err)
			}
		}
	}
	return c, nil
}
