package bundle

import (
	"bytes"
	"io"
	"maps"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/kube"
	"github.com/salvor-project/salvor/internal/kube/bootstrap"
)

// Data is what the etcd data reveals about its control plane. It contains secrets, so it is only
// used for comparison and never stored.
type Data struct {
	KubeSystemUID string            `json:"kubeSystemUID,omitempty"`
	Nodes         []kube.NodeInfo   `json:"nodes,omitempty"`
	Authorities   map[string]string `json:"authorities,omitempty"` // PEM, by ConfigMap and field
	Encrypted     []Encrypted       `json:"encrypted,omitempty"`   // one sample for each encryption key in use
	Tokens        []string          `json:"tokens,omitempty"`      // a sample of service account tokens
	Sealed        []Encrypted       `json:"sealed,omitempty"`      // a sample of encrypted Secrets, which may hold tokens
	Timeline      []byte            `json:"timeline,omitempty"`    // the agents' record of the current shipped log timeline
	Bootstrap     bootstrap.Entries `json:"bootstrap,omitempty"`   // the keys that a server token decrypts
}

// Encrypted is an encrypted etcd value, with the provider and key that encrypted it.
type Encrypted struct {
	Provider string `json:"provider"`
	KeyName  string `json:"keyName"`
	Key      string `json:"key"` // the etcd key
	Value    []byte `json:"value,omitempty"`
}

const (
	maxTokens        = 5
	maxSecretSamples = 50
	maxSample        = 64 << 10 // the largest value kept as a sample, in bytes
)

// Prefixes returns the key prefixes that a Reader needs from a running etcd.
func Prefixes() []string {
	return []string{kube.Root + "namespaces/kube-system", kube.Root + "configmaps/kube-system/", kube.Root + "secrets/", kube.Root + "minions/"}
}

// Reader builds Data from keys and values, which may arrive in any order.
type Reader struct{ data Data }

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
		r.addEncrypted(Encrypted{Provider: o.Provider, KeyName: o.KeyName, Key: string(key)}, value)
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
	case strings.HasPrefix(k, "secrets/") && len(d.Tokens) < maxTokens:
		if token, _ := kube.LegacyToken(value); token != "" {
			d.Tokens = append(d.Tokens, token)
		}
	case strings.HasPrefix(k, "minions/"):
		if n, err := kube.StoredNode(value); err == nil {
			d.Nodes = append(d.Nodes, n)
		}
	}
}

// addAuthorities records the CA certificates in the given fields of a ConfigMap.
func (r *Reader) addAuthorities(where string, value []byte, fields ...string) {
	data, err := kube.ConfigMap(value)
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
func (r *Reader) addEncrypted(e Encrypted, value []byte) {
	d := &r.data
	i := slices.IndexFunc(d.Encrypted, func(o Encrypted) bool { return o.Provider == e.Provider && o.KeyName == e.KeyName })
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
func (r *Reader) Data() Data {
	sort.Slice(r.data.Nodes, func(i, j int) bool { return r.data.Nodes[i].Name < r.data.Nodes[j].Name })
	return r.data
}

// Scanner searches a snapshot stream for the prefixes of encrypted values. It also sees deleted
// values, so a key that it finds but that the live data does not use is only a hint.
type Scanner struct {
	out   io.Writer
	tail  []byte
	found map[string]bool // "provider:key"
}

// NewScanner returns a Scanner that forwards all bytes to out.
func NewScanner(out io.Writer) *Scanner { return &Scanner{out: out, found: map[string]bool{}} }

const (
	encryptedMark = "k8s:enc:"
	maxMark       = 256 // the maximum length of provider, version and key name
)

// Write fails only if the underlying writer does. A prefix near the end of p is parsed in the next
// Write or in Found, once the bytes after it are available.
func (s *Scanner) Write(p []byte) (int, error) {
	n, err := s.out.Write(p)
	if len(s.tail) > 0 || n < maxMark { // a prefix may span two writes
		edge := append(s.tail, p[:min(n, maxMark)]...)
		s.scan(edge, len(edge)-maxMark)
		if n <= maxMark {
			s.tail = edge[max(0, len(edge)-maxMark):]
			return n, err
		}
	}
	s.scan(p[:n], n-maxMark)
	s.tail = append(s.tail[:0], p[n-maxMark:n]...)
	return n, err
}

// scan parses the prefixes that start before the given offset.
func (s *Scanner) scan(b []byte, before int) {
	for at := 0; ; {
		i := bytes.Index(b[at:], []byte(encryptedMark))
		if i < 0 || at+i >= before {
			return
		}
		at += i + len(encryptedMark)
		// PROVIDER:vN:NAME:
		parts := bytes.SplitN(b[at:min(len(b), at+maxMark)], []byte(":"), 4)
		if len(parts) == 4 && isPrintable(parts[0]) && len(parts[1]) == 2 && parts[1][0] == 'v' && isPrintable(parts[2]) {
			s.found[string(parts[0])+":"+string(parts[2])] = true
		}
	}
}

func isPrintable(b []byte) bool {
	return len(b) > 0 && !bytes.ContainsFunc(b, func(r rune) bool { return r <= ' ' || r > '~' })
}

// Found returns the encryption keys seen, as provider:key. Call it after the last Write.
func (s *Scanner) Found() []string {
	s.scan(s.tail, len(s.tail))
	return slices.Sorted(maps.Keys(s.found))
}
