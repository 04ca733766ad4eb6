package backup

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// stopped lists what can be salvaged of the data dirs, best first. As in a recovery,
// a WAL whose own db is broken is replayed on another member's db.
func stopped(ctx context.Context, fleet *rpc.Fleet, said []string) ([]source, error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var dirs []source
	for _, h := range withMembers(fleet) {
		wg.Go(func() {
			disks, err := h.Disks(ctx, fleet.Config)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				said = append(said, fmt.Sprintf("host %s: %v", h.Name, err))
			}
			for _, d := range disks {
				switch {
				case !d.Data.OK:
					said = append(said, fmt.Sprintf("data dir of %s: %s", d.Member, d.Data.Why))
					continue
				case !d.Data.Value.DB.OK:
					said = append(said, fmt.Sprintf("data dir of %s: its db: %s", d.Member, d.Data.Value.DB.Why))
				}
				m, _ := fleet.Config.Member(d.Member)
				dirs = append(dirs, source{host: h, member: m, disk: d.Data.Value, salvage: true})
			}
		})
	}
	wg.Wait()
	slices.Sort(said)
	all, warnings := rankStopped(pairs(dirs), fleet.Config)
	if len(all) == 0 {
		return nil, i18n.Errorf("choose what to back up: %w: %s", ErrNoSource, strings.Join(said, "; "))
	}
	all[0].said = slices.Concat(said, warnings)
	return all, nil
}

// pairs lists each db with its own log, and with every other log of its cluster
// that goes on where it ends.
func pairs(dirs []source) []source {
	var all []source
	for _, d := range dirs {
		if !d.disk.DB.OK {
			continue
		}
		all = append(all, d)
		applied := d.disk.DB.Value.ConsistentIndex
		for _, l := range dirs {
			log := l.disk.Log
			if l.member.Name == d.member.Name || !log.OK || l.clusterID() == 0 || l.clusterID() != d.clusterID() ||
				!log.Value.Continues(applied) {
				continue
			}
			pair := d
			pair.log = &l
			all = append(all, pair)
		}
	}
	return all
}

// rankStopped drops the sources of other clusters and sorts the rest, best first.
func rankStopped(all []source, cfg cluster.Config) (ranked []source, warnings []string) {
	ranked = ofOne(all, cfg, func(a, b source) int { return strings.Compare(b.member.Name, a.member.Name) })
	if s, found := cluster.RankReplays(ranked, source.replay); found {
		warnings = append(warnings, fmt.Sprintf("data dir of %s: %v", cmp.Or(s.log, &s).member.Name, cluster.ErrReverted))
	}
	return ranked, warnings
}

func (s source) replay() cluster.Replay {
	if s.log == nil {
		return s.disk.Replay()
	}
	return cluster.Replay{DB: s.disk, WAL: s.log.disk}
}

// salvaged opens the stream of a salvage. A log that lies on another host is
// brought to that of the db, which removes it again.
func (s source) salvaged(ctx context.Context, cfg cluster.Config) (rpc.Source, error) {
	if s.log == nil {
		return s.host.Salvaged(ctx, cfg, s.member.Name, "")
	}
	wal := s.log.member.WAL()
	if s.log.host.Name != s.host.Name {
		var err error
		if wal, err = s.log.host.Lend(ctx, wal, s.host); err != nil {
			return rpc.Source{}, i18n.Errorf("bring the log of %s to %s: %w", s.log.member.Name, s.host.Name, err)
		}
	}
	return s.host.Salvaged(ctx, cfg, s.member.Name, wal)
}
