// Package kubeconfig reads and renews kubeconfig files. It connects to nothing.
package kubeconfig

import (
	"bytes"
	"encoding/base64"
	"errors"
	"os"
	"path/filepath"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Access is the server and the certificates of a kubeconfig's current context. It never contains a
// private key or a token.
type Access struct {
	Server string
	// CA and Client are the embedded PEM certificates. They are empty if the kubeconfig has none, or
	// refers to files instead (CAFile, ClientFile).
	CA, Client         []byte
	CAFile, ClientFile string
}

type kubeconfig struct {
	CurrentContext string `yaml:"current-context"`
	Clusters       []struct {
		Name    string `yaml:"name"`
		Cluster struct {
			Server string `yaml:"server"`
			CA     string `yaml:"certificate-authority"`
			CAData string `yaml:"certificate-authority-data"`
		} `yaml:"cluster"`
	} `yaml:"clusters"`
	Contexts []struct {
		Name    string `yaml:"name"`
		Context struct {
			Cluster string `yaml:"cluster"`
			User    string `yaml:"user"`
		} `yaml:"context"`
	} `yaml:"contexts"`
	Users []struct {
		Name string `yaml:"name"`
		User struct {
			Cert     string `yaml:"client-certificate"`
			CertData string `yaml:"client-certificate-data"`
		} `yaml:"user"`
	} `yaml:"users"`
}

// Read parses a kubeconfig (k8s.io/client-go tools/clientcmd/api/v1). path is its
// location, which is used to resolve relative paths.
func Read(path string, b []byte) (Access, error) {
	var k kubeconfig
	if err := yaml.Unmarshal(b, &k); err != nil {
		return Access{}, i18n.Errorf("read kubeconfig %s: %w", path, err)
	}
	cluster, user := k.current()
	if cluster == "" {
		return Access{}, i18n.Errorf("read kubeconfig %s: no valid current-context is set", path)
	}
	a, found := Access{}, false
	var err error
	for _, c := range k.Clusters {
		if c.Name == cluster {
			found = true
			a.Server, a.CAFile = c.Cluster.Server, resolvePath(path, c.Cluster.CA)
			a.CA, err = decodePEM(c.Cluster.CAData, err)
		}
	}
	for _, u := range k.Users {
		if u.Name == user {
			a.ClientFile = resolvePath(path, u.User.Cert)
			a.Client, err = decodePEM(u.User.CertData, err)
		}
	}
	switch {
	case err != nil:
		return a, i18n.Errorf("read kubeconfig %s: %w", path, err)
	case !found || a.Server == "":
		return a, i18n.Errorf("read kubeconfig %s: the current context has no server", path)
	}
	return a, nil
}

// current returns the cluster and the user of the current context.
func (k kubeconfig) current() (cluster, user string) {
	for _, c := range k.Contexts {
		if c.Name == k.CurrentContext || k.CurrentContext == "" && len(k.Contexts) == 1 {
			cluster, user = c.Context.Cluster, c.Context.User
		}
	}
	return cluster, user
}

func decodePEM(data string, before error) ([]byte, error) {
	if data == "" {
		return nil, before
	}
	b, err := base64.StdEncoding.DecodeString(data)
	if err != nil {
		return nil, errors.Join(before, i18n.Errorf("invalid base64 in an embedded certificate: %w", err))
	}
	return b, before
}

func resolvePath(path, file string) string {
	if file == "" || filepath.IsAbs(file) {
		return file
	}
	return filepath.Join(filepath.Dir(path), file)
}

// Renew returns the kubeconfig b with a new client certificate and private key, both PEM,
// for the user of its current context. Everything else is preserved, including comments.
func Renew(path string, b, cert, key []byte) ([]byte, error) {
	var k kubeconfig
	var doc yaml.Node
	if err := errors.Join(yaml.Unmarshal(b, &k), yaml.Unmarshal(b, &doc)); err != nil {
		return nil, i18n.Errorf("read kubeconfig %s: %w", path, err)
	}
	_, user := k.current()
	var certAt, keyAt *yaml.Node
	for _, u := range entries(child(&doc, "users")) {
		if name := child(u, "name"); name != nil && name.Value == user {
			certAt, keyAt = child(child(u, "user"), "client-certificate-data"), child(child(u, "user"), "client-key-data")
		}
	}
	if certAt == nil || keyAt == nil {
		return nil, i18n.Errorf("renew kubeconfig %s: the current user has no embedded certificate and key", path)
	}
	out := b
	for _, r := range []struct {
		at *yaml.Node
		is []byte
	}{{certAt, cert}, {keyAt, key}} {
		old, now := []byte(r.at.Value), base64.StdEncoding.EncodeToString(r.is)
		if len(old) == 0 || bytes.Count(out, old) != 1 {
			// The value is folded across lines or appears twice, so re-encode the whole document.
			certAt.SetString(base64.StdEncoding.EncodeToString(cert))
			keyAt.SetString(base64.StdEncoding.EncodeToString(key))
			return yaml.Marshal(&doc)
		}
		out = bytes.Replace(out, old, []byte(now), 1)
	}
	return out, nil
}

// child returns the value of key in a YAML mapping, or nil.
func child(n *yaml.Node, key string) *yaml.Node {
	if n != nil && n.Kind == yaml.DocumentNode && len(n.Content) == 1 {
		n = n.Content[0]
	}
	if n == nil || n.Kind != yaml.MappingNode {
		return nil
	}
	for i := 0; i+1 < len(n.Content); i += 2 {
		if n.Content[i].Value == key {
			return n.Content[i+1]
		}
	}
	return nil
}

func entries(n *yaml.Node) []*yaml.Node {
	if n == nil || n.Kind != yaml.SequenceNode {
		return nil
	}
	return n.Content
}

// Server returns the server URL of a kubeconfig's current context.
func Server(path string) (string, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return "", i18n.Errorf("read kubeconfig: %w", err)
	}
	a, err := Read(path, b)
	return a.Server, err
}
