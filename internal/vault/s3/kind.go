package s3

import (
	"cmp"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/homedir"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Kind returns the functions that parse and open S3 targets.
func Kind() target.Kind {
	return target.Kind{
		Media:   "object",
		Options: []string{"endpoint", "region", "pathStyle", "hostStyle", "credentials", "profile", "ca", "instanceRole", "lock"},
		Parse:   parseURL,
		Open:    openTarget,
	}
}

func openTarget(t cluster.VaultTarget, props target.Properties) (target.Target, error) {
	return FromSettings(t.Name, *t.S3, props, nil)
}

// FromSettings returns the target that c describes. pool may be nil.
func FromSettings(name string, c cluster.VaultS3, props target.Properties, pool *Pool) (*Target, error) {
	u, err := url.Parse(c.Endpoint)
	if err != nil || u.Host == "" {
		return nil, i18n.Errorf("target %s: invalid endpoint %q: expected https://HOST[:PORT]", name, c.Endpoint)
	}
	o := Options{Endpoint: u.Host, Plain: u.Scheme == "http", Region: c.Region, Bucket: c.Bucket, Prefix: c.Prefix, PathStyle: c.PathStyle, HostStyle: c.HostStyle,
		CredentialsFile: homedir.Expand(c.Credentials), Profile: c.Profile, InstanceRole: c.InstanceRole, Lock: c.Lock, CAFile: homedir.Expand(c.CA), Pool: pool}
	return New(name, o, props)
}

// parseURL parses an s3:// URL. Without an endpoint, it uses the environment and the profile as the AWS CLI does.
func parseURL(u *url.URL, t *cluster.VaultTarget) error {
	if u.Host == "" || strings.Contains(u.Host, ":") {
		return i18n.Errorf("expected s3://BUCKET[/PREFIX][?endpoint=https://HOST]")
	}
	q := u.Query()
	s := &cluster.VaultS3{Endpoint: q.Get("endpoint"), Bucket: u.Host, Prefix: strings.Trim(u.Path, "/"), Region: q.Get("region"),
		PathStyle: q.Get("pathStyle") == "true", Credentials: q.Get("credentials"), Profile: q.Get("profile"), CA: q.Get("ca"), InstanceRole: q.Get("instanceRole") == "true"}
	s.HostStyle, s.Lock = q.Get("hostStyle") == "true", q.Get("lock")
	// An empty or malformed endpoint option must not send the requests to Amazon instead.
	if s.Endpoint == "" && strings.Contains(u.RawQuery, "endpoint=") {
		return i18n.Errorf("expected s3://BUCKET[/PREFIX][?endpoint=https://HOST]")
	}
	if s.Endpoint == "" {
		s.Region = cmp.Or(s.Region, os.Getenv("AWS_REGION"), os.Getenv("AWS_DEFAULT_REGION"))
		profileRegion, profileEndpoint := ProfileLocation(homedir.Expand(s.Credentials), s.Profile)
		s.Endpoint = cmp.Or(os.Getenv("AWS_ENDPOINT_URL_S3"), os.Getenv("AWS_ENDPOINT_URL"), profileEndpoint)
		if s.Endpoint == "" { // the endpoint identifies the target, so it does not follow the profile's region
			s.Endpoint, s.Region = amazonEndpoint(s.Region), cmp.Or(s.Region, profileRegion)
		}
	}
	switch {
	case s.PathStyle && s.HostStyle:
		return i18n.Errorf("set either pathStyle or hostStyle, not both")
	case !slices.Contains([]string{"", "governance", "compliance"}, s.Lock):
		return i18n.Errorf("unknown lock mode %q: use governance or compliance", s.Lock)
	case s.Endpoint == "":
		return i18n.Errorf("invalid region %q: expected a name such as eu-central-1", s.Region)
	case strings.Contains(s.Endpoint, "@"):
		return i18n.Errorf("the endpoint must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY")
	}
	t.S3 = s
	return nil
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
