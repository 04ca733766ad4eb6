package bundle

import (
	"bytes"
	"io"
	"maps"
	"slices"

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

// MaxTokens is the number of service account tokens that are sampled and checked.
const MaxTokens = 5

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
