package backup

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// stoppedSources lists the data dirs that can be salvaged, best first. As in a recovery, a WAL whose
// own db is damaged is replayed on another member's db.
func stoppedSources(ctx context.Context, fleet *rpc.Fleet, problems []i18n.Text) ([]source, error) {
	var mu sync.Mutex
	var wg sync.WaitGroup
	var dirs []source
	for _, h := range withMembers(fleet) {
		wg.Go(func() {
			disks, err := h.Disks(ctx, fleet.Config)
			mu.Lock()
			defer mu.Unlock()
			if err != nil {
				problems = append(problems, i18n.Textf("host %s: %v", h.Name, err))
			}
			for _, d := range disks {
				switch {
				case !d.Data.OK:
					problems = append(problems, i18n.Textf("data dir of %s: %s", d.Member, d.Data.Explain()))
					continue
				case !d.Data.Value.DB.OK:
					problems = append(problems, i18n.Textf("db of %s: %s", d.Member, d.Data.Value.DB.Explain()))
				}
				m, _ := fleet.Config.Member(d.Member)
				dirs = append(dirs, source{host: h, member: m, disk: d.Data.Value, salvage: true})
			}
		})
	}
	wg.Wait()
	sortTexts(problems)
	all, warnings := rankStopped(pairs(dirs), fleet.Config)
	if len(all) == 0 {
		return nil, i18n.Errorf("choose what to back up: %w: %s", ErrNoSource, i18n.Join(problems, "; "))
	}
	all[0].problems = slices.Concat(problems, warnings)
	return all, nil
}

// pairs combines each db with its own WAL, and with every other WAL of the same cluster that
// continues from the db's consistent index.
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
func rankStopped(all []source, cfg cluster.Config) (ranked []source, warnings []i18n.Text) {
	ranked = ofBestCluster(all, cfg, func(a, b source) int { return strings.Compare(b.member.Name, a.member.Name) })
	if s, found := cluster.RankReplays(ranked, source.replay); found {
		warnings = append(warnings, i18n.Textf("data dir of %s: %v", cmp.Or(s.log, &s).member.Name, cluster.ErrReverted))
	}
	return ranked, warnings
}

func (s source) replay() cluster.Replay {
	if s.log == nil {
		return s.disk.Replay()
	}
	return cluster.Replay{DB: s.disk, WAL: s.log.disk}
}

// salvaged opens the stream of a salvaged snapshot. A WAL on another host is first copied to the db's
// host, which deletes it afterwards.
func (s source) salvaged(ctx context.Context, cfg cluster.Config) (rpc.Source, error) {
	if s.log == nil {
		return s.host.Salvaged(ctx, cfg, s.member.Name, "")
	}
	wal := s.log.member.WAL()
	if s.log.host.Name != s.host.Name {
		var err error
		if wal, err = s.log.host.CopyWAL(ctx, wal, s.host); err != nil {
			return rpc.Source{}, i18n.Errorf("copy the WAL of %s to %s: %w", s.log.member.Name, s.host.Name, err)
		}
	}
	return s.host.Salvaged(ctx, cfg, s.member.Name, wal)
}
