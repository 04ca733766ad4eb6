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

// Format is the format of the case folders that this Salvor writes. It is counted
// up when an older Salvor would misread a folder, never for a field that is added.
const Format = 1

// FormatFile says which format a folder has. The folders of the first released
// version lack it: they have format 1.
const FormatFile = "format.json"

// ErrFormat is returned for a case folder whose format is not known here.
var ErrFormat = i18n.Errorf("its format is not known here")

type formatDocument struct {
	Format int `json:"format"`
}

// writeFormat marks a new folder.
func writeFormat(dir string) error {
	b, err := json.Marshal(formatDocument{Format})
	if err != nil {
		return i18n.Errorf("write %s: %w", FormatFile, err)
	}
	return durable.WriteFile(filepath.Join(dir, FormatFile), append(b, '\n'), 0o600)
}

// checkFormat refuses a folder that only a newer Salvor can read: to guess here
// could repeat a step that was taken.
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
		return i18n.Errorf("open case: %w: %s does not say which one it is: want {\"format\":%d}", ErrFormat, path, Format)
	}
	if doc.Format > Format {
		return i18n.Errorf("open case %s: %w: a newer Salvor wrote it (format %d, this one reads up to %d): go on with that Salvor", dir, ErrFormat, doc.Format, Format)
	}
	return nil
}
