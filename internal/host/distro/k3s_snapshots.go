package distro

import (
	"cmp"
	"encoding/base64"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/k3s"
	"github.com/salvor-project/salvor/internal/kube"
)

func (s k3sInstance) SnapshotDir() string {
	if s.settings.Role != k3s.Server {
		return filepath.Join(s.paths.DB, "snapshots")
	}
	return s.settings.SnapshotDir()
}

// Bucket follows pkg/etcd/s3 in k3s.
func (s k3sInstance) Bucket(readSecret func(key string) (map[string]string, error)) (Bucket, error) {
	if !s.settings.Bool("etcd-s3") {
		return Bucket{}, nil
	}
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
		Plain: is("insecure"), SkipVerify: is("skip-ssl-verify"),
		PathStyle: strings.EqualFold(value("bucket-lookup-type"), "path"), HostStyle: strings.EqualFold(value("bucket-lookup-type"), "dns"),
	}, nil
}

// endpointCA resolves a setting that lists files or base64-encoded certificates.
func (s k3sInstance) endpointCA() (all string) {
	for item := range strings.FieldsSeq(s.settings.Value("etcd-s3-endpoint-ca")) {
		pem, err := os.ReadFile(filepath.Join(s.root, item))
		if err != nil {
			pem, _ = base64.StdEncoding.DecodeString(item) // the S3 client reports that it has no certificate
		}
		all += string(pem) + "\n"
	}
	return all
}
