package distro

import (
	"bytes"
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// k3sInstance is the Server of k3s.
type k3sInstance struct {
	root     string
	settings k3s.Settings
	// paths follow from salvor.yaml, so they are known even if the unit is gone.
	paths k3s.Paths
}

func (k3sServer) ReadServer(root string, m cluster.Member) (Server, error) {
	s, err := k3s.OfMember(root, m)
	return k3sInstance{root, s, k3s.PathsOf(m)}, err
}

func (s k3sInstance) TokenFile() string { return s.settings.Paths().Token }

func (s k3sInstance) Tokens() (values []string) {
	tokens := k3s.SavedTokens(s.root, s.paths)
	if s.settings.Role == k3s.Server {
		tokens = append(s.settings.Tokens(), tokens...)
	}
	for _, t := range tokens {
		values = append(values, t.Value)
	}
	return values
}

func (s k3sInstance) Prepare(goal ServerGoal) ([]FileChange, error) {
	changes, err := s.settingChanges(goal)
	if err != nil {
		return nil, err
	}
	if goal.Rebuilt {
		// The members start together, so their initial corruption checks would wait 15s for each other.
		// They were built from one image, and verification compares their hashes.
		changes = append(changes, FileChange{Path: s.firstStartPath(), Public: true, Content: []byte("etcd-arg+: [experimental-initial-corrupt-check=false]\n")})
	}
	changes = s.withMainFile(changes)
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

func (s k3sInstance) firstStartPath() string {
	return filepath.Join(s.settings.DropInDir(), "zz-salvor-first-start.yaml")
}

func (s k3sInstance) FirstStartFile() string {
	if !slices.Contains(s.settings.Files, s.firstStartPath()) {
		return ""
	}
	return s.firstStartPath()
}

// bootstrapChanges makes the CAs and keys on disk those of the cluster. k3s exits if one differs and is
// newer, and creates new CAs if their directory is missing. A server that joins downloads them.
func (s k3sInstance) bootstrapChanges(goal ServerGoal) (changes []FileChange) {
	dir := s.settings.Paths().Server
	if goal.Joins {
		for _, path := range bootstrap.FilePaths() {
			changes = append(changes, FileChange{Path: filepath.Join(dir, path)})
		}
	}
	for _, f := range goal.Bootstrap.Files {
		path := filepath.Join(dir, f.Path)
		if current, _ := os.ReadFile(path); !bytes.Equal(current, f.Content) { // an unreadable file differs
			changes = append(changes, FileChange{Path: path, Content: f.Content, Modified: f.Modified})
		}
	}
	return changes
}

// settingChanges puts the token and the server to join in place. It prefers drop-ins to editing
// the operator's files. It sets token-file, which overrides a token even on the command line.
func (s k3sInstance) settingChanges(goal ServerGoal) (changes []FileChange, err error) {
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
		changes = append(changes, s.dropIn("token-file", file))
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
	return append(changes, s.dropIn("server", goal.JoinURL)), nil
}

const k3sFileHeader = "# Written by salvor recover.\n"

// dropIn sets one flag in a file that is read last.
func (s k3sInstance) dropIn(name, value string) FileChange {
	path := filepath.Join(s.settings.DropInDir(), "zz-salvor-"+name+".yaml")
	return FileChange{Path: path, Public: true, Content: fmt.Appendf(nil, "%s%s: %q\n", k3sFileHeader, name, value)}
}

// withMainFile adds a missing config.yaml if changes has a drop-in, which older releases would otherwise
// ignore. The file is private, because operators put tokens and S3 keys into it.
func (s k3sInstance) withMainFile(changes []FileChange) []FileChange {
	hasDropIn := slices.ContainsFunc(changes, func(c FileChange) bool { return filepath.Dir(c.Path) == s.settings.DropInDir() })
	if !hasDropIn || slices.Contains(s.settings.Files, s.settings.ConfigFile) {
		return changes
	}
	return append(changes, FileChange{Path: s.settings.ConfigFile, Content: []byte(k3sFileHeader)})
}
