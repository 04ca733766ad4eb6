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

// NewName builds a case name from a time, a cluster name and a random suffix, such as
// "20261121-031502-prod-k3f9".
func NewName(at time.Time, clusterName, random string) string {
	return fmt.Sprintf("%s-%s-%s", at.UTC().Format("20060102-150405"), safeFileName(clusterName), random)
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
	c := Case{Name: f.Name()}
	var err error
	if c.Facts, err = readOptional[cluster.Facts](f, FactsFile); err != nil {
		return c, err
	}
	if c.Diagnosis, err = readOptional[diagnose.Diagnosis](f, DiagnosisFile); err != nil {
		return c, err
	}
	if c.Plan, err = readOptional[plan.Plan](f, PlanFile); err != nil {
		return c, err
	}
	if c.Verdict, err = readOptional[Verdict](f, VerdictFile); err != nil {
		return c, err
	}
	c.Journal, err = ReadJournal(f.Path(JournalFile))
	return c, err
}

func readOptional[T any](f Directory, name string) (*T, error) {
	var v T
	err := f.Read(name, &v)
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return nil, nil
	case err != nil:
		return nil, err
	}
	return &v, nil
}
