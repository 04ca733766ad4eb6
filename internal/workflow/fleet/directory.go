// Package fleet shows the state of many clusters, from the status that their agents publish. It
// connects to no cluster, and needs no private key.
package fleet

import (
	"crypto/sha256"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Entry is the configuration file of one cluster.
type Entry struct {
	// ID is unique in the directory, and safe in a URL and as a file name.
	ID string `json:"id"`
	// Path is the path of the file.
	Path string `json:"path"`
}

// List returns the clusters in dir, in order of file name: NAME.yaml, NAME.yml and NAME/salvor.yaml.
// It follows symbolic links, and skips hidden names, such as "..data" in a mounted ConfigMap. It does
// not read the files, so an entry may be invalid. A directory without any is an error.
func List(dir string) ([]Entry, error) {
	files, err := os.ReadDir(dir)
	if err != nil {
		return nil, withLayoutHint(i18n.Errorf("list clusters: %w", err))
	}
	var entries []Entry
	var fileNames []string
	uses := map[string]int{}
	for _, f := range files {
		if e, ok := entryOf(dir, f.Name()); ok {
			entries, fileNames = append(entries, e), append(fileNames, f.Name())
			uses[e.ID]++
		}
	}
	if len(entries) == 0 {
		return nil, withLayoutHint(i18n.Errorf("%s contains no configuration file", dir))
	}
	// An ambiguous name is given to neither file, so that an old link cannot lead to another cluster.
	unsafe := regexp.MustCompile(`^-|[^A-Za-z0-9._-]+`)
	for i, e := range entries {
		if uses[e.ID] > 1 || unsafe.MatchString(e.ID) {
			entries[i].ID = fmt.Sprintf("%s~%.6x", unsafe.ReplaceAllString(e.ID, "_"), sha256.Sum256([]byte(fileNames[i])))
		}
	}
	return entries, nil
}

// entryOf also accepts a broken link and an unreadable directory, so that no cluster vanishes unnoticed.
func entryOf(dir, name string) (Entry, bool) {
	if strings.HasPrefix(name, ".") || name == "lost+found" {
		return Entry{}, false
	}
	path, extension := filepath.Join(dir, name), filepath.Ext(name)
	nested := Entry{name, filepath.Join(path, "salvor.yaml")}
	switch info, err := os.Stat(path); {
	case err == nil && info.IsDir():
		_, err := os.Lstat(nested.Path)
		return nested, !os.IsNotExist(err)
	case extension == ".yaml" || extension == ".yml":
		return Entry{strings.TrimSuffix(name, extension), path}, err != nil || info.Mode().IsRegular()
	default:
		return nested, err != nil
	}
}

func withLayoutHint(err error) error {
	return i18n.WithHint(err, "pass a directory that has each cluster's salvor.yaml as NAME.yaml or NAME/salvor.yaml")
}
