package plan

import (
	"crypto/sha256"
	"fmt"
	"path/filepath"
	"strings"
	"unicode/utf8"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/diagnose"
)

// unnameable refuses a source whose path is not UTF-8. A plan is JSON: its steps would
// look for another file, some of them after the members were stopped.
func unnameable(f cluster.Facts, source diagnose.Candidate) error {
	path := pathBytes(f, source)
	if path == nil {
		return nil
	}
	dir := string(path)
	for !utf8.ValidString(dir) {
		dir = filepath.Dir(dir)
	}
	// The name begins as before: what lies beside a data dir is found by that.
	name := strings.ToValidUTF8(filepath.Base(string(path)), "_")
	to := filepath.Join(dir, fmt.Sprintf("%s-%.4x", name, sha256.Sum256(path)))
	return i18n.Errorf("%w: the path of the source is not UTF-8: rename it on %s with `mv -n %s %s` and try again",
		ErrRefused, source.Host, cluster.ShellBytes(string(path)), cluster.ShellBytes(to))
}

// pathBytes is the path of a snapshot or of a copied data dir where it is not UTF-8.
func pathBytes(f cluster.Facts, source diagnose.Candidate) []byte {
	h, _ := f.Host(source.Host)
	for _, s := range h.Snapshots {
		if s.Path == source.Path {
			return s.PathBytes
		}
	}
	c, _ := f.Copy(source.Host, source.Path)
	return c.PathBytes
}
