package s3_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/minio/minio-go/v7"

	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/test/s3server"
)

// A file's only profile is used. If there are several, one must be selected.
func TestIntegrationProfiles(t *testing.T) {
	s3server.IsolateAWS(t)
	s := s3server.Start(t)
	if err := admin(t, s).MakeBucket(t.Context(), "vault", minio.MakeBucketOptions{}); err != nil {
		t.Fatal(err)
	}
	key := fmt.Sprintf("aws_access_key_id = %s\naws_secret_access_key = %s\n", s3server.AccessKey, s3server.SecretKey)
	two := "[other]\naws_access_key_id = a\naws_secret_access_key = b\n[backup]\n" + key
	for name, c := range map[string]struct{ file, profile, env, says string }{
		"the only one":         {file: "# ours\n[backup]\n" + key},
		"as in ~/.aws/config":  {file: "[profile backup]\n" + key},
		"no section":           {file: key},
		"saved by Notepad":     {file: "\ufeff" + strings.ReplaceAll("[backup]\n"+key, "\n", "\r\n")},
		"named":                {file: two, profile: "backup", env: "other"},
		"by the environment":   {file: two, env: "backup"},
		"two":                  {file: two, says: "has the profiles other, backup"},
		"another one is named": {file: "[backup]\n" + key, profile: "bakup", says: "has the profiles backup"},
		"empty":                {says: "contain aws_access_key_id"},
	} {
		t.Setenv("AWS_PROFILE", c.env)
		o := options(s, "vault")
		o.AccessKey, o.SecretKey, o.Profile, o.CredentialsFile = "", "", c.profile, filepath.Join(t.TempDir(), "credentials")
		if err := os.WriteFile(o.CredentialsFile, []byte(c.file), 0o600); err != nil {
			t.Fatal(err)
		}
		if _, err := open(t, o).List(t.Context(), ""); (err == nil) != (c.says == "") || !strings.Contains(fmt.Sprint(err), c.says) {
			t.Errorf("%s: want %q, got %v", name, c.says, err)
		}
	}
}

func TestSecretsSurviveTheirFile(t *testing.T) {
	for _, secret := range []string{"plain/+", "ab#cd", "ab;cd", "#ab", "a #b ;c", `"ab"`, "`ab`", `ab\`, "a%(b)s"} {
		path := filepath.Join(t.TempDir(), "credentials")
		if err := os.WriteFile(path, s3.Key{ID: "id", Secret: secret}.File(), 0o600); err != nil {
			t.Fatal(err)
		}
		if got, err := s3.AccessKey(path, ""); got.Secret != secret {
			t.Errorf("got %q, %v, want %q", got.Secret, err, secret)
		}
	}
}
