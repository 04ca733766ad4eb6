package backup

import (
	"cmp"
	"fmt"
	"net/url"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/media"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/sftp"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func newTarget(t cluster.VaultTarget) (target.Target, error) {
	props := target.Properties{Media: t.Media, Offsite: t.Offsite, Offline: t.Offline}
	switch {
	case t.Dir != "":
		props.Media = cmp.Or(props.Media, "disk")
		return dir.New(t.Name, t.Dir, props)
	case t.Removable != "":
		props.Media = cmp.Or(props.Media, "removable")
		return media.New(t.Name, t.Removable, props)
	case t.S3 != nil:
		props.Media = cmp.Or(props.Media, "object")
		return newS3(t.Name, *t.S3, props)
	case t.SFTP != nil:
		props.Media = cmp.Or(props.Media, "disk")
		return sftp.New(t.Name, *t.SFTP, sshconfig.Default(), props)
	}
	return nil, i18n.Errorf("target %s: one of dir, s3, sftp or removable must be set", t.Name)
}

func newS3(name string, c cluster.VaultS3, props target.Properties) (target.Target, error) {
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Host == "" {
		return nil, i18n.Errorf("target %s: invalid endpoint %q: expected https://HOST[:PORT]", name, c.Endpoint)
	}
	o := s3.Options{Endpoint: u.Host, Plain: u.Scheme == "http", Region: c.Region, Bucket: c.Bucket, Prefix: c.Prefix, PathStyle: c.PathStyle,
		CredentialsFile: Expand(c.Credentials), Profile: c.Profile, InstanceRole: c.InstanceRole, Lock: c.Lock, CAFile: Expand(c.CA)}
	return s3.New(name, o, props)
}

// ParseTarget parses a target given on the command line, for hosts without a salvor.yaml:
//
//	/mnt/backup                                  a directory
//	s3://BUCKET[/PREFIX]?endpoint=URL[&region=…&pathStyle=true&credentials=FILE&profile=…]
//	sftp://[USER@]HOST[:PORT]/PATH[?identity=FILE&knownHosts=FILE]
//
// Each form may be prefixed with NAME=. Otherwise n numbers the target. Passwords are rejected.
func ParseTarget(text string, n int) (cluster.VaultTarget, error) {
	t := cluster.VaultTarget{Name: fmt.Sprintf("target%d", n)}
	if name, rest, ok := strings.Cut(text, "="); ok && !strings.ContainsAny(name, "/:?") {
		t.Name, text = name, rest
	}
	fail := func(why i18n.Text) (cluster.VaultTarget, error) {
		return t, i18n.Errorf("target %q: %s", text, why)
	}
	if !strings.Contains(text, "://") {
		path, err := filepath.Abs(text)
		t.Dir = path
		return t, err
	}
	u, err := url.Parse(text)
	if err != nil {
		return fail(i18n.Textf("invalid URL"))
	}
	if _, has := u.User.Password(); has {
		return fail(i18n.Textf("do not put a password on the command line, where other users can read it"))
	}
	q := u.Query()
	checkOptions := func(names ...string) error {
		for k := range q {
			if !slices.Contains(names, k) {
				return i18n.Errorf("target %s: unknown option %q; valid options are %s", t.Name, k, strings.Join(names, ", "))
			}
		}
		return nil
	}
	switch u.Scheme {
	case "s3":
		if u.Host == "" || q.Get("endpoint") == "" {
			return fail(i18n.Textf("expected s3://BUCKET/PREFIX?endpoint=https://HOST"))
		}
		t.S3 = &cluster.VaultS3{Endpoint: q.Get("endpoint"), Bucket: u.Host, Prefix: strings.Trim(u.Path, "/"), Region: q.Get("region"),
			PathStyle: q.Get("pathStyle") == "true", Credentials: q.Get("credentials"), Profile: q.Get("profile"), CA: q.Get("ca"), InstanceRole: q.Get("instanceRole") == "true"}
		return t, checkOptions("endpoint", "region", "pathStyle", "credentials", "profile", "ca", "instanceRole")
	case "sftp":
		address := u.Host
		if u.User != nil {
			address = u.User.Username() + "@" + address
		}
		t.SFTP = &cluster.VaultSFTP{Address: address, Path: u.Path, Identity: q.Get("identity"), KnownHosts: q.Get("knownHosts")}
		if _, err := sftp.Options(*t.SFTP, sshconfig.Default()); err != nil {
			return fail(i18n.ErrorText(err))
		}
		return t, checkOptions("identity", "knownHosts")
	}
	return fail(i18n.Textf("expected a path, an s3:// URL or an sftp:// URL"))
}
