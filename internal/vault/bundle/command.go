package bundle

import (
	"cmp"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// Command is the command line of a process.
type Command struct {
	// Image is empty for a unit.
	Image string
	Argv  []string
	// File returns the content of a file, given its path as the process sees it, or nil if the
	// file is missing.
	File func(path string) []byte
}

// Command returns a component's command line from its manifest or unit. Argv is empty if the
// bundle has neither. For a server, it has only the flags that the settings pass to the API server.
func (h Host) Command(c cluster.Component) Command {
	if h.Server != nil {
		return Command{Argv: h.Server.APIServerFlags, File: h.content}
	}
	if pod, err := staticpod.Read(h.content(c.StaticPod)); err == nil {
		main := pod.Main()
		return Command{Image: main.Image, Argv: main.Argv(), File: func(path string) []byte {
			hostPath, _ := main.OnHost(path)
			return h.content(cmp.Or(hostPath, path))
		}}
	}
	unit := strings.TrimSuffix(c.Systemd, ".service") + ".service"
	var lines, dropIns [][2]string
	for _, f := range h.Files { // sorted, so /etc comes first
		if filepath.Base(f.Path) == unit && lines == nil {
			lines = cmdline.Service(string(h.content(f.Path)))
		} else if filepath.Base(filepath.Dir(f.Path)) == unit+".d" && filepath.Ext(f.Path) == ".conf" {
			dropIns = append(dropIns, cmdline.Service(string(f.Data))...)
		}
	}
	start := cmdline.ReadStart(slices.Concat(lines, dropIns), cmdline.Specifiers(unit, h.Hostname))
	for _, file := range start.EnvFiles {
		start.Env = append(start.Env, cmdline.EnvFile(string(h.content(strings.TrimPrefix(file, "-"))))...)
	}
	return Command{Argv: cmdline.Expand(start.Argv, start.Env), File: h.content}
}

// content returns the content of a collected file, following symbolic links.
func (h Host) content(path string) []byte {
	for range 40 { // Linux's limit on symbolic links in a path
		path = filepath.Clean(path)
		i := slices.IndexFunc(h.Files, func(f File) bool { return strings.HasPrefix(path+"/", f.Path+"/") })
		if i < 0 {
			break
		}
		f := h.Files[i]
		if f.Link == "" {
			return f.Data
		}
		path = f.Link + path[len(f.Path):] // f is the file itself or one of its directories
		if !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(f.Path), path)
		}
	}
	return nil
}
