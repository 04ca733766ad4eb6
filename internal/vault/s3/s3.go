// Package s3 implements a vault target in an S3 bucket.
//
// In a versioned bucket, it reads the oldest version of each object. The vault writes every object
// once, so a later version or a delete marker comes from something else and must not hide the
// original. With object lock, objects get a retention period that protects them from deletion.
package s3

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/http"
	"net/url"
	"os"
	"strings"
	"sync"
	"time"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/s3utils"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Options configure the bucket. Without an access key, credentials are found as in the AWS CLI.
type Options struct {
	Endpoint                           string // host or host:port
	Plain                              bool   // use HTTP instead of HTTPS
	CAFile                             string // PEM; empty uses the system's CAs
	CA                                 string // PEM, instead of CAFile; not with a Pool
	SkipVerify                         bool   // accept any certificate; not with a Pool
	Region                             string // empty uses the region that the server reports
	Bucket, Prefix                     string // Prefix is an optional directory in the bucket
	PathStyle                          bool   // put the bucket in the URL path rather than the host name
	HostStyle                          bool   // put the bucket in the host name; with neither style, the endpoint decides
	AccessKey, SecretKey, SessionToken string
	CredentialsFile, Profile           string // in the format of ~/.aws/credentials; if set, the environment is not searched
	InstanceRole                       bool   // get credentials from the cloud's instance metadata service
	Lock                               string // "", "governance" or "compliance"; requires a bucket with object lock
	PartSize                           int64  // bytes per upload part, at least 5 MiB; the default is 8 MiB
	Pool                               *Pool  // optional; shares connections with other targets
}

// Target stores backups in a bucket.
type Target struct {
	client
	name     string
	props    target.Properties
	bucket   string
	prefix   string // empty, or ends with a slash
	lockMode minio.RetentionMode
	partSize int64
	// keyFile is the credentials file, if one is used.
	keyFile string
	// foreign is set by ReadCurrentVersions.
	foreign bool

	mu               sync.Mutex
	versioned        *bool             // nil until queried
	defaultRetention *bool             // whether the bucket has default retention; nil until queried
	retentionDenied  bool              // the access key may not read the default retention
	unconditional    bool              // the server does not support conditional writes
	oldestIDs        map[string]string // cached ID of each object's oldest version
	fresh            map[string]bool   // objects that this Target wrote in one request, under a new name
}

var (
	_ target.Target   = (*Target)(nil)
	_ target.Retainer = (*Target)(nil)
)

const (
	minPart     = 5 << 20 // the minimum part size in S3
	defaultPart = 8 << 20 // S3 allows 10,000 parts, so an object can have 78 GiB
	inFlight    = 3       // concurrent parts per upload
)

// New returns a target. It makes no network requests.
func New(name string, o Options, props target.Properties) (*Target, error) {
	if o.Bucket == "" || o.Endpoint == "" {
		return nil, i18n.Errorf("target %s: endpoint and bucket are required", name)
	}
	t := &Target{name: name, props: props, bucket: o.Bucket, partSize: cmp.Or(o.PartSize, defaultPart), oldestIDs: map[string]string{}, fresh: map[string]bool{}}
	t.lockMode = minio.RetentionMode(strings.ToUpper(o.Lock))
	if t.lockMode != "" && !t.lockMode.IsValid() {
		return nil, i18n.Errorf("target %s: lock must be governance or compliance, not %q", name, o.Lock)
	}
	t.props.Immutable = t.lockMode != ""
	t.prefix = strings.Trim(o.Prefix, "/")
	if t.prefix != "" {
		t.prefix += "/"
	}
	if t.partSize < minPart {
		return nil, i18n.Errorf("target %s: part size %d is below the S3 minimum of %d {byte|bytes}", name, t.partSize, minPart)
	}
	var err error
	if t.client, err = o.Pool.client(o); err != nil {
		return nil, i18n.Errorf("target %s: %w", name, err)
	}
	if o.AccessKey == "" {
		t.keyFile = o.CredentialsFile
	}
	return t, nil
}

// client sends requests to one server with one access key.
type client struct {
	core   minio.Core
	server *serverTransport
}

