package diagnose

import (
	"fmt"
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
)

// findAlarm finds an alarm in any member's live list or, where no member
// answers, in its db.
func findAlarm(kind string) func(view) []sighting {
	return func(v view) []sighting {
		holders := map[cluster.ID]bool{}
		for _, m := range v.members {
			if !v.sameLineage(m) {
				continue
			}
			for _, a := range alarms(m) {
				if a.Type == kind {
					holders[a.MemberID] = true
				}
			}
		}
		if len(holders) == 0 {
			return v.alarmByHealth(kind)
		}
		var ids []string
		for id := range holders {
			ids = append(ids, v.nameOf(id))
		}
		sort.Strings(ids)
		s := sighting{subject: "etcd", args: []any{strings.Join(ids, ", ")}}
		for _, id := range ids {
			s.evidence = append(s.evidence, "alarm "+kind+" of member "+id)
		}
		return append([]sighting(nil), withSizes(v, s))
	}
}

// alarmByHealth finds an alarm that no member's list tells, because none lets
// Salvor ask for one, in what members tell everybody at their metrics URLs.
func (v view) alarmByHealth(kind string) []sighting {
	s := sighting{subject: "etcd", args: []any{"?"}}
	for _, m := range v.members {
		if !v.sameLineage(m) || m.facts.Live.OK && m.facts.Live.Value.Alarms.OK {
			continue
		}
		for _, h := range m.facts.Health {
			said := h.Health.OK && h.Health.Value.Reason == "ALARM "+kind
			failed := kind == "CORRUPT" && h.Ready.OK && slices.Contains(h.Ready.Value.Failed, "data_corruption")
			if said || failed {
				s.evidence = append(s.evidence, sick(m)...)
				break
			}
		}
	}
	if len(s.evidence) == 0 {
		return nil
	}
	return []sighting{s}
}

// nameOf is the name of the configured member with an ID, and the ID itself where
// there is none.
func (v view) nameOf(id cluster.ID) string {
	for _, m := range v.members {
		if own := memberID(m); own.OK && own.Value == id && v.sameLineage(m) {
			return m.cfg.Name
		}
	}
	return id.String()
}

func alarms(m memberView) []cluster.Alarm {
	if m.facts.Live.OK {
		return m.facts.Live.Value.Alarms.Value
	}
	if m.facts.Disk.OK && m.facts.Disk.Value.DB.OK {
		return m.facts.Disk.Value.DB.Value.Alarms
	}
	return nil
}

// sizesOf tells how large a member's db is, and how large it may be.
func sizesOf(m memberView) string {
	l, quota := m.facts.Live.Value, "no quota"
	if q := quotaOf(m); q != math.MaxInt64 {
		quota = fmt.Sprintf("quota %d", q)
	}
	return fmt.Sprintf("%s: db %d bytes, %d in use, %s", m.cfg.Name, l.DBSize, l.DBInUse, quota)
}

// withSizes adds each live member's db size, which tells real data from
// fragmentation.
func withSizes(v view, s sighting) sighting {
	for _, m := range v.members {
		if m.facts.Live.OK && v.sameLineage(m) {
			s.evidence = append(s.evidence, sizesOf(m))
		}
	}
	return s
}
