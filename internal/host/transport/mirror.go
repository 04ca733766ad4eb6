package transport

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Mirror stores copies of case files as Dir/<case>/<name>. Once Put or Append has returned, the
// data survives a power failure.
type Mirror struct {
	// Dir is created with mode 0700 if it does not exist.
	Dir string
}

// CaseFile is one file of a case.
type CaseFile struct {
	Name     string    `json:"name"`
	Size     int64     `json:"size"`
	Modified time.Time `json:"modified"`
}

// CaseInfo describes one case directory.
type CaseInfo struct {
	Case  string     `json:"case"`
	Files []CaseFile `json:"files"`
	// LockedSince is set by Client.ListCases while the host is locked for this case, or for the case
	// that this one rolls back or cleans up. Like the journal's times, it is by the coordinator's clock.
	LockedSince time.Time `json:"lockedSince,omitzero"`
}

// CasesDir returns the directory that holds all cases in a state directory.
func CasesDir(stateDir string) string { return filepath.Join(stateDir, "cases") }

// Put replaces a file of a case atomically.
func (m Mirror) Put(caseName, name string, data []byte) error {
	dir, err := m.makeCaseDir(caseName, name)
	if err != nil {
		return err
	}
	if err := durable.WriteFile(filepath.Join(dir, name), data, 0o600); err != nil {
		return i18n.Errorf("mirror %s of case %s: %w", name, caseName, err)
	}
	return nil
}

// Append adds one line to a file of JSON lines with ascending "seq" fields. The line must be a JSON
// object whose "seq" equals seq, without a line break. An identical line is ignored, so the call is
// safe to retry. A different line with the same seq, or a line out of order, fails with
// CodeConflict. An incomplete last line left by a crash is removed first.
func (m Mirror) Append(caseName, name string, line []byte, seq int64) error {
	if got, err := seqOf(line); err != nil || got != seq || bytes.ContainsAny(line, "\r\n") {
		return &Failure{Code: CodeBadRequest, Err: i18n.Errorf("append to %s: the line is not a single JSON object with seq %d", name, seq)}
	}
	dir, err := m.makeCaseDir(caseName, name)
	if err != nil {
		return err
	}
	if err := appendLine(dir, name, line, seq); err != nil {
		return i18n.Errorf("append line %d to %s of case %s: %w", seq, name, caseName, err)
	}
	return nil
}

// Get reads a file of a case. It returns fs.ErrNotExist if the file does not exist.
func (m Mirror) Get(caseName, name string) ([]byte, error) {
	if err := checkNames(caseName, name); err != nil {
		return nil, err
	}
	return os.ReadFile(filepath.Join(m.Dir, caseName, name)) // the error names the path
}

// List returns all cases and their files, sorted by name. It returns nil if Dir does not exist.
func (m Mirror) List() ([]CaseInfo, error) {
	dirs, err := os.ReadDir(m.Dir)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	if err != nil {
		return nil, i18n.Errorf("list cases: %w", err)
	}
	var all []CaseInfo
	for _, d := range dirs {
		if !d.IsDir() || ValidName(d.Name()) != nil {
			continue
		}
		files, err := caseFiles(filepath.Join(m.Dir, d.Name()))
		if err != nil {
			return nil, i18n.Errorf("list case %s: %w", d.Name(), err)
		}
		all = append(all, CaseInfo{Case: d.Name(), Files: files})
	}
	return all, nil
}

// caseFiles lists the regular files with valid names in a case's directory.
func caseFiles(dir string) ([]CaseFile, error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	var files []CaseFile
	for _, e := range entries {
		st, err := e.Info()
		if errors.Is(err, fs.ErrNotExist) || (err == nil && !st.Mode().IsRegular()) || ValidName(e.Name()) != nil {
			continue
		}
		if err != nil {
			return nil, err
		}
		files = append(files, CaseFile{Name: e.Name(), Size: st.Size(), Modified: st.ModTime()})
	}
	return files, nil
}

// makeCaseDir validates both names, then creates and returns the case's directory.
func (m Mirror) makeCaseDir(caseName, name string) (string, error) {
	if err := checkNames(caseName, name); err != nil {
		return "", err
	}
	dir := filepath.Join(m.Dir, caseName)
	return dir, durable.MakeDir(dir)
}

