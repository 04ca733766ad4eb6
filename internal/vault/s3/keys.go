package s3

import (
	"fmt"
	"os"
	"slices"
	"strings"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

// unnamed is what the reader of such files calls the lines before the first section.
const unnamed = "DEFAULT"

func keys(o Options) *credentials.Credentials {
	if o.AccessKey != "" {
		return credentials.NewStaticV4(o.AccessKey, o.SecretKey, o.SessionToken)
	}
	if o.CredentialsFile != "" {
		if all := profiles(o.CredentialsFile); o.Profile == "" && os.Getenv("AWS_PROFILE") == "" && len(all) == 1 {
			o.Profile = all[0] // who names the file means the one key in it
		}
		return credentials.New(&credentials.FileAWSCredentials{Filename: o.CredentialsFile, Profile: o.Profile})
	}
	chain := []credentials.Provider{&credentials.EnvAWS{}, &credentials.FileAWSCredentials{}}
	if o.InstanceRole {
		chain = append(chain, &credentials.IAM{})
	}
	return credentials.NewChainCredentials(chain)
}

// profiles are the sections of a file of credentials; none when it cannot be read.
func profiles(file string) (all []string) {
	b, _ := os.ReadFile(file) // asking for the key says why not
	for line := range strings.Lines(strings.TrimPrefix(string(b), "\ufeff")) {
		line = strings.TrimSpace(line)
		name := unnamed
		if head, _, closed := strings.Cut(line, "]"); closed && line[0] == '[' {
			name = strings.TrimPrefix(head[1:], "profile ")
		} else if len(all) > 0 || !strings.HasPrefix(line, "aws_access_key_id") {
			continue
		}
		if !slices.Contains(all, name) {
			all = append(all, name)
		}
	}
	return all
}

// keyFileHint says what to do where the file of credentials gives no key; empty where it does.
func (t *Target) keyFileHint() string {
	if t.keyFile == "" {
		return ""
	}
	if _, err := t.core.GetCreds(); err == nil {
		return ""
	}
	if all := profiles(t.keyFile); len(all) > 0 {
		return fmt.Sprintf("%s has the profiles %s: name one that holds a key with `profile`, or AWS_PROFILE", t.keyFile, strings.Join(all, ", "))
	}
	return t.keyFile + " has to be readable, and to hold aws_access_key_id and aws_secret_access_key below [default]"
}
