package distro

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// EmbeddedServer is the server on this host that contains an embedded member.
type EmbeddedServer struct{ settings k3s.Settings }

// ReadServer reads the settings of an embedded member's server.
func ReadServer(m cluster.Member) (EmbeddedServer, error) {
	s, err := k3s.OfMember("", m)
	return EmbeddedServer{s}, err
}

// TokenFile returns the file in which the server saves its token.
func (s EmbeddedServer) TokenFile() string { return s.settings.Paths().Token }

// Token returns the token with the given ID, if the host has it.
func (s EmbeddedServer) Token(id string) (string, bool) {
	for _, t := range s.settings.Tokens() {
		if bootstrap.TokenID(t.Value) == id {
			return t.Value, true
		}
	}
	return "", false
}

// ServerGoal is what a server is to start with.
type ServerGoal struct {
	Token string
	// Bootstrap is the bootstrap data in the member's data dir. It is empty if that is unknown.
	Bootstrap bootstrap.Data
	// Rebuilt is true if the data dir is new, and Joins if there is none.
	Rebuilt, Joins bool
	// JoinURL, if set, replaces the server that the settings name.
	JoinURL string
}

// FileChange is the new content of a file. If Content is nil, the file is set aside.
type FileChange struct {
	Path    string
	Content []byte
	// Modified, if not zero, is the modification time that the file must have.
	Modified time.Time
}

// Prepare returns the changes that a stopped server needs to reach a goal. They must be made in order:
// after an interruption, Prepare then returns the remaining ones.
func (s EmbeddedServer) Prepare(goal ServerGoal) ([]FileChange, error) {
	changes, err := s.settingChanges(goal)
	if err != nil {
		return nil, err
	}
	if goal.Rebuilt {
		// The members start together, so their initial corruption checks would wait 15s for each other.
		// They were built from one image, and verification compares their hashes.
		changes = append(changes, FileChange{Path: s.firstStartFile(), Content: []byte("etcd-arg+: [experimental-initial-corrupt-check=false]\n")})
	}
	p, outdated := s.settings.Paths(), s.bootstrapChanges(goal)
	var aside []string
	if len(outdated) > 0 { // k3s issues its other certificates again if their CA has changed
		aside = append(aside, p.DynamicCert, filepath.Join(p.Agent, "client-kubelet.crt"))
	}
	if goal.Rebuilt || goal.Joins {
		aside = slices.Concat(aside, p.AddressCaches, []string{p.Tombstone, p.ResetFlag})
	}
	for _, path := range aside {
		changes = append(changes, FileChange{Path: path})
	}
	return append(changes, outdated...), nil
}

func (s EmbeddedServer) firstStartFile() string {
	return filepath.Join(s.settings.DropInDir(), "zz-salvor-first-start.yaml")
}

// FirstStartFile returns the file with the settings for the first start of a rebuilt member, or "" if
// there is none. It must be removed after that start.
func FirstStartFile(m cluster.Member) string {
	if !m.Embedded() {
		return ""
	}
	s, _ := ReadServer(m) // the files are listed even if one is invalid
	if !slices.Contains(s.settings.Files, s.firstStartFile()) {
		return ""
	}
	return s.firstStartFile()
}

// bootstrapChanges makes the CAs and keys on disk those of the cluster. k3s exits if one differs and is
// newer, and creates new CAs if their directory is missing. A server that joins downloads them.
func (s EmbeddedServer) bootstrapChanges(goal ServerGoal) (changes []FileChange) {
	dir := s.settings.Paths().Server
	if goal.Joins {
		for _, path := range bootstrap.FilePaths() {
			changes = append(changes, FileChange{Path: filepath.Join(dir, path)})
		}
	}
	for _, f := range goal.Bootstrap.Files {
		path := filepath.Join(dir, f.Path)
		if current, _ := os.ReadFile(path); !bytes.Equal(current, f.Content) { // an unreadable file differs
			changes = append(changes, FileChange{path, f.Content, f.Modified})
		}
	}
	return changes
}

// settingChanges puts the token and the server to join in place. It prefers drop-ins to editing
// the operator's files. It sets token-file, which overrides a token even on the command line.
func (s EmbeddedServer) settingChanges(goal ServerGoal) (changes []FileChange, err error) {
	writeToken := func(path string) {
		if current, _ := os.ReadFile(path); bootstrap.TokenID(string(current)) != bootstrap.TokenID(goal.Token) {
			changes = append(changes, FileChange{Path: path, Content: []byte(goal.Token + "\n")})
		}
	}
	writeToken(s.TokenFile())
	configured := s.settings.Value("token")
	usesSaved := configured == "" && !goal.Joins // a server that joins ignores the saved token
	switch file := s.settings.Path("token-file"); {
	case file != "":
		writeToken(file)
	case !usesSaved && bootstrap.TokenID(configured) != bootstrap.TokenID(goal.Token):
		file = filepath.Join(filepath.Dir(s.settings.ConfigFile), "salvor-token")
		writeToken(file)
		changes = append(changes, s.dropIn("token-file", file)...)
	}
	current := s.settings.Get("server")
	switch {
	case goal.Joins && cmp.Or(goal.JoinURL, current.Value) == "":
		return nil, i18n.Errorf("the settings name no server to join, so this one would create an empty cluster; set `server` in %s", s.settings.ConfigFile)
	case goal.JoinURL == "" || goal.JoinURL == current.Value:
		return changes, nil
	case current.Origin == k3s.FromFlag: // no drop-in can override it
		unit, _ := os.ReadFile(current.File) // an unreadable file does not contain the URL
		if !bytes.Contains(unit, []byte(current.Value)) {
			return nil, i18n.Errorf("%s passes --server %s, which cannot be joined now; change it to %s", current.File, current.Value, goal.JoinURL)
		}
		return append(changes, FileChange{Path: current.File, Content: bytes.ReplaceAll(unit, []byte(current.Value), []byte(goal.JoinURL))}), nil
	}
	return append(changes, s.dropIn("server", goal.JoinURL)...), nil
}

// dropIn sets one flag in a file that is read last. Older releases ignore it without a main file.
func (s EmbeddedServer) dropIn(name, value string) (changes []FileChange) {
	const header = "# Written by salvor recover.\n"
	if !slices.Contains(s.settings.Files, s.settings.ConfigFile) {
		changes = append(changes, FileChange{Path: s.settings.ConfigFile, Content: []byte(header)})
	}
	path := filepath.Join(s.settings.DropInDir(), "zz-salvor-"+name+".yaml")
	return append(changes, FileChange{Path: path, Content: fmt.Appendf(nil, "%s%s: %q\n", header, name, value)})
}
