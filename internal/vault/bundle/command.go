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
	// File reads one by the path that the process has for it; nil if it is missing.
	File func(path string) []byte
}

// Command reads a component's from its manifest or unit; it has no words where there is neither.
func (h Host) Command(c cluster.Component) Command {
	if pod, err := staticpod.Read(h.content(c.StaticPod)); err == nil {
		return Command{pod.Main().Image, pod.Main().Argv(), func(path string) []byte { on, _ := pod.Main().OnHost(path); return h.content(cmp.Or(on, path)) }}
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
	return Command{"", cmdline.Expand(start.Argv, start.Env), h.content}
}

// content reads a file of a bundle, through its links.
func (h Host) content(path string) []byte {
	for range 40 {
		path = filepath.Clean(path)
		i := slices.IndexFunc(h.Files, func(f File) bool { return strings.HasPrefix(path+"/", f.Path+"/") })
		if i < 0 {
			break
		}
		f := h.Files[i]
		if f.Link == "" {
			return f.Data
		}
		if path = f.Link + path[len(f.Path):]; !filepath.IsAbs(path) {
			path = filepath.Join(filepath.Dir(f.Path), path)
		}
	}
	return nil
}
