package config

import (
	"net"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
)

// ValidateVault returns the first problem in the vault section, and ignores the other sections.
func ValidateVault(cfg cluster.Config) error {
	v := &validator{cfg: cfg}
	if v.checkVault(); len(v.problems) > 0 {
		return v.problems[0]
	}
	return nil
}

// checkVault checks the vault section. It checks only the format of keys, which are parsed when the
// vault is opened.
func (v *validator) checkVault() {
	vault := v.cfg.Vault
	if vault == nil {
		return
	}
	path := []any{"vault"}
	if len(vault.Targets) == 0 {
		v.add(subPath(path, "targets"), "at least one target is required")
	}
	names := map[string]int{}
	for i, t := range vault.Targets {
		v.checkName(subPath(path, "targets", i, "name"), "target", t.Name, names, i)
		v.checkTarget(subPath(path, "targets", i), t)
		for n, tier := range t.Tiers {
			if !slices.Contains(tierNames(*vault), tier) {
				v.add(subPath(path, "targets", i, "tiers", n), "unknown tier %q (defined tiers: %s)", tier, strings.Join(tierNames(*vault), ", "))
			}
		}
	}
	for i, r := range vault.Recipients {
		if strings.HasPrefix(r, "AGE-SECRET-KEY") || strings.Contains(r, "PRIVATE KEY") {
			v.add(subPath(path, "recipients", i), "this is a private key, which must not be stored here; use its public key (age-keygen -y)")
		} else if !strings.HasPrefix(r, "age1") && !strings.HasPrefix(r, "ssh-") {
			v.add(subPath(path, "recipients", i), "must begin with age1 or ssh-")
		}
	}
	for i, k := range vault.Trusted {
		if !strings.HasPrefix(k, "salvor-verify-1:") {
			v.add(subPath(path, "trusted", i), "must begin with salvor-verify-1:")
		}
	}
	switch {
	case vault.Plain && (len(vault.Recipients) > 0 || vault.PassphraseFile != ""):
		v.add(subPath(path, "plain"), "conflicts with recipients and passphraseFile: backups are either plain or encrypted")
	case len(vault.Recipients) > 0 && vault.PassphraseFile != "":
		v.add(subPath(path, "passphraseFile"), "age cannot combine a passphrase with recipients: remove one of them")
	}
	v.checkOptionalCoordinatorPath(subPath(path, "passphraseFile"), vault.PassphraseFile)
	v.checkOptionalCoordinatorPath(subPath(path, "identity"), vault.Identity)
	v.checkOptionalCoordinatorPath(subPath(path, "signingKey"), vault.SigningKey)
	for i, t := range vault.Tiers {
		if t.Name == "" {
			v.add(subPath(path, "tiers", i, "name"), "a name is required")
		}
		if t.For <= 0 {
			v.add(subPath(path, "tiers", i, "for"), "is required: how long the tier keeps a backup, such as 7d")
		}
	}
	if every := time.Duration(vault.Log.Every); every != 0 && (every < 100*time.Millisecond || every > time.Minute) {
		v.add(subPath(path, "log", "every"), "must be between 100ms and 1m; 1s is typical, and 0 disables WAL shipping")
	}
	for _, n := range []struct {
		name  string
		value *int
	}{{"copies", vault.Objectives.Copies}, {"media", vault.Objectives.Media}, {"offsite", vault.Objectives.Offsite},
		{"offline", vault.Objectives.Offline}, {"immutable", vault.Objectives.Immutable}} {
		if n.value != nil && *n.value < 0 {
			v.add(subPath(path, "objectives", n.name), "must not be negative")
		}
	}
	switch d := vault.Objectives.Survives; d {
	case "", cluster.AllNodes, cluster.OneNode, cluster.EtcdFileSystems, cluster.DamagedData:
	default:
		v.add(subPath(path, "objectives", "survives"), "%q must be all-nodes, one-node, etcd-file-systems or damaged-data", d)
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

func (v *validator) checkTarget(path []any, t cluster.VaultTarget) {
	kinds := 0
	if t.Dir != "" {
		kinds++
		v.checkAbsolute(subPath(path, "dir"), t.Dir)
	}
	if t.Removable != "" {
		kinds++
		v.checkAbsolute(subPath(path, "removable"), t.Removable)
	}
	for _, s := range t.Storages() {
		kinds++
		s.Validate(storageChecker{v, subPath(path, s.Kind)})
		for _, f := range s.Files {
			v.checkOptionalCoordinatorPath(subPath(path, s.Kind, f.Field), *f.Path)
		}
	}
	if len(t.Hosts) > 0 && t.Dir == "" {
		v.add(subPath(path, "hosts"), "is only valid with dir")
	}
	for i, host := range t.Hosts {
		v.checkHostName(subPath(path, "hosts", i), host)
		if slices.Contains(t.Hosts[:i], host) {
			v.add(subPath(path, "hosts", i), "host %q is listed twice", host)
		}
	}
	if kinds != 1 {
		v.add(path, "requires exactly one of dir, s3, sftp or removable")
	}
}

// storageChecker implements cluster.FieldChecker for the fields below path.
type storageChecker struct {
	v    *validator
	path []any
}

// Reject records a problem with a field.
func (s storageChecker) Reject(field, format string, args ...any) {
	s.v.add(subPath(s.path, field), format, args...)
}

// CheckAbsolute rejects a field unless its value is a clean, absolute path.
func (s storageChecker) CheckAbsolute(field, value string) {
	s.v.checkAbsolute(subPath(s.path, field), value)
}

func (v *validator) checkBackup() {
	b := v.cfg.Backup
	if b == nil {
		return
	}
	path := []any{"backup"}
	if b.Schedule != "" {
		if _, err := cron.Parse(b.Schedule); err != nil {
			v.add(subPath(path, "schedule"), "%s", err)
		}
	}
	v.checkOptionalCoordinatorPath(subPath(path, "scratch"), b.Scratch)
	v.checkOptionalCoordinatorPath(subPath(path, "webhookFile"), b.WebhookFile)
	v.checkOptionalCoordinatorPath(subPath(path, "peerKey"), b.PeerKey)
	v.checkOptionalCoordinatorPath(subPath(path, "stateDir"), b.StateDir)
	for i, f := range b.Files {
		v.checkAbsolute(subPath(path, "files", i), f)
	}
	for i, f := range b.Absent {
		v.checkAbsolute(subPath(path, "absent", i), f)
	}
	if b.Listen != "" {
		if _, _, err := net.SplitHostPort(b.Listen); err != nil {
			v.add(subPath(path, "listen"), "%q must be ADDRESS:PORT, such as 127.0.0.1:9379", b.Listen)
		}
	}
	if v.cfg.Vault == nil {
		v.add(path, "there is no vault to back up to: add a vault section")
	}
}
