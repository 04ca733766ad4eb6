package s3

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
	"gopkg.in/ini.v1"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

var errNoKey = i18n.Errorf("no access key was found: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY, or configure a credentials file")

// Key is an access key.
type Key struct {
	ID, Secret string
	// Origin says where the key was found.
	Origin i18n.Text

	token   string
	expires time.Time
}

// AccessKey returns the access key that a target with these settings uses, so that it can be stored. It
// refuses one that expires.
func AccessKey(file, profile string) (Key, error) {
	k, err := findKey(context.Background(), Options{CredentialsFile: file, Profile: profile})
	if err != nil {
		return Key{}, err
	}
	if k.token != "" || !k.expires.IsZero() {
		return Key{}, i18n.WithHint(i18n.Errorf("the S3 credentials are temporary, and backups would stop when they expire"),
			"use a permanent access key, or add instanceRole=true to the target")
	}
	return k, nil
}

// findKey reads the credentials file if one is configured, and otherwise searches as the AWS CLI does.
func findKey(ctx context.Context, o Options) (Key, error) {
	if o.CredentialsFile == "" {
		return keyFromAWSConfig(ctx, o)
	}
	o.Profile = cmp.Or(o.Profile, os.Getenv("AWS_PROFILE"))
	if all := profiles(o.CredentialsFile); o.Profile == "" && len(all) == 1 {
		o.Profile = all[0] // a file with a single profile needs no profile name
	}
	o.Profile = cmp.Or(o.Profile, defaultProfile)
	k, err := keyFromFile(ctx, o.CredentialsFile, o.Profile)
	if err == nil && k.ID == "" { // the profile may assume a role
		return keyFromAWSConfig(ctx, o)
	}
	return k, err
}

// keyFromFile reads one profile. Unlike the SDK's parser, it accepts a byte order mark, and a key without a section.
func keyFromFile(ctx context.Context, path, profile string) (Key, error) {
	if k, found := staticKey(path, profile); found {
		return k, nil
	}
	file := credentials.FileAWSCredentials{Filename: path, Profile: profile}
	v, err := file.RetrieveWithCredContext(&credentials.CredContext{Context: ctx})
	if err != nil {
		return Key{}, i18n.Errorf("read S3 credentials: %w", err)
	}
	return Key{v.AccessKeyID, v.SecretAccessKey, i18n.Verbatim(path), v.SessionToken, v.Expiration}, nil
}

// staticKey returns the key that a profile spells out. minio-go would cut a secret short at # or ;, which
// the AWS CLI keeps.
func staticKey(path, profile string) (Key, bool) {
	parsed, err := ini.LoadSources(ini.LoadOptions{SpaceBeforeInlineComment: true, IgnoreContinuation: true}, path)
	if err != nil { // keyFromFile reports this error
		return Key{}, false
	}
	s := parsed.Section(profile)
	k := Key{ID: s.Key("aws_access_key_id").Value(), Secret: s.Key("aws_secret_access_key").Value(),
		token: s.Key("aws_session_token").Value(), Origin: i18n.Verbatim(path)}
	return k, k.ID != "" && !s.HasKey("credential_process")
}

// File returns a credentials file whose default profile has the key.
func (k Key) File() []byte {
	secret := k.Secret
	if strings.ContainsAny(secret, " \t\"'`") {
		secret = `"""` + secret + `"""`
	}
	return fmt.Appendf(nil, "[%s]\naws_access_key_id = %s\naws_secret_access_key = %s\n", defaultProfile, k.ID, secret)
}

func loadCredentials(o Options) *credentials.Credentials {
	if o.AccessKey != "" {
		return credentials.NewStaticV4(o.AccessKey, o.SecretKey, o.SessionToken)
	}
	return credentials.New(&keyProvider{options: o})
}

// keyProvider passes the result of findKey to the S3 client.
type keyProvider struct {
	credentials.Expiry
	options Options
}

// rereadAfter is how soon a running process notices that a permanent key was replaced.
const rereadAfter = time.Second

// RetrieveWithCredContext implements credentials.Provider. Without a key, requests are anonymous.
func (p *keyProvider) RetrieveWithCredContext(c *credentials.CredContext) (credentials.Value, error) {
	k, err := findKey(cmp.Or(c.Context, context.Background()), p.options)
	if errors.Is(err, errNoKey) {
		return credentials.Value{SignerType: credentials.SignatureAnonymous}, nil
	}
	if err != nil {
		return credentials.Value{}, err
	}
	p.SetExpiration(cmp.Or(k.expires, time.Now().Add(rereadAfter)), credentials.DefaultExpiryWindow)
	return credentials.Value{AccessKeyID: k.ID, SecretAccessKey: k.Secret, SessionToken: k.token, SignerType: credentials.SignatureV4}, nil
}

// Retrieve implements credentials.Provider.
func (p *keyProvider) Retrieve() (credentials.Value, error) {
	return p.RetrieveWithCredContext(&credentials.CredContext{})
}

// profiles returns the profiles of a credentials file, or nil if it cannot be read.
func profiles(file string) (all []string) {
	parsed, err := ini.Load(file)
	if err != nil { // loading the credentials reports this error
		return nil
	}
	for _, s := range parsed.Sections() {
		name := strings.TrimPrefix(s.Name(), "profile ")
		isProfile := name != ini.DefaultSection || s.HasKey("aws_access_key_id") // that has the lines before the first section
		if isProfile && !slices.Contains(all, name) {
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
