package k3s

import (
	"encoding/json"
	"net/url"
	"slices"
	"strings"
)

// KnownServers returns the URL that the node joins, and those of the servers that it has cached
// (pkg/agent/loadbalancer/config.go in k3s).
func (s Settings) KnownServers() (urls []string) {
	if join := s.Value("server"); join != "" {
		urls = append(urls, strings.TrimSuffix(join, "/"))
	}
	for _, path := range s.Paths().AddressCaches {
		var cache struct{ ServerAddresses []string }
		_ = json.Unmarshal([]byte(s.content(path)), &cache) // k3s ignores an invalid file too
		for _, address := range cache.ServerAddresses {
			urls = append(urls, "https://"+address)
		}
	}
	return urls
}

// LoadBalancer returns the URL that a server joins, if its own certificate is valid for it too.
// Otherwise that URL is another server's, which may have been retired long ago.
func (s Settings) LoadBalancer() string {
	u, err := url.Parse(s.Value("server"))
	if err != nil || u.Host == "" || !slices.Contains(s.list("tls-san"), u.Hostname()) {
		return ""
	}
	return "https://" + u.Host
}
