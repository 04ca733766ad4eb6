package discover

import (
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// pod holds the parts of a static pod that discovery needs.
type pod struct {
	file, name string
	// command is the main container's command, with variables expanded. If a shell starts etcd, it is
	// etcd's command.
	command []string
	main    staticpod.Container
}

func readPod(path string) (pod, error) {
	b, err := staticpod.ReadFile(path)
	if err != nil {
		return pod{}, err
	}
	read, err := staticpod.Read(b)
	if err != nil {
		return pod{}, err
	}
	p := pod{file: path, name: read.Name, main: read.Main()}
	p.command = p.main.Argv()
	if inner := cmdline.InsideShell(p.command, p.main.Env); inner != nil {
		p.command = inner
	}
	return p, nil
}

// program returns the name of the binary that the pod runs.
func (p pod) program() string {
	if len(p.command) == 0 {
		return ""
	}
	return filepath.Base(p.command[0])
}

// hostPath maps a path in the container to the host. It returns the path unchanged if it is not on
// a mount.
func (p pod) hostPath(path string) string {
	on, _ := p.main.OnHost(path)
	return on
}

// settings returns the pod's etcd settings, with paths as seen in the container.
func (p pod) settings(root string) (settings, error) {
	return combine(fromFlags(p.command[1:]), p.main.Env, "/", func(path string) ([]byte, error) {
		return os.ReadFile(filepath.Join(root, p.hostPath(path)))
	})
}

// onHost maps the paths in s to the host, in place.
func (p pod) onHost(s settings) settings {
	for name, value := range s {
		if filepath.IsAbs(value) {
			s[name] = p.hostPath(value)
		}
	}
	return s
}
