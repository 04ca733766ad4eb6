package s3

import (
	"os"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// unnamedProfile is the INI parser's name for the lines before the first section.
const unnamedProfile = "DEFAULT"

// loadCredentials uses the first that is configured: the access key, the credentials file, or AWS's defaults.
func loadCredentials(o Options) *credentials.Credentials {
	if o.AccessKey != "" {
		return credentials.NewStaticV4(o.AccessKey, o.SecretKey, o.SessionToken)
	}
	if o.CredentialsFile != "" {
		if all := profiles(o.CredentialsFile); o.Profile == "" && os.Getenv("AWS_PROFILE") == "" && len(all) == 1 {
			o.Profile = all[0] // a file with a single profile needs no profile name
		}
		return credentials.New(&credentials.FileAWSCredentials{Filename: o.CredentialsFile, Profile: o.Profile})
	}
	chain := []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{Profile: o.Profile}}
	if o.InstanceRole {
		chain = append(chain, &credentials.IAM{})
	}
	return credentials.NewChainCredentials(chain)
}

// AccessKey returns the access key that a target with these settings uses, so that it can be stored. It
// refuses one that expires.
func AccessKey(file, profile string) (id, secret string, err error) {
	v, err := loadCredentials(Options{CredentialsFile: file, Profile: profile}).GetWithContext(nil)
	switch {
	case err != nil:
		return "", "", i18n.Errorf("read S3 credentials: %w", err)
	case v.AccessKeyID == "" || v.SecretAccessKey == "":
		return "", "", i18n.Errorf("no access key was found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or configure a credentials file")
	case v.SessionToken != "":
		return "", "", i18n.WithHint(i18n.Errorf("the S3 credentials are temporary, and backups would stop when they expire"),
			"use a permanent access key, or add instanceRole=true to the target")
	}
	return v.AccessKeyID, v.SecretAccessKey, nil
}

// profiles returns the section names of a credentials file, or nil if it cannot be read.
func profiles(file string) (all []string) {
	b, _ := os.ReadFile(file) // loading the credentials reports this error
	for line := range strings.Lines(strings.TrimPrefix(string(b), "\ufeff")) {
		line = strings.TrimSpace(line)
		name := unnamedProfile
		if head, _, closed := strings.Cut(line, "]"); closed && line[0] == '[' {
			name = strings.TrimPrefix(head[1:], "profile ")
		} else if len(all) > 0 || !strings.HasPrefix(line, "aws_access_key_id") { // only a key before the first section is unnamed
			continue
		}
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// keyFileHint returns a hint if the configured credentials file does not provide an access key.
func (t *Target) keyFileHint() i18n.Text {
	if t.keyFile == "" {
		return i18n.Text{}
	}
	if _, err := t.core.GetCreds(); err == nil {
		return i18n.Text{}
	}
	if all := profiles(t.keyFile); len(all) > 0 {
		return i18n.Textf("%s has the profiles %s: select one that has an access key with `profile` or AWS_PROFILE", t.keyFile, strings.Join(all, ", "))
	}
	return i18n.Textf("%s must be readable and contain aws_access_key_id and aws_secret_access_key under [default]", t.keyFile)
}
