package remedy

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/logscan"
)

// makeExecutable restores the execute bits of the programs that an error names, such as runc.
func (d *draft) makeExecutable(p cluster.Program) {
	for _, name := range logscan.NotExecuted(d.evidence(p)) {
		path, mode := d.withoutExecuteBits(name)
		if path == "" || slices.ContainsFunc(d.Commands, func(c cluster.HostCommand) bool { return slices.Contains(c.Run, path) }) {
			continue
		}
		d.run(p, i18n.Textf("make %s executable", path),
			cluster.HostCommand{Run: []string{"chmod", "a+x", path}, Undo: []string{"chmod", fmt.Sprintf("%o", mode), path}})
	}
}

// withoutExecuteBits finds the file that systemd's services would run under a name if it were executable.
// It returns "" if another one is, or if anyone can write to it.
func (d *draft) withoutExecuteBits(name string) (path string, mode os.FileMode) {
	dirs := []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}
	if filepath.IsAbs(name) {
		dirs = []string{"/"}
	}
	for _, dir := range dirs {
		info, err := os.Stat(d.host.Path(filepath.Join(dir, name)))
		switch {
		case err != nil || !info.Mode().IsRegular():
		case info.Mode()&0o113 != 0:
			return "", 0
		case path == "":
			path, mode = filepath.Join(dir, name), info.Mode().Perm()
		}
	}
	return path, mode
}
