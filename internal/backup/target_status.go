package backup

import (
	"os"
	"slices"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// StatusTargets returns the targets from which this machine can read the agents' status, without
// connecting to the cluster. The configuration may have been copied here without the files that it
// names: S3 then uses this machine's credentials and CAs. A directory is expected at the same path.
// Other servers need their credential files, so they are used only if there is no bucket.
func StatusTargets(v cluster.Vault) (all []cluster.VaultTarget) {
	hasBucket := false
	for _, t := range v.Targets {
		if t.Removable != "" || skipsFirstTier(v, t) {
			continue
		}
		if t.S3 != nil {
			t.S3, hasBucket = new(*t.S3), true
			if isMissing(t.S3.Credentials) {
				t.S3.Credentials, t.S3.Profile = "", ""
			}
			if isMissing(t.S3.CA) {
				t.S3.CA = ""
			}
		}
		all = append(all, t)
	}
	return slices.DeleteFunc(all, func(t cluster.VaultTarget) bool { return hasBucket && isNonS3Server(t) })
}

func isMissing(file string) bool {
	_, err := os.Stat(Expand(file))
	return file != "" && err != nil
}

// OpenStatusTarget opens one of StatusTargets for reading. In a bucket, that needs only the
// permissions ListBucket and GetObject.
func OpenStatusTarget(t cluster.VaultTarget, pool *s3.Pool) (target.Target, error) {
	if t.S3 == nil {
		t.Hosts = nil
		return newTarget(cluster.Config{}, t)
	}
	bucket, err := s3.FromSettings(t.Name, *t.S3, target.Properties{}, pool)
	if err != nil {
		return nil, err
	}
	bucket.ReadCurrentVersions()
	return bucket, nil
}

func isNonS3Server(t cluster.VaultTarget) bool { return t.IsOnServer() && t.S3 == nil }
