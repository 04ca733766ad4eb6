package casefile

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Format is the version of the case directories that this Salvor writes. Increment it only if an
// older Salvor would misread a directory, not when adding a field.
const Format = 1

// FormatFile records a directory's format version. Directories from the first release do not have it,
// and are version 1.
const FormatFile = "format.json"

// ErrFormat is returned for a case directory whose format this Salvor cannot read.
var ErrFormat = i18n.Errorf("unsupported case format")

type formatDocument struct {
	Format int `json:"format"`
}

func writeFormat(dir string) error {
	b, err := json.Marshal(formatDocument{Format})
	if err != nil {
		return i18n.Errorf("write %s: %w", FormatFile, err)
	}
	return durable.WriteFile(filepath.Join(dir, FormatFile), append(b, '\n'), 0o600)
}

// checkFormat rejects a directory that only a newer Salvor can read. Guessing at its content could
// repeat a step that has already run.
func checkFormat(dir string) error {
	path := filepath.Join(dir, FormatFile)
	b, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return i18n.Errorf("open case: %w", err)
	}
	var doc formatDocument
	if err := json.Unmarshal(b, &doc); err != nil || doc.Format < 1 {
		return i18n.Errorf("open case: %w: %s has no valid version; expected {\"format\":%d}", ErrFormat, path, Format)
	}
	if doc.Format > Format {
		return i18n.Errorf("open case %s: %w: a newer Salvor wrote it (format %d; this version reads up to %d), so continue with the newer version", dir, ErrFormat, doc.Format, Format)
	}
	return nil
}
