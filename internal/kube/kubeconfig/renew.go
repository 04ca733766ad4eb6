package kubeconfig

import (
	"bytes"
	"encoding/base64"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Renew returns the kubeconfig b with a new client certificate and private key, both PEM,
// for the user of its current context. Everything else is preserved, including comments.
func Renew(path string, b, cert, key []byte) ([]byte, error) {
	config, err := parse(path, b)
	if err != nil {
		return nil, err
	}
	var doc yaml.Node
	if err := yaml.Unmarshal(b, &doc); err != nil {
		return nil, readError(path, err)
	}
	user := config.Contexts[config.CurrentContext].AuthInfo
	var certNode, keyNode *yaml.Node
	for _, u := range sequenceItems(child(&doc, "users")) {
		if name := child(u, "name"); name != nil && name.Value == user {
			certNode, keyNode = child(child(u, "user"), "client-certificate-data"), child(child(u, "user"), "client-key-data")
		}
	}
	if certNode == nil || keyNode == nil {
		return nil, i18n.Errorf("renew kubeconfig %s: the current user has no embedded certificate and key", path)
	}
	out := b
	for _, r := range []struct {
		at *yaml.Node
		is []byte
	}{{certNode, cert}, {keyNode, key}} {
		old, encoded := []byte(r.at.Value), base64.StdEncoding.EncodeToString(r.is)
		if len(old) == 0 || bytes.Count(out, old) != 1 {
			// The value is folded across lines or appears twice, so re-encode the whole document.
			certNode.SetString(base64.StdEncoding.EncodeToString(cert))
			keyNode.SetString(base64.StdEncoding.EncodeToString(key))
			return yaml.Marshal(&doc)
		}
		out = bytes.Replace(out, old, []byte(encoded), 1)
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

func sequenceItems(n *yaml.Node) []*yaml.Node {
	if n == nil || n.Kind != yaml.SequenceNode {
		return nil
	}
	return n.Content
}
