package backup

import (
	"cmp"
	"fmt"
	"net/url"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/ssh/sshconfig"
	"github.com/salvor-project/salvor/internal/vault/dir"
	"github.com/salvor-project/salvor/internal/vault/media"
	"github.com/salvor-project/salvor/internal/vault/remote"
	"github.com/salvor-project/salvor/internal/vault/s3"
	"github.com/salvor-project/salvor/internal/vault/sftp"
	"github.com/salvor-project/salvor/internal/vault/target"
)

func newTarget(cfg cluster.Config, t cluster.VaultTarget) (target.Target, error) {
	props := target.Properties{Media: t.Media, Offsite: t.Offsite, Offline: t.Offline}
	switch {
	case t.Dir != "":
		props.Media = cmp.Or(props.Media, "disk")
		if hosts, isRemote := hostsOf(cfg, t); isRemote {
			return remote.New(t.Name, t.Dir, hosts, props), nil
		}
		return dir.New(t.Name, t.Dir, props)
	case t.Removable != "":
		props.Media = cmp.Or(props.Media, "removable")
		return media.New(t.Name, t.Removable, props)
	case t.S3 != nil:
		props.Media = cmp.Or(props.Media, "object")
		return newS3(t.Name, *t.S3, props, nil)
	case t.SFTP != nil:
		props.Media = cmp.Or(props.Media, "disk")
		return sftp.New(t.Name, *t.SFTP, sshconfig.Default(), props)
	}
	return nil, i18n.Errorf("target %s: one of dir, s3, sftp or removable must be set", t.Name)
}

func newS3(name string, c cluster.VaultS3, props target.Properties, pool *s3.Pool) (*s3.Target, error) {
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Host == "" {
		return nil, i18n.Errorf("target %s: invalid endpoint %q: expected https://HOST[:PORT]", name, c.Endpoint)
	}
	o := s3.Options{Endpoint: u.Host, Plain: u.Scheme == "http", Region: c.Region, Bucket: c.Bucket, Prefix: c.Prefix, PathStyle: c.PathStyle, HostStyle: c.HostStyle,
		CredentialsFile: Expand(c.Credentials), Profile: c.Profile, InstanceRole: c.InstanceRole, Lock: c.Lock, CAFile: Expand(c.CA), Pool: pool}
	return s3.New(name, o, props)
}

// ParseTarget parses a target given on the command line, for hosts without a salvor.yaml:
//
//	/mnt/backup                                  a directory
//	host://HOST[,HOST…]/PATH                     a directory on hosts of the cluster
//	s3://BUCKET[/PREFIX][?endpoint=URL&region=…&pathStyle=true&credentials=FILE&profile=…]
//	sftp://[USER@]HOST[:PORT]/PATH[?identity=FILE&knownHosts=FILE]
//
// Each form may be prefixed with NAME=. Otherwise n numbers the target. Passwords are rejected.
func ParseTarget(text string, n int) (cluster.VaultTarget, error) {
	t := cluster.VaultTarget{Name: fmt.Sprintf("target%d", n)}
	if name, rest, ok := strings.Cut(text, "="); ok && !strings.ContainsAny(name, "/:?") {
		t.Name, text = name, rest
	}
	fail := func(why i18n.Text) (cluster.VaultTarget, error) {
		return t, i18n.Errorf("target %q: %s", withoutPassword(text), why)
	}
	if !strings.Contains(text, "://") {
		path, err := filepath.Abs(text)
		t.Dir = path
		return t, err
	}
	if rest, ok := strings.CutPrefix(text, "host://"); ok {
		if t.Hosts, t.Dir, ok = parseHostDirectory(rest); !ok {
			return fail(i18n.Textf("expected host://HOST[,HOST…]/PATH"))
		}
		return t, nil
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
		if t.S3, err = parseS3(u); err != nil {
			return fail(i18n.ErrorText(err))
		}
		return t, checkOptions("endpoint", "region", "pathStyle", "hostStyle", "credentials", "profile", "ca", "instanceRole", "lock")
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

// withoutPassword hides the password in a URL. The URL need not be valid, because a secret key often
// contains a slash.
func withoutPassword(text string) string {
	return regexp.MustCompile(`(?is)(://.*?(?::|%3A)).*(@|%40)`).ReplaceAllString(text, "${1}xxxxx${2}")
}

// parseHostDirectory parses HOST[,HOST…]/PATH.
func parseHostDirectory(text string) (hosts []string, path string, ok bool) {
	list, path, _ := strings.Cut(text, "/")
	hosts = strings.Split(list, ",")
	for i, h := range hosts {
		_, afterColon, _ := strings.Cut(h, ":")
		if hasPassword := strings.Contains(afterColon, "@"); h == "" || hasPassword || slices.Contains(hosts[:i], h) {
			return nil, "", false
		}
	}
	return hosts, filepath.Clean("/" + path), path != ""
}

// parseS3 parses an s3:// URL. Without an endpoint, it uses the environment and the profile as the AWS CLI does.
func parseS3(u *url.URL) (*cluster.VaultS3, error) {
	if u.Host == "" || strings.Contains(u.Host, ":") {
		return nil, i18n.Errorf("expected s3://BUCKET[/PREFIX][?endpoint=https://HOST]")
	}
	q := u.Query()
	s := &cluster.VaultS3{Endpoint: q.Get("endpoint"), Bucket: u.Host, Prefix: strings.Trim(u.Path, "/"), Region: q.Get("region"),
		PathStyle: q.Get("pathStyle") == "true", Credentials: q.Get("credentials"), Profile: q.Get("profile"), CA: q.Get("ca"), InstanceRole: q.Get("instanceRole") == "true"}
	s.HostStyle, s.Lock = q.Get("hostStyle") == "true", q.Get("lock")
	// An empty or malformed endpoint option must not send the requests to Amazon instead.
	if s.Endpoint == "" && strings.Contains(u.RawQuery, "endpoint=") {
		return nil, i18n.Errorf("expected s3://BUCKET[/PREFIX][?endpoint=https://HOST]")
	}
	if s.Endpoint == "" {
		s.Region = cmp.Or(s.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
		profileRegion, profileEndpoint := s3.ProfileLocation(Expand(s.Credentials), s.Profile)
		s.Endpoint = cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), profileEndpoint)
		if s.Endpoint == "" { // the endpoint identifies the target, so it does not follow the profile's region
			s.Endpoint, s.Region = amazonEndpoint(s.Region), cmp.Or(s.Region, profileRegion)
		}
	}
	switch {
	case s.PathStyle && s.HostStyle:
		return nil, i18n.Errorf("set either pathStyle or hostStyle, not both")
	case !slices.Contains([]string{"", "governance", "compliance"}, s.Lock):
		return nil, i18n.Errorf("unknown lock mode %q: use governance or compliance", s.Lock)
	case s.Endpoint == "":
		return nil, i18n.Errorf("invalid region %q: expected a name such as eu-central-1", s.Region)
	case strings.Contains(s.Endpoint, "@"):
		return nil, i18n.Errorf("the endpoint must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	return s, nil
}

// amazonEndpoint returns the URL of Amazon S3 in a region, or "" if the region's name is invalid.
func amazonEndpoint(region string) string {
	switch {
	case region == "":
		return "https://s3.amazonaws.com"
	case strings.Trim(region, "abcdefghijklmnopqrstuvwxyz0123456789-") != "":
		return ""
	case strings.HasPrefix(region, "cn-"):
		return "https://s3." + region + ".amazonaws.com.cn"
	}
	return "https://s3." + region + ".amazonaws.com"
}