func newClient(o Options, transportFor func(Options) (*http.Transport, error)) (client, error) {
	tr, err := transportFor(o)
	if err != nil {
		return client{}, err
	}
	server := &serverTransport{RoundTripper: tr}
	regions := regionTransport{next: server}
	if endpoint := (url.URL{Host: o.Endpoint}); s3utils.IsAmazonEndpoint(endpoint) {
		regions.amazon, regions.firstGuess = true, cmp.Or(o.Region, s3utils.GetRegionFromURL(endpoint))
	}
	settings := minio.Options{Creds: loadCredentials(o), Secure: !o.Plain, Region: o.Region, BucketLookup: addressing(o), Transport: regions, MaxRetries: 3}
	if regions.amazon { // AWS_REGION need not be the bucket's region, and the client never leaves one that it was given
		settings.Region, settings.CustomRegionViaURL = "", func(url.URL) string { return "" }
	}
	c, err := minio.New(o.Endpoint, &settings)
	return client{minio.Core{Client: c}, server}, err
}

// addressing decides whether the bucket is in the path or in the host name.
func addressing(o Options) minio.BucketLookupType {
	endpoint := url.URL{Host: o.Endpoint}
	switch host := endpoint.Hostname(); {
	case o.PathStyle, s3utils.IsValidIP(host):
		return minio.BucketLookupPath
	case s3utils.IsAmazonEndpoint(endpoint): // host style, unless a dot in the bucket's name would break TLS
		return minio.BucketLookupAuto
	case o.HostStyle, strings.HasSuffix(host, ".myqcloud.com"): // Tencent COS refuses path style
		return minio.BucketLookupDNS
	}
	return minio.BucketLookupAuto
}

func transport(o Options) (*http.Transport, error) {
	tr, err := minio.DefaultTransport(!o.Plain)
	if err != nil {
		return nil, err
	}
	tr.ResponseHeaderTimeout = time.Minute
	pem := []byte(o.CA)
	if o.CAFile != "" {
		if pem, err = os.ReadFile(o.CAFile); err != nil {
			return nil, i18n.Errorf("read CA: %w", err)
		}
	}
	if o.SkipVerify {
		tr.TLSClientConfig = &tls.Config{InsecureSkipVerify: true, MinVersion: tls.VersionTLS12}
	} else if o.CAFile != "" || o.CA != "" {
		pool := x509.NewCertPool()
		if !pool.AppendCertsFromPEM(pem) {
			return nil, i18n.Errorf("read CA %s: no PEM certificate found", cmp.Or(o.CAFile, o.Endpoint))
		}
		tr.TLSClientConfig = &tls.Config{RootCAs: pool, MinVersion: tls.VersionTLS12}
	}
	return tr, nil
}

// ReadCurrentVersions prepares a new target for reading the bucket of another program, which replaces
// and deletes its objects. Old versions and unfinished uploads are then ignored.
func (t *Target) ReadCurrentVersions() { t.foreign, t.versioned = true, new(false) }

// Name returns the target's name.
func (t *Target) Name() string { return t.name }

// Properties returns the target's properties. Immutable is set if a lock mode is configured.
func (t *Target) Properties() target.Properties { return t.props }

// Probe checks that the bucket exists and is readable, and that it has object lock if the
// configuration requires it.
func (t *Target) Probe(ctx context.Context) error {
	if _, err := t.isVersioned(ctx); err != nil { // also discovers the region, which the bodyless HEAD response below does not name
		return t.wrap("probe", t.bucket, err)
	}
	exists, err := t.core.BucketExists(ctx, t.bucket)
	if err != nil {
		return t.wrap("probe", t.bucket, err)
	}
	if !exists {
		return t.wrap("probe", t.bucket, minio.ErrorResponse{Code: minio.NoSuchBucket, Message: "no such bucket"})
	}
	if t.lockMode == "" {
		return nil
	}
	enabled, _, _, _, err := t.core.GetObjectLockConfig(ctx, t.bucket)
	if err == nil && enabled != "Enabled" {
		err = i18n.Errorf("object lock is not enabled on the bucket")
	}
	if err != nil {
		return &target.Error{Target: t.name, Op: "probe", Key: t.bucket, Err: err,
			Hint: i18n.Textf("object lock is enabled when a bucket is created; use another bucket or remove the lock from salvor.yaml")}
	}
	return nil
}

