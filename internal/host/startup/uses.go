package startup

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// usedPathsInDataDir returns the paths in the data dir, other than etcd's data, that a start depends on: keys,
// configuration files, the working directory or a log file.
func (s Start) usedPathsInDataDir(m cluster.Member) (out []string) {
	config, _ := os.ReadFile(s.configFile()) // there may be none
	text := strings.Join(slices.Concat(s.argv, s.env, []string{s.shellText(), string(config)}), "\n")
	paths := s.Files()
	if dir, ok := s.onHost(s.dir); ok {
		paths = append(paths, filepath.Clean(dir))
	}
	if p := m.Run.Process; p != nil {
		paths = append(paths, p.Log)
	}
	for _, named := range regexp.MustCompile(`/[^\s"',=:;]+`).FindAllString(text, -1) {
		if p, ok := s.onHost(named); ok {
			paths = append(paths, filepath.Clean(p))
		}
	}
	within := func(path, dir string) bool { return strings.HasPrefix(path+"/", filepath.Clean(dir)+"/") }
	for _, p := range paths {
		if within(filepath.Dir(p), m.DataDir) && !within(p, filepath.Join(m.DataDir, "member")) && !within(p, m.WAL()) {
			out = append(out, p)
		}
	}
	slices.Sort(out)
	return slices.Compact(out)
}
