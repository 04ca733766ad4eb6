package cluster

import (
	"net/url"
	"strconv"
	"strings"
)

// VaultTarget is one storage location for backups. It is a directory, a server or removable media.
//
// Each pointer field registers a kind of server. The comments of its type are published in the schema
// and the configuration reference. See "Add a vault target" in docs/develop/extending.md.
type VaultTarget struct {
	Name string `json:"name" yaml:"name"`
	// Dir is a local directory, for example on a second disk or NFS.
	Dir string `json:"dir,omitempty" yaml:"dir,omitempty"`
	// Hosts lists the hosts that have Dir. Several hosts must mount the same shared storage. Other
	// machines reach the directory through one of them. By default, Dir is on this machine.
	Hosts []string `json:"hosts,omitempty" yaml:"hosts,omitempty"`
	// S3 is a bucket.
	S3 *VaultS3 `json:"s3,omitempty" yaml:"s3,omitempty"`
	// SFTP is a directory on another host.
	SFTP *VaultSFTP `json:"sftp,omitempty" yaml:"sftp,omitempty"`
	// Removable is the mount point for media that are usually disconnected.
	Removable string `json:"removable,omitempty" yaml:"removable,omitempty"`
	// Media is the storage medium, such as disk, object or tape. Each distinct value counts as one
	// medium.
	Media string `json:"media,omitempty" yaml:"media,omitempty"`
	// Offsite is true if the target is at a different site from the cluster.
	Offsite bool `json:"offsite,omitempty" yaml:"offsite,omitempty"`
	// Offline is true if an attacker who controls the network cannot reach the target.
	Offline bool `json:"offline,omitempty" yaml:"offline,omitempty"`
	// Tiers lists the tiers whose backups the target stores. The default is all. A target without the
	// first tier receives a backup when it moves to one of the target's tiers.
	Tiers []string `json:"tiers,omitempty" yaml:"tiers,omitempty"`
}

// VaultS3 is a bucket in an S3-compatible store.
type VaultS3 struct {
	// Endpoint is the server's URL, `https://HOST[:PORT]`.
	Endpoint string `json:"endpoint" yaml:"endpoint"`
	// Bucket is an existing bucket.
	Bucket string `json:"bucket" yaml:"bucket"`
	// Prefix is a key prefix within the bucket.
	Prefix string `json:"prefix,omitempty" yaml:"prefix,omitempty"`
	// Region is the region. Default: detected from the server's response.
	Region string `json:"region,omitempty" yaml:"region,omitempty"`
	// CA is a CA bundle, if the system's CAs do not cover the server.
	CA string `json:"ca,omitempty" yaml:"ca,omitempty"`
	// PathStyle is set to `true` for path-style addressing, with the bucket in the path instead of the host name.
	PathStyle bool `json:"pathStyle,omitempty" yaml:"pathStyle,omitempty"`
	// HostStyle is set to `true` for host-style addressing. With neither style,
	// [the endpoint decides](../guides/storage-targets.md#target-options).
	HostStyle bool `json:"hostStyle,omitempty" yaml:"hostStyle,omitempty"`
	// Credentials is a file in the format of `~/.aws/credentials`. Default:
	// [as in the AWS CLI](../guides/storage-targets.md#credentials).
	Credentials string `json:"credentials,omitempty" yaml:"credentials,omitempty"`
	// Profile is the profile in the credentials file, or else in the AWS CLI's files. It overrides a key in
	// the environment. Default: `AWS_PROFILE`, the file's only profile, or `default`.
	Profile string `json:"profile,omitempty" yaml:"profile,omitempty"`
	// InstanceRole is set to `true` to get credentials from the cloud metadata service.
	InstanceRole bool `json:"instanceRole,omitempty" yaml:"instanceRole,omitempty"`
	// Lock is the object lock mode, `governance` or `compliance`. New backups are locked for
	// `vault.lockFor`. The bucket must have object lock enabled.
	Lock string `json:"lock,omitempty" yaml:"lock,omitempty" enum:"governance,compliance"`
}

func (s *VaultS3) storage() Storage {
	return Storage{
		Kind:     "s3",
		Location: s.Bucket + "/" + s.Prefix,
		Options: map[string]string{
			"endpoint": s.Endpoint, "region": s.Region, "profile": s.Profile,
			"pathStyle":    strconv.FormatBool(s.PathStyle),
			"hostStyle":    strconv.FormatBool(s.HostStyle),
			"instanceRole": strconv.FormatBool(s.InstanceRole),
		},
		Server: s.Endpoint,
		Bucket: s.Bucket,
		Prefix: strings.Trim(s.Prefix, "/"),
		Files: []StorageFile{
			{Field: "ca", Path: &s.CA, Suffix: ".ca", OnSheet: true},
			{Field: "credentials", Path: &s.Credentials, Suffix: ".credentials"},
		},
		Validate: s.validate,
	}
}

func (s *VaultS3) validate(c FieldChecker) {
	u, err := url.Parse(s.Endpoint)
	switch {
	case s.Endpoint == "":
		c.Reject("endpoint", "is required: the server's URL, such as https://s3.eu-central-1.amazonaws.com")
	case err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "":
		c.Reject("endpoint", "%q must be https://HOST[:PORT] without a path", s.Endpoint)
	case u.User != nil:
		c.Reject("endpoint", "must not contain credentials: use a credentials file")
	}
	if s.Bucket == "" {
		c.Reject("bucket", "is required")
	}
	if s.PathStyle && s.HostStyle {
		c.Reject("hostStyle", "set either pathStyle or hostStyle, not both")
	}
	switch s.Lock {
	case "", "governance", "compliance":
	default:
		c.Reject("lock", "unknown lock mode %q: use governance or compliance", s.Lock)
	}
}

// VaultSFTP is a directory on an SFTP server.
type VaultSFTP struct {
	// Address is `[user@]host[:port]`. The [SSH configuration](#ssh-configuration) applies, unless both
	// `identity` and `knownHosts` are set. The user defaults to `root`.
	Address string `json:"address" yaml:"address" schema:"address"`
	// Path is an existing directory on the server.
	Path string `json:"path" yaml:"path" schema:"path"`
	// Identity is a private key file without a passphrase. Required unless the SSH configuration has an
	// `IdentityFile` for the server. The SSH agent is not used.
	Identity string `json:"identity" yaml:"identity,omitempty"`
	// KnownHosts is a known hosts file with the server's host key. Any other key is refused. Default: as
	// for `hosts[].knownHosts`.
	KnownHosts string `json:"knownHosts" yaml:"knownHosts,omitempty"`
}

func (s *VaultSFTP) storage() Storage {
	return Storage{
		Kind:     "sftp",
		Location: s.Address + s.Path,
		Server:   s.Address,
		OverSSH:  true,
		Prefix:   s.Path,
		Files: []StorageFile{
			{Field: "identity", Path: &s.Identity, Suffix: ".ssh-key"},
			{Field: "knownHosts", Path: &s.KnownHosts, Suffix: ".known_hosts"},
		},
		Validate: s.validate,
	}
}

func (s *VaultSFTP) validate(c FieldChecker) {
	if s.Address == "" {
		c.Reject("address", "is required: [user@]host[:port]")
	} else if _, err := ParseSSHAddress(s.Address); err != nil {
		c.Reject("address", "%s", err)
	}
	c.CheckAbsolute("path", s.Path)
}
