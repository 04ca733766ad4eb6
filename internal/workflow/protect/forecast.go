package protect

import (
	"context"
	"math"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/backup"
	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cron"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault/retention"
)

const (
	day   = 24 * time.Hour
	month = 30 * day

	// The assumptions of a forecast. docs/guides/storage-targets.md lists them.
	compression    = 4
	bundleBytes    = 256 << 10
	logBytesPerDay = 256 << 20
	s3PartBytes    = 8 << 20
)

// Forecast estimates what the agents will use once the retention is filled.
type Forecast struct {
	// DBBytes is the size of the largest db. It is zero if that is unknown, and then so is Bytes.
	DBBytes int64
	// Backups is the number of backups on each target, and Bytes their size together with the log.
	Backups int
	Bytes   int64
	// Tightest is the directory target with the least space, if there is one, and Room that space.
	Tightest string
	Room     int64
	// Largest is the space on the directory target that has the most.
	Largest int64
	// Shortened is true if the retention was chosen to fit.
	Shortened bool
	// Writes (PUT and LIST, which cost the same) and Reads are the requests to each bucket in 30 days.
	Writes, Reads int64
}

// retentionChoice keeps every backup and the log for all, a backup a day for daily, and one a month
// for monthly.
type retentionChoice struct{ all, daily, monthly time.Duration }

// shorterRetentions returns the alternatives to the default retention, the longest first.
func shorterRetentions() []retentionChoice {
	return []retentionChoice{{3 * day, month, 365 * day}, {day, month, 0}, {day, 7 * day, 0}, {6 * time.Hour, 7 * day, 0}, {3 * time.Hour, 3 * day, 0}, {2 * time.Hour, day, 0}}
}

func (c retentionChoice) apply(v *cluster.Vault) {
	v.Tiers = []cluster.VaultTier{{Name: "hot", For: cluster.Span(c.all)}, {Name: "cold", For: cluster.Span(c.daily), Every: cluster.Span(day)}}
	if c.monthly > 0 {
		v.Tiers = append(v.Tiers, cluster.VaultTier{Name: "archive", For: cluster.Span(c.monthly), Every: cluster.Span(month)})
	}
	v.Log.Keep = cluster.Span(c.all)
}

// isIn reports whether a vault has this retention, and no target refers to its tiers.
func (c retentionChoice) isIn(v cluster.Vault) bool {
	var own cluster.Vault
	c.apply(&own)
	usesTiers := slices.ContainsFunc(v.Targets, func(t cluster.VaultTarget) bool { return len(t.Tiers) > 0 })
	return slices.Equal(own.Tiers, v.Tiers) && own.Log.Keep == v.Log.Keep && !usesTiers
}

// measure records the size of the db, and the space on the directory targets.
func (s *Setup) measure(ctx context.Context) error {
	if s.Config.Managed != nil {
		return nil // the size of its data is unknown before the first backup
	}
	f := &s.Forecast
	hosts, err := s.inspectStorage(ctx, "/")
	for _, h := range hosts {
		f.DBBytes = max(f.DBBytes, h.DBBytes)
	}
	for _, t := range s.Config.Vault.Targets {
		if t.Dir == "" || err != nil {
			continue
		}
		hosts, err = s.inspectStorage(ctx, t.Dir)
		least := int64(math.MaxInt64)
		for i, h := range hosts {
			if !isOn(t, s.agents[i].Host.Name) || h.Space.Size == 0 {
				continue
			}
			room := h.Space.Room() + h.VaultBytes
			if h.WithState {
				room -= f.DBBytes + diskspace.WALBytes // for the test restores
			}
			if f.Tightest == "" || room < f.Room {
				f.Tightest, f.Room = Location(t), max(room, 0)
			}
			least = min(least, room)
		}
		f.Largest = max(f.Largest, least)
	}
	return err
}

