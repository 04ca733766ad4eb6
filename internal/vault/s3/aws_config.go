package s3

import (
	"cmp"
	"context"
	"errors"
	"os"
	"time"

	"github.com/aws/aws-sdk-go-v2/aws"
	"github.com/aws/aws-sdk-go-v2/config"
	"github.com/aws/aws-sdk-go-v2/credentials/ec2rolecreds"
	"github.com/aws/smithy-go/logging"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

const (
	defaultProfile = "default"
	// loginTimeout limits the requests and programs that provide a key.
	loginTimeout = time.Minute
)

// keyFromAWSConfig finds a key as the AWS CLI does, where a named profile overrides the environment. It asks
// the instance metadata service only with InstanceRole, because that request hangs outside a cloud.
func keyFromAWSConfig(ctx context.Context, o Options) (Key, error) {
	env, _ := config.NewEnvConfig() // an error in another setting must not block a recovery
	if c := env.Credentials; c.HasKeys() && o.Profile == "" {
		return Key{ID: c.AccessKeyID, Secret: c.SecretAccessKey, token: c.SessionToken, Origin: i18n.Verbatim("AWS_ACCESS_KEY_ID")}, nil
	}
	ctx, cancel := context.WithTimeout(ctx, loginTimeout)
	defer cancel()
	configFiles, keyFiles := sharedFiles(o.CredentialsFile)
	cfg, err := config.LoadDefaultConfig(ctx,
		config.WithSharedConfigProfile(o.Profile),
		config.WithSharedConfigFiles(configFiles),
		config.WithSharedCredentialsFiles(keyFiles),
		config.WithDefaultRegion(cmp.Or(o.Region, "us-east-1")), // for STS
		config.WithDefaultsMode(aws.DefaultsModeLegacy),         // "auto" would ask the metadata service
		config.WithLogger(logging.Nop{}))
	foundNone := err != nil || aws.IsCredentialsProvider(cfg.Credentials, &ec2rolecreds.Provider{})
	if foundNone { // the SDK may have failed on the file's syntax, or on an unrelated setting
		if k, fileErr := keyFromFile(ctx, keyFiles[0], cmp.Or(o.Profile, env.SharedConfigProfile)); fileErr == nil && k.ID != "" {
			return k, nil
		}
	}
	_, lacksProfile := errors.AsType[config.SharedConfigProfileNotExistError](err)
	if lacksProfile && o.InstanceRole && o.Profile != "" { // the profile is the operator's, and the nodes have the role
		o.Profile = ""
		return keyFromAWSConfig(ctx, o)
	}
	if err != nil {
		return Key{}, i18n.Errorf("read S3 credentials: %w", err)
	}
	if foundNone && !o.InstanceRole {
		if o.Profile != "" {
			return Key{}, i18n.Errorf("the AWS profile %s has no credentials", o.Profile)
		}
		return Key{}, errNoKey
	}
	c, err := cfg.Credentials.Retrieve(ctx)
	if err != nil {
		return Key{}, i18n.Errorf("read S3 credentials: %w", err)
	}
	origin := i18n.Textf("the AWS profile %s", cmp.Or(o.Profile, env.SharedConfigProfile, defaultProfile))
	return Key{c.AccessKeyID, c.SecretAccessKey, origin, c.SessionToken, c.Expires}, nil
}

// sharedFiles returns the AWS CLI's files, or only the given one.
func sharedFiles(only string) (configFiles, keyFiles []string) {
	return []string{cmp.Or(only, os.Getenv("AWS_CONFIG_FILE"), config.DefaultSharedConfigFilename())},
		[]string{cmp.Or(only, os.Getenv("AWS_SHARED_CREDENTIALS_FILE"), config.DefaultSharedCredentialsFilename())}
}

// ProfileLocation returns the region and the S3 endpoint that an AWS profile sets, if any.
func ProfileLocation(file, profile string) (region, endpoint string) {
	ctx, profile := context.Background(), cmp.Or(profile, os.Getenv("AWS_PROFILE"), defaultProfile)
	c, err := config.LoadSharedConfigProfile(ctx, profile, func(o *config.LoadSharedConfigOptions) {
		o.ConfigFiles, o.CredentialsFiles = sharedFiles(file)
	})
	if err != nil { // reading the credentials reports this error
		return "", ""
	}
	endpoint, _, _ = c.GetServiceBaseEndpoint(ctx, "S3") // it never fails
	return c.Region, cmp.Or(endpoint, c.BaseEndpoint)
}
