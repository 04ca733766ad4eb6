package observe

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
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

// unreached says why a path could not be looked at, with the target of a link that is
// the cause: the system's own error names only the path.
func unreached[T any](path string, err error) cluster.Known[T] {
	if _, target, ok := danglingLink(path); ok {
		return cluster.Unknown[T]("a link leads to %s, which is not there: mount its volume, or remove the link", target).For(cluster.ReasonDangling)
	}
	return cluster.Unknown[T]("%v", err)
}
