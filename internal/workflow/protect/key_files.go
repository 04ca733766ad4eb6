package protect

import (
	"bytes"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// keyPath returns the default path of a key file on this machine.
func (s *Setup) keyPath(name string) string { return filepath.Join(s.besideConfig("-keys"), name) }

// onHosts returns the path of a key file on the hosts.
func onHosts(name string) string { return filepath.Join(cluster.AgentDir, name) }

func absolute(path string) string {
	if abs, err := filepath.Abs(backup.Expand(path)); err == nil && path != "" {
		return abs
	}
	return path
}

// installedKey returns the content that most agents have for a key file, or nil if none has it.
func (s *Setup) installedKey(name string) (key []byte) {
	count := map[string]int{}
	for _, a := range s.agents {
		if data := a.Files[onHosts(name)].Data; len(data) > 0 {
			if count[string(data)]++; count[string(data)] > count[string(key)] {
				key = data
			}
		}
	}
	return key
}

// addKey adds a file for Save to write, and returns its path.
func (s *Setup) addKey(name string, data []byte) string {
	s.unsaved[s.keyPath(name)] = data
	return s.keyPath(name)
}

// readKey returns the content of the file that a setting names. If the operator has no such file, it uses
// the agents' or else one at the default path, and updates the setting.
func (s *Setup) readKey(name string, setting *string) ([]byte, error) {
	if data := s.unsaved[*setting]; data != nil {
		return data, nil
	}
	data, err := os.ReadFile(backup.Expand(*setting))
	if !errors.Is(err, fs.ErrNotExist) && filepath.Dir(*setting) != cluster.AgentDir {
		return data, err
	}
	if installed := s.installedKey(name); installed != nil {
		*setting = s.addKey(name, installed)
		return installed, nil
	}
	if data, err := os.ReadFile(s.keyPath(name)); err == nil {
		*setting = s.keyPath(name)
		return data, nil
	}
	return nil, i18n.Errorf("%s: %w", *setting, fs.ErrNotExist)
}

// saveKeys writes the unsaved files. It keeps one that it replaces as PATH.old-TIME.
func (s *Setup) saveKeys() error {
	if len(s.unsaved) > 0 {
		s.addKey(".gitignore", []byte("*\n")) // salvor.yaml is often kept in Git
	}
	for path, data := range s.unsaved {
		if current, err := os.ReadFile(path); err == nil && bytes.Equal(current, data) {
			continue
		}
		write := durable.WriteFile
		if path == backup.Expand(s.Config.Vault.Identity) {
			write = durable.NewFile // a recovery key is never overwritten
		}
		if err := durable.MakeDir(filepath.Dir(path)); err != nil {
			return err
		}
		if err := os.Link(path, path+".old-"+time.Now().UTC().Format("20060102T150405.000000Z")); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
		if err := write(path, data, 0o600); err != nil {
			return err
		}
	}
	return nil
}
