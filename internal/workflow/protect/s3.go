package protect

import (
	"cmp"
	"context"
	"maps"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/vault/s3"
)

// keepS3Endpoint keeps the old settings of a bucket that was named with no options but its credentials. The
// same command in a shell without AWS_ENDPOINT_URL must not send the backups to Amazon.
func keepS3Endpoint(given cluster.VaultTarget, text string, old []cluster.VaultTarget) {
	_, query, _ := strings.Cut(text, "?")
	options, _ := url.ParseQuery(query) // it has been validated
	maps.DeleteFunc(options, func(name string, _ []string) bool { return name == "profile" || name == "credentials" })
	if given.S3 == nil || len(options) > 0 || os.Getenv("AWS_ENDPOINT_URL_S3")+os.Getenv("AWS_ENDPOINT_URL") != "" {
		return
	}
	if i := slices.IndexFunc(old, func(t cluster.VaultTarget) bool { return Location(t) == Location(given) }); i >= 0 {
		bucket := *old[i].S3
		bucket.Credentials, bucket.Profile = given.S3.Credentials, given.S3.Profile
		bucket.InstanceRole = bucket.InstanceRole && query == ""
		*given.S3 = bucket
	}
}

// completeS3 marks a new bucket as offsite, and fills in a known one from its previous settings. Every
// target needs a probe, except for a bucket whose credentials this machine may lack.
func completeS3(t *cluster.VaultTarget, previous cluster.VaultTarget, known bool) (needsProbe bool) {
	bucket, old := t.S3, previous.S3
	if bucket == nil {
		return true
	}
	t.Offsite = t.Offsite || !known
	if known {
		bucket.Lock, bucket.Region = cmp.Or(bucket.Lock, old.Lock), cmp.Or(bucket.Region, old.Region)
		if NeedsAccessKey(*t) {
			bucket.Credentials, bucket.Profile, bucket.InstanceRole = old.Credentials, old.Profile, old.InstanceRole
			return false
		}
	}
	return !bucket.InstanceRole // only the hosts have the role
}

// NeedsAccessKey reports whether t is a bucket that names neither credentials nor a role for the agents.
func NeedsAccessKey(t cluster.VaultTarget) bool {
	return t.S3 != nil && t.S3.Credentials == "" && t.S3.Profile == "" && !t.S3.InstanceRole
}

// errNoAgentKey refuses the key in the environment or the default profile, which may be an administrator's.
var errNoAgentKey = i18n.WithHint(i18n.Errorf("no S3 credentials were named for the agents, and those of this shell are not copied to the nodes"),
	"create a key for this bucket alone, and add ?profile=NAME or ?credentials=FILE to the target; or use a role with ?instanceRole=true")

// probeWithKey is probe for a bucket whose access key is not in a file yet.
func (s *Setup) probeWithKey(ctx context.Context, t cluster.VaultTarget, old []cluster.VaultTarget, key s3.Key) error {
	if key.ID == "" {
		return i18n.Errorf("target %s: %w", Location(t), errNoAgentKey)
	}
	dir, remove, err := durable.MakeTempDir("", "salvor-key-")
	if err != nil {
		return err
	}
	defer remove()
	bucket := *t.S3
	t.S3, bucket.Credentials, bucket.Profile = &bucket, filepath.Join(dir, "credentials"), defaultProfile
	if err := os.WriteFile(bucket.Credentials, key.File(), 0o600); err != nil {
		return err
	}
	return s.probe(ctx, t, old)
}

// gatherS3Key selects the agents' access key: the one that a target names, or else key. They get neither the
// operator's other profiles nor the key in the environment.
func (s *Setup) gatherS3Key(t cluster.VaultTarget, key s3.Key) (err error) {
	if t.S3 == nil || t.S3.InstanceRole && t.S3.Credentials == "" {
		return nil
	}
	name := t.Name + credentialsSuffix
	if t.S3.Credentials != "" {
		_, err := s.readKey(name, &t.S3.Credentials)
		if err != nil && filepath.Dir(t.S3.Credentials) == s.agentDir() { // the hosts were reinstalled
			t.S3.Credentials, t.S3.Profile = "", ""
		} else if err != nil {
			return err
		} else if s.unsaved[t.S3.Credentials] != nil { // it is the agents' file
			t.S3.Profile = defaultProfile
			s.AccessKeys = append(s.AccessKeys, i18n.Textf("the one that the agents already have, for %s", Location(t)))
			return nil
		}
	}
	if t.S3.Credentials+t.S3.Profile != "" {
		key, err = s3.AccessKey(backup.Expand(t.S3.Credentials), t.S3.Profile)
	} else if key.ID == "" {
		err = errNoAgentKey
	}
	if err != nil {
		return err
	}
	s.secrets[name] = key.File()
	s.AccessKeys = append(s.AccessKeys, i18n.Textf("…%s from %s, for %s", key.ID[max(0, len(key.ID)-4):], key.Origin, Location(t)))
	if t.S3.Credentials == "" { // a recovery may run in a shell without today's environment
		t.S3.Credentials, t.S3.Profile = s.addKey(name, s.secrets[name]), defaultProfile
	}
	return nil
}

const defaultProfile = "default"

func clearAWSProfiles(targets []cluster.VaultTarget) {
	for _, t := range targets {
		if t.S3 != nil {
			t.S3.Profile = ""
		}
	}
}

// pinAWSProfiles makes each bucket with a credentials file use its default profile.
func pinAWSProfiles(targets []cluster.VaultTarget) {
	for _, t := range targets {
		if t.S3 != nil && t.S3.Credentials != "" {
			t.S3.Profile = defaultProfile
		}
	}
}

// setLockPeriod sets vault.lockFor. It refuses a request with only a mode or only a period, which would lock nothing.
func (s *Setup) setLockPeriod(r Request) error {
	v := s.Config.Vault
	v.LockFor = cmp.Or(cluster.Span(r.LockFor), v.LockFor)
	hasMode := func(t cluster.VaultTarget) bool { return t.S3 != nil && t.S3.Lock != "" }
	modeRequested := slices.ContainsFunc(r.Targets, func(text string) bool {
		t, err := ParseTarget(text)
		return err == nil && hasMode(t)
	})
	lacksPeriod := modeRequested && v.LockFor == 0
	lacksMode := r.LockFor != 0 && !slices.ContainsFunc(v.Targets, hasMode)
	if lacksPeriod || lacksMode || r.LockFor < 0 {
		return i18n.Errorf("object lock needs both lock=governance or lock=compliance in an S3 target, and a period such as --lock-for 30d")
	}
	return nil
}

// prepareBucket gives a bucket the chart's CA, and refuses any other target.
func (p Pod) prepareBucket(s *Setup, t cluster.VaultTarget) error {
	if t.S3 == nil {
		return i18n.Errorf("target %s: the Helm chart supports only s3:// targets: use `salvor protect` instead", Location(t))
	}
	if p.CA != "" {
		t.S3.CA = s.addKey(t.Name+".ca", []byte(p.CA))
	}
	return nil
}
