package backup

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/host/diskspace"
	"github.com/salvor-project/salvor/internal/vault"
	"github.com/salvor-project/salvor/internal/vault/catalog"
	"github.com/salvor-project/salvor/internal/vault/target"
)

// Need is the space that is about to be used, in bytes.
type Need struct {
	// Backup is needed on each target.
	Backup int64
	// Scratch is needed in ScratchDir on this host, which may share a disk with a target.
	Scratch    int64
	ScratchDir string
}

// NeedFor returns what another backup like m needs, with some growth. scratch is the directory of its
// test restore, or "" if there is none.
func NeedFor(m catalog.Manifest, scratch string) Need {
	n := Need{Backup: m.StoredBytes() + m.StoredBytes()/8, ScratchDir: scratch}
	if part, ok := dataPart(m); ok && scratch != "" {
		n.Scratch = scratchBytes(part)
	}
	return n
}

// logRoom is the space that is kept above the reserve, for the log that is shipped until the next check.
func logRoom(s diskspace.Space) int64 { return min(s.Reserve/8, 256<<20) }

// IsTight reports whether a target is about to refuse the log.
func IsTight(s diskspace.Space) bool { return !s.Fits(logRoom(s) / 2) }

// Shortage describes a target that had less space than was needed.
type Shortage struct {
	vault.Thinned
	Target string
	// Space is its state before it was thinned.
	Space diskspace.Space
	Err   error
}

// Text says what was done about the shortage, and what the operator can do.
func (s Shortage) Text() i18n.Text {
	done := i18n.Textf("Deleting older backups there would not help.")
	if s.Err != nil {
		done = i18n.Textf("Older backups could not be deleted: %v.", s.Err)
	} else if s.Bytes > 0 {
		done = i18n.Textf("%s of older backups and log were deleted there before their time.", i18n.Size(s.Bytes))
	}
	return i18n.Textf("target %s is short of space: it had %s free, and %s must stay free for etcd and the kubelet. %s Add space, or shorten vault.tiers and vault.log.keep.",
		s.Target, i18n.Size(s.Space.Free), i18n.Size(s.Space.Reserve), done)
}

// MakeRoom thins a cluster's data on each directory target that lacks the needed space, and returns
// the number of bytes that it has freed. Shortages describes those targets afterwards, except for one that
// is merely smaller than another.
func (v *Vault) MakeRoom(ctx context.Context, clusterName string, need Need) (freed int64) {
	for _, t := range v.Targets { // in turn, because two may share a disk
		space, known := v.Space(ctx, t)
		if !known {
			continue
		}
		goals := need.goals(space)
		if space.Size == 0 || goals[0] <= 0 {
			continue
		}
		thinned, err := v.Thin(ctx, t, clusterName, v.Policy, goals...)
		freed += thinned.Bytes
		if hasRoomNow := err == nil && thinned.Bytes >= goals[0]; hasRoomNow && v.keptElsewhere(ctx, t) {
			continue
		}
		s, seen := v.shortages[t.Name()]
		if !seen {
			s = Shortage{Target: t.Name(), Space: space}
		}
		s.Backups, s.Bytes, s.Err = append(s.Backups, thinned.Backups...), s.Bytes+thinned.Bytes, err
		v.shortages[t.Name()] = s
	}
	return freed
}

// KeepsEverything reports whether a target is never thinned, and stores all tiers.
func KeepsEverything(t cluster.VaultTarget) bool { return t.IsOnServer() && len(t.Tiers) == 0 }

// keptElsewhere reports whether another target has the space for the backups that a small one gives up.
func (v *Vault) keptElsewhere(ctx context.Context, small target.Target) bool {
	for i, other := range v.Config.Targets {
		if KeepsEverything(other) {
			return true
		}
		if other.Name == small.Name() || other.Dir == "" || len(other.Tiers) > 0 {
			continue
		}
		if space, known := v.Space(ctx, v.Targets[i]); known && space.Room() > space.Size/4 {
			return true
		}
	}
	return false
}

// goals returns how many bytes to free on a file system, from the best outcome to the least.
func (n Need) goals(s diskspace.Space) []int64 {
	backup, scratch, log := n.Backup-s.Room(), n.scratchOn(s), logRoom(s)
	return []int64{
		backup + scratch + log,
		backup + max(scratch, log),
		max(backup, log-s.Room()),
		log - s.Room(),
		s.ForEtcd - s.Free, // if not even the log can go on, only etcd is worth giving up backups for
	}
}

// scratchOn returns how much of the test restore goes to a file system.
func (n Need) scratchOn(s diskspace.Space) int64 {
	if n.Scratch == 0 {
		return 0
	}
	if own, err := diskspace.Of(n.ScratchDir); err != nil || own.Device != s.Device {
		return 0
	}
	return n.Scratch
}

// Shortages returns the targets that MakeRoom has found short of space since the vault was opened.
func (v *Vault) Shortages() (all []Shortage) {
	for _, name := range slices.Sorted(maps.Keys(v.shortages)) {
		all = append(all, v.shortages[name])
	}
	return all
}

// spaceTimeout keeps a target that hangs from delaying the others.
const spaceTimeout = 10 * time.Second

// Space describes the disk of a directory target. known is false for other kinds of targets, and if
// it does not respond.
func (v *Vault) Space(ctx context.Context, t target.Target) (s diskspace.Space, known bool) {
	disk, ok := t.(diskspace.Measurer)
	if !ok || t.Properties().Absent {
		return s, false
	}
	ctx, cancel := context.WithTimeout(ctx, spaceTimeout)
	defer cancel()
	answer := make(chan diskspace.Space, 1)
	go func() {
		defer close(answer)
		if s, err := disk.Space(ctx); err == nil {
			answer <- s
		}
	}()
	select {
	case s, known = <-answer:
	case <-ctx.Done():
	}
	return s, known
}

// withRoom makes room for a backup like the previous one, and calls take. If the backup is larger and
// fits on no target, it frees more and tries again.
func (j Job) withRoom(ctx context.Context, earlier predecessors, take func() (vault.Result, error)) (vault.Result, error) {
	if len(earlier.entries) == 0 {
		return take()
	}
	name, need := j.Fleet.Config.Cluster, NeedFor(earlier.entries[0].Manifest, j.ProveIn)
	j.Vault.MakeRoom(ctx, name, need)
	res, err := take()
	for errors.Is(err, target.ErrFull) && len(res.Receipts) == 0 {
		if j.Vault.MakeRoom(ctx, name, Need{Backup: j.Vault.mostRoom(ctx) * 3 / 2}) == 0 {
			break
		}
		res, err = take()
	}
	return res, err
}

func (v *Vault) mostRoom(ctx context.Context) (most int64) {
	for _, t := range v.Targets {
		space, _ := v.Space(ctx, t)
		most = max(most, space.Room())
	}
	return most
}
