package distro

import (
	"cmp"
	"encoding/base64"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/kube"
)

// Snapshots describes the snapshots that the server of an embedded member takes itself. It includes
// secrets, so never print it.
type Snapshots struct {
	// Dir is the directory to which the server writes them.
	Dir string
	// Tokens are the server tokens on the host.
	Tokens []string
	// Uploaded is true if the server also copies them to a Bucket.
	Uploaded bool

	root     string
	settings k3s.Settings
}

// SnapshotsOf reads the settings of an embedded member's server. It uses the defaults for those that
// are unreadable, which the member's facts report.
func SnapshotsOf(root string, m cluster.Member) Snapshots {
	settings, _ := k3s.OfMember(root, m)
	paths := k3s.PathsOf(m)
	s := Snapshots{Dir: filepath.Join(paths.DB, "snapshots"), Uploaded: settings.Bool("etcd-s3"), root: root, settings: settings}
	tokens := k3s.SavedTokens(root, paths)
	if settings.Role == k3s.Server {
		s.Dir, tokens = settings.SnapshotDir(), append(settings.Tokens(), tokens...)
	}
	for _, t := range tokens {
		s.Tokens = append(s.Tokens, t.Value)
	}
	return s
}

// Bucket is the S3 location of a server's snapshots, with its credentials.
type Bucket struct {
	Endpoint, Region, Name, Folder     string
	AccessKey, SecretKey, SessionToken string
	// CA holds the endpoint's CA certificates, in PEM.
	CA                           string
	Plain, SkipVerify, PathStyle bool
}

// Bucket returns where the server uploads its snapshots (pkg/etcd/s3 in k3s). If the settings are in a
// Secret, it calls readSecret with the Secret's etcd key.
func (s Snapshots) Bucket(readSecret func(key string) (map[string]string, error)) (Bucket, error) {
	value := func(name string) string { return s.settings.Value("etcd-s3-" + name) }
	ca := s.endpointCA()
	if name := value("config-secret"); name != "" && value("bucket") == "" {
		data, err := readSecret(kube.ObjectKey{Resource: "secrets", Namespace: "kube-system", Name: name}.String())
		if err != nil {
			return Bucket{}, i18n.Errorf("read the S3 settings in Secret kube-system/%s: %w", name, err)
		}
		value = func(name string) string { return data["etcd-s3-"+name] }
		ca = value("endpoint-ca")
	}
	is := func(name string) bool { on, _ := strconv.ParseBool(value(name)); return on }
	return Bucket{
		Endpoint: cmp.Or(value("endpoint"), "s3.amazonaws.com"), Region: cmp.Or(value("region"), "us-east-1"),
		Name: value("bucket"), Folder: strings.Trim(value("folder"), "/"), CA: ca,
		AccessKey: value("access-key"), SecretKey: value("secret-key"), SessionToken: value("session-token"),
		Plain: is("insecure"), SkipVerify: is("skip-ssl-verify"), PathStyle: strings.EqualFold(value("bucket-lookup-type"), "path"),
	}, nil
}

// endpointCA resolves a setting that lists files or base64-encoded certificates.
func (s Snapshots) endpointCA() (all string) {
	for item := range strings.FieldsSeq(s.settings.Value("etcd-s3-endpoint-ca")) {
		pem, err := os.ReadFile(filepath.Join(s.root, item))
		if err != nil {
			pem, _ = base64.StdEncoding.DecodeString(item) // the S3 client reports that it has no certificate
		}
		all += string(pem) + "\n"
	}
	return all
}
