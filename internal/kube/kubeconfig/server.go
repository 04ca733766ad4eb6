package kubeconfig

import (
	"cmp"
	"net/url"

	"k8s.io/client-go/tools/clientcmd"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// WithServer returns the content of a host's kubeconfig with another server. The certificate is still verified
// for the earlier name: a load balancer passes TLS through, so every API server has that one.
func WithServer(path, server string) ([]byte, error) {
	config, err := parseFile(path)
	if err != nil {
		return nil, err
	}
	cluster, _ := current(config)
	earlier, err := url.Parse(cluster.Server)
	if err != nil || earlier.Hostname() == "" {
		return nil, i18n.Errorf("read kubeconfig %s: the current context has no server", path)
	}
	cluster.Server, cluster.TLSServerName = server, cmp.Or(cluster.TLSServerName, earlier.Hostname())
	return clientcmd.Write(*config)
}
