package config

import (
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/host/staticpod"
)

// pod is a static pod, as far as the configuration needs it.
type pod struct {
	file, name string
	// command is the first container's with variables replaced; that of the etcd in it
	// where a shell starts one.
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

// program is the name of what the pod runs.
func (p pod) program() string {
	if len(p.command) == 0 {
		return ""
	}
	return filepath.Base(p.command[0])
}

// outside gives the host's path of a path inside the pod; the same where no
// mount carries it.
func (p pod) outside(path string) string {
	on, _ := p.main.OnHost(path)
	return on
}

// settings are what the pod's etcd is told, as itself would see it.
func (p pod) settings(root string) (settings, error) {
	return combine(fromFlags(p.command[1:]), p.main.Env, "/", func(path string) ([]byte, error) {
		return os.ReadFile(filepath.Join(root, p.outside(path)))
	})
}

// onHost gives settings with their paths as the host knows them.
func (p pod) onHost(s settings) settings {
	for name, value := range s {
		if filepath.IsAbs(value) {
			s[name] = p.outside(value)
		}
	}
	return s
}
