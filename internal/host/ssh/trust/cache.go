package trust

import (
	"bytes"
	"os"
	"slices"
	"sync"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// latest is the most recent result of Read. Each connection keeps its Hosts, so separate copies would
// take memory that is quadratic in the number of hosts.
var latest struct { // a cache that is compared with the files on every use
	sync.Mutex
	files    []string
	contents [][]byte
	hosts    *Hosts
}

// Read reads known_hosts files, which must exist. It parses them again only if they have changed.
func Read(files ...string) (*Hosts, error) {
	var contents [][]byte
	for _, name := range files {
		b, err := os.ReadFile(name)
		if err != nil {
			return nil, i18n.Errorf("read known host keys: %w", err)
		}
		contents = append(contents, b)
	}
	latest.Lock()
	defer latest.Unlock()
	if latest.hosts != nil && slices.Equal(files, latest.files) && slices.EqualFunc(contents, latest.contents, bytes.Equal) {
		return latest.hosts, nil
	}
	hosts, err := parse(files, contents)
	latest.files, latest.contents, latest.hosts = slices.Clone(files), contents, hosts
	return hosts, err
}
