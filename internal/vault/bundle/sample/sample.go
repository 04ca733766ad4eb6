// Package sample picks from etcd's keys and values the data that a bundle is checked against. It does no I/O.
package sample

import (
	"bytes"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
	"github.com/salvor-project/salvor/internal/kube/typed"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

const (
	maxSecretSamples = 50
	maxSample        = 64 << 10 // the largest value kept as a sample, in bytes
)

// Prefixes returns the key prefixes that a Reader needs from a running etcd.
func Prefixes() []string {
	return []string{kube.Root + "namespaces/kube-system", kube.Root + "configmaps/kube-system/", kube.Root + "secrets/", kube.Root + "minions/"}
}

// Reader builds bundle.Data from keys and values, which may arrive in any order.
type Reader struct{ data bundle.Data }

// Add processes a key and its value. It retains neither slice.
func (r *Reader) Add(key, value []byte) {
	d := &r.data
	if bytes.HasPrefix(key, []byte(bootstrap.Prefix)) {
		if d.Bootstrap == nil {
			d.Bootstrap = bootstrap.Entries{}
		}
		d.Bootstrap.Add(string(key), value)
		return
	}
	o, err := kube.Decode(string(key), value)
	if err != nil {
		return // reporting undecodable values is the job of the snapshot check
	}
	if o.Encoding == kube.Encrypted {
		r.addEncrypted(bundle.Encrypted{Provider: o.Provider, KeyName: o.KeyName, Key: string(key)}, value)
		return
	}
	k := strings.TrimPrefix(string(key), kube.Root)
	switch {
	case k == "namespaces/kube-system":
		d.KubeSystemUID = o.UID
	case k == "configmaps/kube-system/kube-root-ca.crt":
		r.addAuthorities(k, value, "ca.crt")
	case k == "configmaps/kube-system/extension-apiserver-authentication":
		r.addAuthorities(k, value, "client-ca-file", "requestheader-client-ca-file")
	case strings.HasPrefix(k, "secrets/") && len(d.Tokens) < bundle.MaxTokens:
		if token, _ := typed.LegacyToken(value); token != "" {
			d.Tokens = append(d.Tokens, token)
		}
	case strings.HasPrefix(k, "minions/"):
		if n, err := typed.StoredNode(value); err == nil {
			d.Nodes = append(d.Nodes, n)
		}
	}
}

// addAuthorities records the CA certificates in the given fields of a ConfigMap.
func (r *Reader) addAuthorities(where string, value []byte, fields ...string) {
	data, err := typed.ConfigMap(value)
	if err != nil {
		return
	}
	if r.data.Authorities == nil {
		r.data.Authorities = map[string]string{}
	}
	for _, f := range fields {
		if data[f] != "" {
			r.data.Authorities[where+"#"+f] = data[f]
		}
	}
}

// addEncrypted keeps one sample value for each encryption key, and a limited number of Secrets.
func (r *Reader) addEncrypted(e bundle.Encrypted, value []byte) {
	d := &r.data
	i := slices.IndexFunc(d.Encrypted, func(o bundle.Encrypted) bool { return o.Provider == e.Provider && o.KeyName == e.KeyName })
	fitsSample := len(value) <= maxSample
	if i < 0 {
		d.Encrypted = append(d.Encrypted, e)
		i = len(d.Encrypted) - 1
	}
	if fitsSample && d.Encrypted[i].Value == nil {
		d.Encrypted[i].Key, d.Encrypted[i].Value = e.Key, bytes.Clone(value)
	}
	if fitsSample && strings.HasPrefix(e.Key, kube.Root+"secrets/") && len(d.Sealed) < maxSecretSamples {
		e.Value = bytes.Clone(value)
		d.Sealed = append(d.Sealed, e)
	}
}

// Data returns what has been read so far.
func (r *Reader) Data() bundle.Data {
	sort.Slice(r.data.Nodes, func(i, j int) bool { return r.data.Nodes[i].Name < r.data.Nodes[j].Name })
	return r.data
}