// fitRetention completes the forecast. For a new vault, it first chooses the longest retention that the
// largest target would still hold if the cluster doubled in size. Smaller targets are thinned by the agents.
func (s *Setup) fitRetention(now time.Time) {
	f, v := &s.Forecast, s.Config.Vault
	room := f.Largest
	if f.Tightest == "" || slices.ContainsFunc(v.Targets, backup.KeepsEverything) {
		room = math.MaxInt64
	}
	choices := shorterRetentions()
	// A retention that was chosen for the earlier targets may become longer, but no shorter.
	chosen := slices.IndexFunc(choices, func(c retentionChoice) bool { return c.isIn(*v) })
	if s.addsTarget && chosen >= 0 {
		choices, v.Tiers, v.Log.Keep = choices[:chosen+1], nil, 0
	} else if !s.isNewVault || len(s.foundSigners) > 0 { // a shorter retention would prune the existing backups
		choices = nil
	}
	f.estimate(s.Config, now)
	// Without the size of the db, nothing shows that a directory has space for more than before.
	keepsChosen := chosen >= 0 && f.DBBytes == 0 && room < math.MaxInt64
	for _, choice := range choices {
		if 2*f.Bytes > room || keepsChosen {
			choice.apply(v)
			f.Shortened = true
			f.estimate(s.Config, now)
		}
	}
	if f.Bytes > room {
		s.warnings = append(s.warnings, i18n.Textf("The backups will need about %s, but the largest target has %s available. The agents will delete older ones early, and send an alert. Add space, or shorten vault.tiers.",
			i18n.Size(f.Bytes), i18n.Size(room)))
	}
}

func (f *Forecast) estimate(cfg cluster.Config, now time.Time) {
	interval, each := meanInterval(cfg.Backup.Schedule, now), f.DBBytes/compression+bundleBytes
	f.Backups = keptBackups(backup.Policy(*cfg.Vault), interval)
	f.Bytes, f.Writes, f.Reads = int64(f.Backups)*each, 0, 0
	// The numbers of requests are estimates. BenchmarkProtect counts about as many writes, and half the reads.
	add := func(every time.Duration, writes, reads int64) {
		f.Writes += int64(month/every) * writes
		f.Reads += int64(month/every) * reads
	}
	agents := int64(max(1, len(cfg.ControlPlanes().Hosts)))
	add(interval, 60+each/s3PartBytes, 40)
	add(day, 0, agents*3*int64(f.Backups)) // the documents are read again
	if every := time.Duration(cfg.Watch.Every); every > 0 {
		add(every, 1+2*agents, 1+agents)
	}
	if log := cfg.Vault.Log; log.Every > 0 {
		f.Bytes += int64(logBytesPerDay * log.Retention().Hours() / 24)
		add(time.Duration(log.Every), 1, 0)
		add(time.Minute, 3+2*agents, 33+agents) // listing, merging and scrubbing
	}
	if f.DBBytes == 0 {
		f.Bytes = 0
	}
}

// meanInterval returns the average time between two backups. An invalid schedule is rejected elsewhere.
func meanInterval(schedule string, now time.Time) time.Duration {
	const span = 28 * day
	s, err := cron.Parse(schedule)
	if err != nil {
		return span
	}
	runs := 0
	for at := s.Next(now); !at.IsZero() && at.Sub(now) <= span; at = s.Next(at) {
		runs++
	}
	return span / time.Duration(max(runs, 1))
}

// keptBackups returns how many backups a policy keeps, including the one that is being taken.
func keptBackups(p retention.Policy, interval time.Duration) int {
	n, covered := 1, time.Duration(0)
	densestFirst := slices.SortedFunc(slices.Values(p.Tiers), func(a, b retention.Tier) int { return int(a.Every - b.Every) })
	for _, t := range densestFirst {
		if every := max(t.Every, interval); t.For > covered {
			n, covered = n+int((t.For-covered+every-1)/every), t.For
		}
	}
	return n
}
