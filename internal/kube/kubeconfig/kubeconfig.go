// Package kubeconfig reads and renews kubeconfig files, with client-go's clientcmd. It connects to
// nothing and runs no credential plugin.
//
// A host's kubeconfig is always a single file, used with its current context. Only [Select] reads
// KUBECONFIG.
package kubeconfig

import (
	"cmp"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/clientcmd"
	clientcmdapi "k8s.io/client-go/tools/clientcmd/api"

	"github.com/salvor-project/salvor/internal/base/cluster"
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

// Read parses a kubeconfig without opening the files that it refers to. path is its location, which
// is used to resolve relative paths.
func Read(path string, b []byte) (Access, error) {
	config, err := parse(path, b)
	if err != nil {
		return Access{}, err
	}
	cluster, user := current(config)
	if cluster.Server == "" {
		return Access{}, i18n.Errorf("read kubeconfig %s: the current context has no server", path)
	}
	return Access{Server: cluster.Server, CA: cluster.CertificateAuthorityData, CAFile: cluster.CertificateAuthority,
		Client: user.ClientCertificateData, ClientFile: user.ClientCertificate}, nil
}

// Token returns the bearer token that is embedded in a kubeconfig's current context, or "" if it has none.
func Token(path string) (string, error) {
	config, err := parseFile(path)
	if err != nil {
		return "", err
	}
	_, user := current(config)
	return strings.TrimSpace(user.Token), nil
}

func parseFile(path string) (*clientcmdapi.Config, error) {
	b, err := os.ReadFile(path)
	if err != nil {
		return nil, i18n.Errorf("read kubeconfig: %w", err)
	}
	return parse(path, b)
}

// ForHost returns the client configuration in a host's kubeconfig, without its proxy. server, if set,
// replaces the kubeconfig's server. It refuses a kubeconfig that needs a credential plugin.
func ForHost(path, server string) (*rest.Config, error) {
	config, err := parseFile(path)
	if err != nil {
		return nil, err
	}
	cluster, user := current(config)
	dropOverridden(cluster, user)
	if user.Exec != nil || user.AuthProvider != nil {
		return nil, readError(path, i18n.Errorf("exec credential plugins are not run for a host's kubeconfig: use one with a client certificate, such as admin.conf"))
	}
	cluster.ProxyURL = ""
	var overrides clientcmd.ConfigOverrides
	if server != cluster.Server { // an override also drops tls-server-name, which belongs to the other address
		overrides.ClusterInfo.Server = server
	}
	out, err := clientcmd.NewNonInteractiveClientConfig(*config, "", &overrides, nil).ClientConfig()
	return out, readError(path, err)
}

// TrustedCAs returns the CA certificates with which a node verifies the API servers, in PEM.
func TrustedCAs(n cluster.Node) ([]byte, error) {
	config, err := ForNode(n, "")
	if err != nil {
		return nil, err
	}
	err = rest.LoadTLSFiles(config)
	return config.CAData, readError(n.Kubeconfig, err)
}

// parse decodes a kubeconfig and resolves its relative paths. The result has a current context.
func parse(path string, b []byte) (*clientcmdapi.Config, error) {
	config, err := clientcmd.Load(b)
	if err == nil {
		err = useContext(config, "")
	}
	if err != nil {
		return nil, readError(path, err)
	}
	cluster, user := current(config)
	files := append(clientcmd.GetClusterFileReferences(cluster), clientcmd.GetAuthInfoFileReferences(user)...)
	return config, clientcmd.ResolvePaths(files, filepath.Dir(path))
}

// useContext makes the named context the current one. An empty name keeps the current context, or
// selects the only one.
func useContext(config *clientcmdapi.Config, name string) error {
	config.CurrentContext = cmp.Or(name, config.CurrentContext)
	if config.CurrentContext == "" && len(config.Contexts) == 1 {
		config.CurrentContext = slices.Collect(maps.Keys(config.Contexts))[0]
	}
	switch context := config.Contexts[config.CurrentContext]; {
	case context != nil && context.Cluster != "":
		return nil
	case name != "":
		return i18n.Errorf("context %q does not exist or has no cluster", name)
	}
	return i18n.Errorf("no valid current-context is set")
}

// current returns the cluster and the user of the current context. Either is empty if it is not defined.
func current(config *clientcmdapi.Config) (*clientcmdapi.Cluster, *clientcmdapi.AuthInfo) {
	context := config.Contexts[config.CurrentContext]
	return cmp.Or(config.Clusters[context.Cluster], clientcmdapi.NewCluster()), cmp.Or(config.AuthInfos[context.AuthInfo], clientcmdapi.NewAuthInfo())
}

// dropOverridden clears the settings that others take precedence over. clientcmd would reject such a
// kubeconfig, although it has everything that is needed to connect.
func dropOverridden(cluster *clientcmdapi.Cluster, user *clientcmdapi.AuthInfo) {
	if len(cluster.CertificateAuthorityData) > 0 {
		cluster.CertificateAuthority = ""
	}
	if len(cluster.CertificateAuthorityData) > 0 || cluster.CertificateAuthority != "" {
		cluster.InsecureSkipTLSVerify = false
	}
	if len(user.ClientCertificateData) > 0 {
		user.ClientCertificate = ""
	}
	if len(user.ClientKeyData) > 0 {
		user.ClientKey = ""
	}
	user.Token = strings.TrimSpace(user.Token)
	if user.Token != "" || user.TokenFile != "" || user.ClientCertificate != "" || len(user.ClientCertificateData) > 0 {
		user.AuthProvider, user.Username, user.Password = nil, "", ""
	}
}

// readError adds the path to err, which may be nil. Some of clientcmd's errors quote a part of the file,
// such as tokens, keys or a proxy's password. That part is removed, because errors are stored in cases.
func readError(path string, err error) error {
	if err == nil {
		return nil
	}
	safe, _, _ := strings.Cut(err.Error(), " in list: ")
	safe, _, _ = strings.Cut(safe, ", value: ")
	if before, _, found := strings.Cut(safe, "'proxy-url'"); found {
		safe = before + "'proxy-url'"
	}
	if safe != err.Error() {
		return i18n.Errorf("read kubeconfig %s: %s", path, safe)
	}
	return i18n.Errorf("read kubeconfig %s: %w", path, err)
}
