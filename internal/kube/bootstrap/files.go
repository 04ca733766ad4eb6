package bootstrap

import (
	"bytes"
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
)

// The paths of the files that Salvor interprets; see File.Path.
const (
	ServerCA         = "tls/server-ca.crt"
	ServiceKey       = "tls/service.key"
	Passwd           = "cred/passwd"
	EncryptionConfig = "cred/encryption-config.json"
)

// paths maps the names in the stored data to the files' paths.
func paths() map[string]string {
	return map[string]string{
		"ETCDServerCA": "tls/etcd/server-ca.crt", "ETCDServerCAKey": "tls/etcd/server-ca.key",
		"ETCDPeerCA": "tls/etcd/peer-ca.crt", "ETCDPeerCAKey": "tls/etcd/peer-ca.key",
		"ServerCA": ServerCA, "ServerCAKey": "tls/server-ca.key",
		"ClientCA": "tls/client-ca.crt", "ClientCAKey": "tls/client-ca.key",
		"RequestHeaderCA": "tls/request-header-ca.crt", "RequestHeaderCAKey": "tls/request-header-ca.key",
		"ServiceKey": ServiceKey, "PasswdFile": Passwd, "IPSECKey": "cred/ipsec.psk",
		"EncryptionConfig": EncryptionConfig, "EncryptionHash": "cred/encryption-state.json",
	}
}

// FilePaths returns the sorted paths of all files that bootstrap data can contain; see File.Path.
func FilePaths() []string { return slices.Sorted(maps.Values(paths())) }

// Data is decrypted bootstrap data. It contains private keys.
type Data struct {
	// Files is sorted by path. It omits empty files, and those whose path Salvor does not know.
	Files []File
}

// File is a file that a server writes from the bootstrap data when it starts.
type File struct {
	// Path is relative to the directory "server" in the server's data directory.
	Path string
	// Modified is zero in data from releases before 1.22.
	Modified time.Time
	Content  []byte
}

// File returns the file with the given relative path.
func (d Data) File(path string) (File, bool) {
	for _, f := range d.Files {
		if f.Path == path {
			return f, true
		}
	}
	return File{}, false
}

// Encryption returns the keys with which the API server encrypts Secrets. It has none if the cluster
// does not encrypt them.
func (d Data) Encryption() (kube.Encryption, error) {
	f, ok := d.File(EncryptionConfig)
	if !ok {
		return kube.Encryption{}, nil
	}
	return kube.ReadEncryption(f.Content)
}

// Encryption opens the entries with one of the tokens, and returns the keys in them.
func (e Entries) Encryption(tokens ...string) (kube.Encryption, error) {
	d, err := e.Open(tokens...)
	if err != nil {
		return kube.Encryption{}, err
	}
	return d.Encryption()
}

// parse reads a JSON object that maps each name to a time and a content, or in the older format to
// just the content.
func parse(plain []byte) (Data, error) {
	var stored map[string]json.RawMessage
	if json.Unmarshal(plain, &stored) != nil {
		return Data{}, ErrDamaged
	}
	var d Data
	for name, path := range paths() {
		raw, ok := stored[name]
		if !ok {
			continue
		}
		var f struct {
			Timestamp time.Time
			Content   []byte
		}
		var into any = &f
		if bytes.HasPrefix(raw, []byte(`"`)) {
			into = &f.Content
		}
		if json.Unmarshal(raw, into) != nil {
			return Data{}, ErrDamaged
		}
		if len(f.Content) > 0 {
			d.Files = append(d.Files, File{Path: path, Modified: f.Timestamp, Content: f.Content})
		}
	}
	slices.SortFunc(d.Files, func(a, b File) int { return strings.Compare(a.Path, b.Path) })
	return d, nil
}
