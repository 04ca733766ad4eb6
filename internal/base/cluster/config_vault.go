package cluster

import (
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// Vault configures where backups are stored and how they are encrypted. Its paths are on the host
// where Salvor is started. Secrets are never in salvor.yaml, only in separate files or in the
// environment.
type Vault struct {
	// Targets lists the storage locations. The recommendation is three, on two media, with one offline.
	Targets []VaultTarget `json:"targets" yaml:"targets"`
	// Recipients lists the public keys that backups are encrypted to: age1… or SSH keys.
	Recipients []string `json:"recipients,omitempty" yaml:"recipients,omitempty"`
	// PassphraseFile is a file with a passphrase, as an alternative to Recipients.
	PassphraseFile string `json:"passphraseFile,omitempty" yaml:"passphraseFile,omitempty"`
	// Plain disables encryption. Anyone who can read a target can then read every secret.
	Plain bool `json:"plain,omitempty" yaml:"plain,omitempty"`
	// Identity is the private key file that decrypts backups, for test restores and fetches. Hosts that
	// only take backups do not need it.
	Identity string `json:"identity,omitempty" yaml:"identity,omitempty"`
	// SigningKey is the file of the key that signs manifests.
	SigningKey string `json:"signingKey,omitempty" yaml:"signingKey,omitempty"`
	// Trusted lists verification keys (salvor-verify-1:…). If it is empty, the key of SigningKey is trusted,
	// or else the keys that the Identity file names.
	Trusted []string `json:"trusted,omitempty" yaml:"trusted,omitempty"`
	// LockFor is how long a new backup is protected from deletion on targets that support locks.
	LockFor Span `json:"lockFor,omitzero" yaml:"lockFor,omitempty"`
	// Tiers define how long backups are kept. The default is hot for 7 days, cold for 30 days and
	// archive for 5 years.
	Tiers []VaultTier `json:"tiers,omitempty" yaml:"tiers,omitempty"`
	// Log configures the shipping of etcd's raft log between backups.
	Log VaultLog `json:"log,omitzero" yaml:"log,omitempty"`
	// Objectives are the requirements that `salvor vault status` checks.
	Objectives VaultObjectives `json:"objectives,omitzero" yaml:"objectives,omitempty"`
}

// OnlyReads reports whether no backup can be written with these settings, as in the salvor.yaml that a recovery
// generates. The backups were then taken with other settings, which may have more targets.
func (v *Vault) OnlyReads() bool {
	return v != nil && len(v.Recipients) == 0 && v.PassphraseFile == "" && !v.Plain
}

// VaultTier keeps one backup per Every, up to the age For.
type VaultTier struct {
	Name  string `json:"name" yaml:"name"`
	For   Span   `json:"for" yaml:"for"`
	Every Span   `json:"every,omitzero" yaml:"every,omitempty"`
	// Lock locks the tier's backups for its retention period, on targets that support locks.
	Lock bool `json:"lock,omitempty" yaml:"lock,omitempty"`
}

// VaultObjectives are the requirements for the vault. The defaults are 3 copies, 2 media, 1 offsite
// copy, 1 offline copy, a test restore every 2 days and an offline copy every 8 days. The maximum
// age of the newest backup is objectives.rpo.
type VaultObjectives struct {
	Copies     *int `json:"copies,omitempty" yaml:"copies,omitempty"`
	Media      *int `json:"media,omitempty" yaml:"media,omitempty"`
	Offsite    *int `json:"offsite,omitempty" yaml:"offsite,omitempty"`
	Offline    *int `json:"offline,omitempty" yaml:"offline,omitempty"`
	Immutable  *int `json:"immutable,omitempty" yaml:"immutable,omitempty"`
	ProofAge   Span `json:"proofAge,omitzero" yaml:"proofAge,omitempty"`
	OfflineAge Span `json:"offlineAge,omitzero" yaml:"offlineAge,omitempty"`
	// Survives is the loss that the cluster must survive to count as safe. The default is all-nodes.
	Survives Disaster `json:"survives,omitempty" yaml:"survives,omitempty"`
}

// Disaster is a loss that backups can protect against.
type Disaster string

// The disasters, greatest first.
const (
	// AllNodes is the loss of all control plane nodes, with the keys on them.
	AllNodes Disaster = "all-nodes"
	// OneNode is the loss of any one control plane node.
	OneNode Disaster = "one-node"
	// EtcdFileSystems is the loss of the file systems of all members' data dirs.
	EtcdFileSystems Disaster = "etcd-file-systems"
	// DamagedData is the deletion or corruption of all data dirs.
	DamagedData Disaster = "damaged-data"
)

// Backup configures when and how the agent takes backups.
type Backup struct {
	// Schedule is a cron expression of five fields, in UTC.
	Schedule string `json:"schedule,omitempty" yaml:"schedule,omitempty"`
	// Jitter is the maximum random delay before a scheduled backup.
	Jitter Span `json:"jitter,omitzero" yaml:"jitter,omitempty"`
	// Bandwidth limits the total bytes per second that a backup writes, such as 20MiB.
	Bandwidth Bandwidth `json:"bandwidth,omitzero" yaml:"bandwidth,omitempty"`
	// Unproven skips the test restore after a scheduled backup.
	Unproven bool `json:"unproven,omitempty" yaml:"unproven,omitempty"`
	// Scratch is the directory for test restores. It needs free space for the snapshot and a WAL.
	Scratch string `json:"scratch,omitempty" yaml:"scratch,omitempty"`
	// Files lists additional files and directories to back up from every host.
	Files []string `json:"files,omitempty" yaml:"files,omitempty"`
	// Absent lists files that a backup would otherwise report as missing.
	Absent []string `json:"absent,omitempty" yaml:"absent,omitempty"`
	// Listen is the address on which the agent serves /healthz and /metrics.
	Listen string `json:"listen,omitempty" yaml:"listen,omitempty"`
	// PeerKey is a file with the secret by which the agents authenticate each other. With it, an agent
	// reaches the other hosts through their agents instead of SSH.
	PeerKey string `json:"peerKey,omitempty" yaml:"peerKey,omitempty"`
	// WebhookFile is a file with the URL to notify of failures and recoveries. The URL is in a separate
	// file because it is a secret.
	WebhookFile string `json:"webhookFile,omitempty" yaml:"webhookFile,omitempty"`
	// WebhookFormat is the webhook's payload format. The default is Salvor's own JSON.
	WebhookFormat WebhookFormat `json:"webhookFormat,omitempty" yaml:"webhookFormat,omitempty"`
	// StateDir is the directory for the agent's state. It defaults to "agent" in the first host's state
	// directory.
	StateDir string `json:"stateDir,omitempty" yaml:"stateDir,omitempty"`
}

// Span is a duration that also accepts days, weeks and 365-day years, such as 7d, 4w, 5y or 1d12h.
type Span time.Duration

// MarshalText formats a whole number of days with "d", and any other span as time.Duration does.
func (s Span) MarshalText() ([]byte, error) {
	if d := time.Duration(s); d > 0 && d%(24*time.Hour) == 0 {
		return []byte(strconv.FormatInt(int64(d/(24*time.Hour)), 10) + "d"), nil
	}
	return []byte(time.Duration(s).String()), nil
}

// UnmarshalText parses any number of d, w and y terms, optionally followed by a time.Duration.
func (s *Span) UnmarshalText(b []byte) error {
	rest, total := string(b), 0.0
	invalid := i18n.Errorf("invalid time span %q: use a form such as 7d, 12h, 1d12h or 5y", b)
	if rest == "" {
		return invalid
	}
	if rest == "0" {
		rest = "0s"
	}
	for rest != "" {
		n := strings.IndexFunc(rest, func(r rune) bool { return (r < '0' || r > '9') && r != '.' })
		if n <= 0 { // a number or its unit is missing
			return invalid
		}
		daysPerUnit := map[byte]float64{'d': 1, 'w': 7, 'y': 365}[rest[n]]
		if daysPerUnit == 0 { // not d, w or y, so the rest is a time.Duration
			d, err := time.ParseDuration(rest)
			if err != nil {
				return invalid
			}
			total += float64(d)
			break
		}
		v, err := strconv.ParseFloat(rest[:n], 64)
		if err != nil {
			return invalid
		}
		total += v * daysPerUnit * float64(24*time.Hour)
		rest = rest[n+1:]
	}
	if total < 0 || total > 1<<62 {
		return invalid
	}
	*s = Span(total)
	return nil
}

// Bandwidth is a rate in bytes per second. It is encoded with a unit, such as 500KiB or 20MiB.
type Bandwidth int64

// MarshalText formats w in the largest unit that divides it.
func (w Bandwidth) MarshalText() ([]byte, error) {
	for _, u := range bandwidthUnits() {
		if w > 0 && int64(w)%u.size == 0 {
			return []byte(strconv.FormatInt(int64(w)/u.size, 10) + u.name), nil
		}
	}
	return []byte(strconv.FormatInt(int64(w), 10) + "B"), nil
}

// UnmarshalText parses a number with a unit.
func (w *Bandwidth) UnmarshalText(b []byte) error {
	for _, u := range bandwidthUnits() {
		text, ok := strings.CutSuffix(string(b), u.name)
		if !ok {
			continue
		}
		n, err := strconv.ParseInt(text, 10, 64)
		if err != nil || n <= 0 || n > 1<<50/u.size {
			break
		}
		*w = Bandwidth(n * u.size)
		return nil
	}
	return i18n.Errorf("invalid bandwidth %q: use bytes per second, such as 500KiB or 20MiB", b)
}

type bandwidthUnit struct {
	name string
	size int64
}

func bandwidthUnits() []bandwidthUnit {
	return []bandwidthUnit{{"GiB", 1 << 30}, {"MiB", 1 << 20}, {"KiB", 1 << 10}, {"GB", 1e9}, {"MB", 1e6}, {"kB", 1e3}}
}