// Retain extends an object's lock; see target.Retainer.
func (t *Target) Retain(ctx context.Context, key string, until time.Time) error {
	if t.lockMode == "" {
		return nil
	}
	id, err := t.oldestVersionID(ctx, key)
	if err == nil {
		if current, err := t.lockedUntil(ctx, key, id); err == nil && !until.After(current) {
			return nil
		}
		until = until.UTC()
		err = t.core.PutObjectRetention(ctx, t.bucket, t.prefix+key, minio.PutObjectRetentionOptions{
			Mode: &t.lockMode, RetainUntilDate: &until, VersionID: id})
	}
	return t.wrap("retain", key, err)
}

// wrap returns err as a target.Error, with a hint if the cause is a known one.
func (t *Target) wrap(op, key string, err error) error {
	if _, wrapped := errors.AsType[*target.Error](err); err == nil || wrapped {
		return err
	}
	e := &target.Error{Target: t.name, Op: op, Key: key, Err: err}
	withHint := func(known error, hint i18n.Text) error {
		e.Err, e.Hint = i18n.Errorf("%w: %w", known, err), hint
		return e
	}
	var res minio.ErrorResponse
	errors.As(err, &res) // err may be joined from several failed parts
	if hint := t.keyFileHint(); !hint.IsZero() {
		e.Hint = hint
		return e
	}
	switch res.Code {
	case minio.NoSuchKey, "NoSuchVersion":
		return withHint(target.ErrNotFound, i18n.Text{})
	case minio.NoSuchBucket:
		e.Hint = i18n.Textf("create the bucket %s or correct its name", t.bucket)
	case minio.PreconditionFailed:
		return withHint(target.ErrExists, i18n.Text{})
	case "AuthorizationHeaderMalformed", "InvalidRegion", "InvalidRegionName":
		e.Hint = i18n.Textf("set region to the one that the server expects, or omit it")
	case "PathStyleDomainForbidden", "SecondLevelDomainForbidden":
		e.Hint = i18n.Textf("the server needs the bucket in the host name: set hostStyle=true for the target")
		return e
	case "InvalidAccessKeyId", "SignatureDoesNotMatch", "InvalidToken", "ExpiredToken", "TokenRefreshRequired":
		return withHint(target.ErrDenied, i18n.Textf("the access key is wrong or has expired: replace it"))
	case "RequestTimeTooSkewed":
		return withHint(target.ErrDenied, i18n.Textf("correct this host's clock: it differs from the server's by more than 15 minutes"))
	case minio.AccessDenied, "AllAccessDisabled", "AccountProblem":
		if own, err := t.core.GetCreds(); err == nil && own.AccessKeyID == "" {
			return withHint(target.ErrDenied, i18n.ErrorText(errNoKey))
		}
		return withHint(target.ErrDenied, t.permissionsHint())
	case "ObjectLocked", "InvalidRequest.ObjectLocked":
		return withHint(target.ErrLocked, i18n.Text{})
	case "QuotaExceeded", "XMinioStorageFull", "InsufficientStorage", "EntityTooLarge.Quota":
		return withHint(target.ErrFull, i18n.Textf("raise the bucket's quota or prune the vault"))
	}
	switch res.StatusCode {
	case http.StatusInsufficientStorage:
		return withHint(target.ErrFull, i18n.Textf("raise the bucket's quota or prune the vault"))
	case http.StatusUnauthorized, http.StatusForbidden:
		return withHint(target.ErrDenied, i18n.Textf("the access key is wrong, has expired or lacks a permission; %s", t.permissionsHint()))
	}
	return e
}

// permissionsHint returns a hint that lists every permission that the target needs.
func (t *Target) permissionsHint() i18n.Text {
	if t.foreign {
		return i18n.Textf("the access key needs ListBucket and GetObject on bucket %s", t.bucket)
	}
	return i18n.Textf("the access key needs these permissions on bucket %s and its objects: ListBucket, GetObject, PutObject, DeleteObject, "+
		"ListBucketMultipartUploads, ListMultipartUploadParts and AbortMultipartUpload; "+
		"with versioning, also GetBucketVersioning, ListBucketVersions, GetObjectVersion and DeleteObjectVersion; "+
		"with object lock, also GetBucketObjectLockConfiguration, GetObjectRetention and PutObjectRetention", t.bucket)
}
