package config

import (
	"net"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
)

// vault checks the vault section. It checks only the format of keys, which are parsed when the
// vault is opened.
func (j *validator) vault() {
	v := j.cfg.Vault
	if v == nil {
		return
	}
	path := []any{"vault"}
	if len(v.Targets) == 0 {
		j.add(at(path, "targets"), "at least one target is required")
	}
	names := map[string]int{}
	for i, t := range v.Targets {
		j.name(at(path, "targets", i, "name"), "target", t.Name, names, i)
		j.target(at(path, "targets", i), t)
		for n, tier := range t.Tiers {
			if !slices.Contains(tierNames(*v), tier) {
				j.add(at(path, "targets", i, "tiers", n), "unknown tier %q (defined tiers: %s)", tier, strings.Join(tierNames(*v), ", "))
			}
		}
	}
	for i, r := range v.Recipients {
		if strings.HasPrefix(r, "AGE-SECRET-KEY") || strings.Contains(r, "PRIVATE KEY") {
			j.add(at(path, "recipients", i), "this is a private key, which must not be stored here; use its public key (age-keygen -y)")
		} else if !strings.HasPrefix(r, "age1") && !strings.HasPrefix(r, "ssh-") {
			j.add(at(path, "recipients", i), "must begin with age1 or ssh-")
		}
	}
	for i, k := range v.Trusted {
		if !strings.HasPrefix(k, "salvor-verify-1:") {
			j.add(at(path, "trusted", i), "must begin with salvor-verify-1:")
		}
	}
	switch {
	case v.Plain && (len(v.Recipients) > 0 || v.PassphraseFile != ""):
		j.add(at(path, "plain"), "conflicts with recipients and passphraseFile: backups are either plain or encrypted")
	case len(v.Recipients) > 0 && v.PassphraseFile != "":
		j.add(at(path, "passphraseFile"), "age cannot combine a passphrase with recipients: remove one of them")
	}
	for _, f := range []struct{ name, value string }{
		{"passphraseFile", v.PassphraseFile}, {"identity", v.Identity}, {"signingKey", v.SigningKey}} {
		if f.value != "" {
			j.coordinatorPath(at(path, f.name), f.value)
		}
	}
	for i, t := range v.Tiers {
		if t.Name == "" {
			j.add(at(path, "tiers", i, "name"), "a name is required")
		}
		if t.For <= 0 {
			j.add(at(path, "tiers", i, "for"), "is required: how long the tier keeps a backup, such as 7d")
		}
	}
	if every := time.Duration(v.Log.Every); every != 0 && (every < 100*time.Millisecond || every > time.Minute) {
		j.add(at(path, "log", "every"), "must be between 100ms and 1m; 1s is typical, and 0 disables WAL shipping")
	}
	for _, n := range []struct {
		name  string
		value *int
	}{{"copies", v.Objectives.Copies}, {"media", v.Objectives.Media}, {"offsite", v.Objectives.Offsite},
		{"offline", v.Objectives.Offline}, {"immutable", v.Objectives.Immutable}} {
		if n.value != nil && *n.value < 0 {
			j.add(at(path, "objectives", n.name), "must not be negative")
		}
	}
}

// tierNames returns the names of the configured tiers, or else of the default ones.
func tierNames(v cluster.Vault) []string {
	names := []string{"hot", "cold", "archive"}
	if len(v.Tiers) > 0 {
		names = nil
	}
	for _, t := range v.Tiers {
		names = append(names, t.Name)
	}
	return names
}

// target checks one vault target.
func (j *validator) target(path []any, t cluster.VaultTarget) {
	kinds := 0
	if t.Dir != "" {
		kinds++
		j.absolute(at(path, "dir"), t.Dir)
	}
	if t.Removable != "" {
		kinds++
		j.absolute(at(path, "removable"), t.Removable)
	}
	if t.S3 != nil {
		kinds++
		j.s3(at(path, "s3"), *t.S3)
	}
	if t.SFTP != nil {
		kinds++
		j.sftp(at(path, "sftp"), *t.SFTP)
	}
	if kinds != 1 {
		j.add(path, "requires exactly one of dir, s3, sftp or removable")
	}
}

func (j *validator) s3(path []any, s cluster.VaultS3) {
	u, err := url.Parse(s.Endpoint)
	switch {
	case s.Endpoint == "":
		j.add(at(path, "endpoint"), "is required: the server's URL, such as https://s3.eu-central-1.amazonaws.com")
	case err != nil || (u.Scheme != "https" && u.Scheme != "http") || u.Host == "" || strings.Trim(u.Path, "/") != "" || u.RawQuery != "":
		j.add(at(path, "endpoint"), "%q must be https://HOST[:PORT] without a path", s.Endpoint)
	case u.User != nil:
		j.add(at(path, "endpoint"), "must not contain credentials: use a credentials file")
	}
	if s.Bucket == "" {
		j.add(at(path, "bucket"), "is required")
	}
	switch s.Lock {
	case "", "governance", "compliance":
	default:
		j.add(at(path, "lock"), "unknown lock mode %q: use governance or compliance", s.Lock)
	}
	for _, f := range []struct{ name, value string }{{"ca", s.CA}, {"credentials", s.Credentials}} {
		if f.value != "" {
			j.coordinatorPath(at(path, f.name), f.value)
		}
	}
}

func (j *validator) sftp(path []any, s cluster.VaultSFTP) {
	if s.Address == "" {
		j.add(at(path, "address"), "is required: [user@]host[:port]")
	} else {
		j.address(at(path, "address"), s.Address)
	}
	j.absolute(at(path, "path"), s.Path)
	for _, f := range []struct{ name, value string }{{"identity", s.Identity}, {"knownHosts", s.KnownHosts}} {
		if f.value != "" {
			j.coordinatorPath(at(path, f.name), f.value)
		}
	}
}

// backup checks the backup section.
func (j *validator) backup() {
	b := j.cfg.Backup
	if b == nil {
		return
	}
	path := []any{"backup"}
	if b.Schedule != "" {
		if _, err := cron.Parse(b.Schedule); err != nil {
			j.add(at(path, "schedule"), "%s", err)
		}
	}
	for _, f := range []struct{ name, value string }{{"scratch", b.Scratch}, {"webhookFile", b.WebhookFile}, {"stateDir", b.StateDir}} {
		if f.value != "" {
			j.coordinatorPath(at(path, f.name), f.value)
		}
	}
	for i, f := range b.Files {
		j.absolute(at(path, "files", i), f)
	}
	for i, f := range b.Absent {
		j.absolute(at(path, "absent", i), f)
	}
	if b.Listen != "" {
		if _, _, err := net.SplitHostPort(b.Listen); err != nil {
			j.add(at(path, "listen"), "%q must be ADDRESS:PORT, such as 127.0.0.1:9379", b.Listen)
		}
	}
	if j.cfg.Vault == nil {
		j.add(path, "there is no vault to back up to: add a vault section")
	}
}
