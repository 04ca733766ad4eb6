package protect

import (
	"bytes"
	"cmp"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/plan"
)

// keyPath returns the default path of a key file on this machine.
func (s *Setup) keyPath(name string) string { return filepath.Join(s.besideConfig("-keys"), name) }

// onHosts returns the path of a key file on the hosts.
func onHosts(name string) string { return filepath.Join(cluster.AgentDir, name) }

// agentDir returns the directory with the agents' files. An agent that the operator starts needs no
// root, so its files are with the operator's keys.
func (s *Setup) agentDir() string {
	if s.Mode() == cluster.AgentManual {
		return s.keyPath("agent")
	}
	return cluster.AgentDir
}

func (s *Setup) agentPath(name string) string { return filepath.Join(s.agentDir(), name) }

// AgentConfigPath returns the path of the agents' salvor.yaml.
func (s *Setup) AgentConfigPath() string { return s.agentPath("salvor.yaml") }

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
		if data := a.Files[s.agentPath(name)].Data; len(data) > 0 {
			if count[string(data)]++; count[string(data)] > count[string(key)] {
				key = data
			}
		}
	}
	return key
}

// disposableKeys returns the paths of an agent's keys that its removal deletes. A signing key or a passphrase
// cannot be replaced, so it is among them only if this machine has a copy.
func (s *Setup) disposableKeys(a plan.Agent) (paths []string) {
	for _, path := range a.Removable {
		name, own := filepath.Base(path), ""
		switch {
		case filepath.Dir(path) != s.agentDir() || path == s.AgentConfigPath():
			continue
		case name == signingKey:
			own = cmp.Or(s.Config.Vault, &cluster.Vault{}).SigningKey
		case name == passphraseFile:
			own = cmp.Or(s.Config.Vault, &cluster.Vault{}).PassphraseFile
		case name == agentKey || name == peerKey || name == webhookFile || strings.HasSuffix(name, credentialsSuffix):
			paths = append(paths, path)
			continue
		}
		if data, err := os.ReadFile(backup.Expand(own)); err == nil && own != path && bytes.Equal(data, a.Files[path].Data) {
			paths = append(paths, path)
		}
	}
	return paths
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
	if !errors.Is(err, fs.ErrNotExist) && filepath.Dir(*setting) != s.agentDir() {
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

// saveKeys writes the unsaved files.
func (s *Setup) saveKeys() error {
	if len(s.unsaved) > 0 {
		s.addKey(".gitignore", []byte("*\n")) // salvor.yaml is often kept in Git
	}
	for path, data := range s.unsaved {
		if err := s.saveKey(path, data); err != nil {
			return err
		}
	}
	return nil
}

// saveKey writes a key file. It first copies one that it replaces to PATH.old-TIME, since not every
// file system has hard links.
func (s *Setup) saveKey(path string, data []byte) error {
	if err := durable.MakeDir(filepath.Dir(path)); err != nil {
		return err
	}
	current, err := os.ReadFile(path)
	switch {
	case err == nil && bytes.Equal(current, data):
		return nil
	case path == backup.Expand(s.Config.Vault.Identity):
		return durable.NewFile(path, data, 0o600) // a recovery key is never overwritten
	case err == nil:
		if err := durable.WriteFile(path+".old-"+time.Now().UTC().Format("20060102T150405.000000Z"), current, 0o600); err != nil {
			return err
		}
	case !errors.Is(err, fs.ErrNotExist):
		return err
	}
	return durable.WriteFile(path, data, 0o600)
}