func checkNames(names ...string) error {
	for _, n := range names {
		if err := ValidName(n); err != nil {
			return &Failure{Code: CodeBadRequest, Err: err}
		}
	}
	return nil
}

// ValidName returns an error unless name is a plain file name: 1 to 200 bytes of valid UTF-8, with
// no leading dot, path separator or control character.
func ValidName(name string) error {
	bad := name == "" || len(name) > 200 || name[0] == '.' || !utf8.ValidString(name) ||
		strings.ContainsAny(name, `/\`) || strings.ContainsFunc(name, unicode.IsControl)
	if bad {
		return i18n.Errorf("invalid name %q: use a plain file name of 1 to 200 bytes that does not begin with a dot", name)
	}
	return nil
}

func seqOf(line []byte) (int64, error) {
	var v struct {
		Seq *int64 `json:"seq"`
	}
	if err := json.Unmarshal(line, &v); err != nil {
		return 0, err
	}
	if v.Seq == nil {
		return 0, i18n.Errorf(`the line has no "seq"`)
	}
	return *v.Seq, nil
}

// appendLine implements Append while holding an flock on the file.
func appendLine(dir, name string, line []byte, seq int64) (err error) {
	f, err := os.OpenFile(filepath.Join(dir, name), os.O_RDWR|os.O_CREATE|syscall.O_NOFOLLOW, 0o600)
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	if err := syscall.Flock(int(f.Fd()), syscall.LOCK_EX); err != nil {
		return i18n.Errorf("lock file: %w", err)
	}
	old, err := io.ReadAll(f)
	if err != nil {
		return err
	}
	completeSize := completeLength(old)
	present, err := checkAppend(old[:completeSize], line, seq)
	if err != nil {
		return err
	}
	if completeSize < len(old) {
		if err := f.Truncate(int64(completeSize)); err != nil {
			return i18n.Errorf("truncate incomplete last line: %w", err)
		}
	}
	if !present {
		if _, err := f.WriteAt(append(bytes.Clone(line), '\n'), int64(completeSize)); err != nil {
			return errors.Join(err, f.Truncate(int64(completeSize)))
		}
	}
	// Sync even if the line was already present: the caller may be retrying because the process was
	// killed between the write and the sync.
	if err := f.Sync(); err != nil {
		return err
	}
	return durable.SyncDir(dir)
}

// completeLength returns the length of data without an incomplete last line. A last line that is
// not a valid entry also counts as incomplete, because a crash can persist the end of a line
// without its middle.
func completeLength(data []byte) int {
	n := bytes.LastIndexByte(data, '\n') + 1
	if n == 0 {
		return 0
	}
	begin := bytes.LastIndexByte(data[:n-1], '\n') + 1
	if _, err := seqOf(data[begin : n-1]); err != nil {
		return begin
	}
	return n
}

// checkAppend reports whether line is already one of lines. It returns an error if line conflicts
// with them or is out of order.
func checkAppend(lines, line []byte, seq int64) (present bool, err error) {
	last, number := int64(0), 0
	for l := range bytes.Lines(lines) {
		number++
		l = bytes.TrimSuffix(l, []byte("\n"))
		got, err := seqOf(l)
		if err != nil {
			return false, &Failure{Code: CodeCorrupt, Hint: i18n.Textf("replace the mirrored file with the coordinator's copy"), Err: i18n.Errorf("line %d is damaged: %w", number, err)}
		}
		if got == seq && bytes.Equal(l, line) {
			return true, nil
		}
		if got == seq {
			return false, &Failure{Code: CodeConflict, Hint: i18n.Textf("another coordinator has written to this case; resume from the longest journal"), Err: i18n.Errorf("line %d already has seq %d with different content", number, seq)}
		}
		last = got
	}
	if number > 0 && seq < last {
		return false, &Failure{Code: CodeConflict, Hint: i18n.Textf("replace the mirrored file with the coordinator's copy"), Err: i18n.Errorf("the file already ends with seq %d", last)}
	}
	return false, nil
}
