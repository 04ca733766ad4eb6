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
	for _, h := range etcdHosts(fleet) {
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
				case d.Data.Value.DB.Value.Blank():
					problems = append(problems, i18n.Textf("the db of %s is blank", d.Member))
				}
				m, _ := fleet.Config.Member(d.Member)
				dirs = append(dirs, source{host: h, member: m, disk: d.Data.Value, salvage: true})
			}
		})
	}
	wg.Wait()
	sortTexts(problems)
	all, warnings := rankStopped(pairDBsWithWALs(dirs), fleet.Config)
	if len(all) == 0 {
		return nil, i18n.Errorf("choose what to back up: %w: %s", ErrNoSource, i18n.Join(problems, "; "))
	}
	all[0].problems = slices.Concat(problems, warnings)
	return all, nil
}

// pairDBsWithWALs combines each db with its own WAL, and with every other WAL of the same cluster that
// continues from the db's consistent index.
func pairDBsWithWALs(dirs []source) []source {
	var all []source
	for _, db := range dirs {
		if !db.disk.DB.OK {
			continue
		}
		if !db.disk.DB.Value.Blank() || db.disk.Log.Value.LastIndex > 0 { // otherwise the member never had any data
			all = append(all, db)
		}
		applied := db.disk.DB.Value.ConsistentIndex
		for _, wal := range dirs {
			log := wal.disk.Log
			if wal.member.Name == db.member.Name || !log.OK || wal.clusterID() == 0 || wal.clusterID() != db.clusterID() ||
				!log.Value.Continues(applied) {
				continue
			}
			pair := db
			pair.walFrom = &wal
			all = append(all, pair)
		}
	}
	return all
}

func rankStopped(all []source, cfg cluster.Config) (ranked []source, warnings []i18n.Text) {
	ranked = ofBestCluster(all, cfg, func(a, b source) int { return strings.Compare(b.member.Name, a.member.Name) })
	if s, found := cluster.RankReplays(ranked, source.replay); found {
		warnings = append(warnings, i18n.Textf("data dir of %s: %v", cmp.Or(s.walFrom, &s).member.Name, cluster.ErrReverted))
	}
	return ranked, warnings
}

func (s source) replay() cluster.Replay {
	if s.walFrom == nil {
		return s.disk.Replay()
	}
	return cluster.Replay{DB: s.disk, WAL: s.walFrom.disk}
}

// openSalvaged opens the stream of a salvaged snapshot. A WAL on another host is first copied to the db's
// host, which deletes it afterwards.
func (s source) openSalvaged(ctx context.Context, cfg cluster.Config) (rpc.Source, error) {
	if s.walFrom == nil {
		return s.host.Salvaged(ctx, cfg, s.member.Name, "")
	}
	wal := s.walFrom.member.WAL()
	if s.walFrom.host.Name != s.host.Name {
		var err error
		if wal, err = s.walFrom.host.CopyWAL(ctx, wal, s.host); err != nil {
			return rpc.Source{}, i18n.Errorf("copy the WAL of %s to %s: %w", s.walFrom.member.Name, s.host.Name, err)
		}
	}
	return s.host.Salvaged(ctx, cfg, s.member.Name, wal)
}
