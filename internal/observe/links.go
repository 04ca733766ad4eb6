package observe

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
)

// danglingLink finds the symbolic link on the way to a path that leads to nothing, and
// where it points. That is how a data dir looks whose disk is not mounted.
func danglingLink(path string) (link, target string, ok bool) {
	for link = filepath.Clean(path); link != filepath.Dir(link); link = filepath.Dir(link) {
		if _, err := os.Stat(link); !errors.Is(err, fs.ErrNotExist) {
			break
		}
		target, err := os.Readlink(link)
		if err != nil {
			continue
		}
		if dir, err := filepath.EvalSymlinks(filepath.Dir(link)); err == nil && !filepath.IsAbs(target) {
			target = filepath.Join(dir, target)
		}
		return link, target, true
	}
	return "", "", false
}
