// Package bundle handles the control plane's state outside etcd: CAs and keys, the encryption
// configuration, static pod manifests, systemd units and kubeconfigs. It collects these files on a
// host and stores them as a tar archive. It also checks that they match the etcd data, for example
// that the keys decrypt it and that it refers to the same CA. Collecting never modifies the host.
package bundle

import (
	"io/fs"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/host/distro"
	"github.com/salvor-project/salvor/internal/kube"
)

// File is a file collected from a host.
type File struct {
	Path     string      `json:"path"` // absolute path on the host
	Mode     fs.FileMode `json:"mode"` // permission bits
	UID      int         `json:"uid"`
	GID      int         `json:"gid"`
	Modified time.Time   `json:"modified"`
	Link     string      `json:"link,omitempty"` // the link target, if the file is a symbolic link
	Data     []byte      `json:"data,omitempty"`
}

// Host is the set of files collected from one host.
type Host struct {
	Name     string   `json:"name"`
	Hostname string   `json:"hostname,omitempty"`
	OS       string   `json:"os,omitempty"`
	Files    []File   `json:"files"`
	Images   []string `json:"images,omitempty"` // the images that static pod manifests use
	Missing  []Note   `json:"missing,omitempty"`
	// Authorities are the paths of the CA certificates that the control plane's own
	// configuration refers to.
	Authorities []string `json:"authorities,omitempty"`
	// Server is set if one process runs the host's whole control plane.
	Server *distro.ArchivedServer `json:"server,omitempty"`
}

// Note is a message, stored as a code and its arguments.
type Note struct {
	Code string            `json:"code"`
	Args map[string]string `json:"args,omitempty"`
}

// Note codes, with the names of their arguments. Package i18n has the messages.
const (
	MissingHost       = "bundle-host"             // host, why: the host was unreachable
	MissingPlane      = "bundle-no-control-plane" // no host has control plane files
	MissingFile       = "bundle-file"             // host, path, why
	MissingTooLarge   = "bundle-too-large"        // host, path
	MissingCA         = "bundle-authority-key"    // what, path: the CA's private key is missing
	WrongPair         = "bundle-key-pair"         // what, path: the key does not match the certificate
	WrongCA           = "bundle-authority"        // where: a CA in the etcd data is not in the bundle
	WrongAccountKey   = "bundle-account-key"      // no key verifies the service account tokens
	MissingEncryption = "bundle-encryption-key"   // provider, key
	WrongEncryption   = "bundle-encryption-wrong" // provider, key, object
	OutsideKMS        = "bundle-kms"              // key: it is kept in a key management service
	BadEncryption     = "bundle-encryption-bad"   // host, path, why: invalid encryption configuration
	MissingToken      = "bundle-token"            // id: no server token decrypts the bootstrap data
	DataUnread        = "bundle-data-unread"      // why: the etcd data could not be read for comparison
)

// note returns a Note. args alternate between names and values.
func note(code string, args ...string) Note {
	n := Note{Code: code, Args: map[string]string{}}
	for i := 0; i+1 < len(args); i += 2 {
		n.Args[args[i]] = args[i+1]
	}
	return n
}

// Bundle is the control plane files of all hosts.
type Bundle struct {
	Format  int             `json:"format"`
	Cluster string          `json:"cluster"` // the name in salvor.yaml
	Created time.Time       `json:"created"`
	Nodes   []kube.NodeInfo `json:"nodes,omitempty"` // from the etcd data
	Hosts   []Host          `json:"hosts"`
	Config  []byte          `json:"-"` // salvor.yaml
	// API is the API server's discovery data, as packed by api.Describe. It is empty if no API
	// server responded.
	API []byte `json:"-"`
}

// Format is the version of a bundle's index.
const Format = 1

// WithoutAbsent drops the notes about paths that are allowed to be missing: those listed in absent,
// and everything under them.
func WithoutAbsent(notes []Note, absent []string) []Note {
	mayBeAbsent := func(p string) bool {
		return slices.ContainsFunc(absent, func(a string) bool { return p == a || strings.HasPrefix(p, strings.TrimSuffix(a, "/")+"/") })
	}
	var kept []Note
	for _, n := range notes {
		planeMayBeAbsent := n.Code == MissingPlane && mayBeAbsent(kubernetesDir)
		pathMayBeAbsent := n.Args["path"] != "" && mayBeAbsent(n.Args["path"])
		if !planeMayBeAbsent && !pathMayBeAbsent {
			kept = append(kept, n)
		}
	}
	return kept
}

// find returns the matching files of all hosts, except symbolic links.
func (b Bundle) find(matches func(File) bool) []hostFile {
	var all []hostFile
	for _, h := range b.Hosts {
		for _, f := range h.Files {
			if f.Link == "" && matches(f) {
				all = append(all, hostFile{h.Name, f})
			}
		}
	}
	return all
}

type hostFile struct {
	host string
	File
}
