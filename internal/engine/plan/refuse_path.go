package plan

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose/selection"
)

// checkSourcePath refuses a source whose path is not valid UTF-8. JSON cannot represent that path, so
// the steps would look for a different file, in some cases after the members were stopped.
func checkSourcePath(f cluster.Facts, source selection.Candidate) error {
	path := pathBytes(f, source)
	if path == nil {
		return nil
	}
	dir := string(path)
	for !utf8.ValidString(dir) {
		dir = filepath.Dir(dir)
	}
	// Keep the start of the name, because copies next to a data dir are found by their prefix.
	name := strings.ToValidUTF8(filepath.Base(string(path)), "_")
	to := filepath.Join(dir, fmt.Sprintf("%s-%.4x", name, sha256.Sum256(path)))
	return i18n.Errorf("%w: the path of the source is not valid UTF-8; rename it on %s with `mv -n %s %s` and try again",
		ErrRefused, source.Host, cluster.ShellBytes(string(path)), cluster.ShellBytes(to))
}

// pathBytes returns the raw path of a snapshot or copied data dir if it is not valid UTF-8, or nil.
func pathBytes(f cluster.Facts, source selection.Candidate) []byte {
	h, _ := f.Host(source.Host)
	for _, s := range h.Snapshots {
		if s.Path == source.Path {
			return s.PathBytes
		}
	}
	c, _ := f.Copy(source.Host, source.Path)
	return c.PathBytes
}
