package diagnose

import (
	"math"
	"slices"
	"sort"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// findAlarm returns a detector for an alarm in any member's alarm list. For a member that does not
// respond, it reads the alarms from the db.
func findAlarm(kind string) func(view) []occurrence {
	return func(v view) []occurrence {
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
		s := occurrence{subject: "etcd", args: []any{strings.Join(ids, ", ")}}
		for _, id := range ids {
			s.evidence = append(s.evidence, i18n.Textf("%s alarm on member %s", kind, id))
		}
		return append([]occurrence(nil), withSizes(v, s))
	}
}

// alarmByHealth finds an alarm through the health endpoints on the members' metrics URLs. It is the
// fallback for members that do not let Salvor list their alarms.
func (v view) alarmByHealth(kind string) []occurrence {
	s := occurrence{subject: "etcd", args: []any{"?"}}
	for _, m := range v.members {
		if !v.sameLineage(m) || m.facts.Live.OK && m.facts.Live.Value.Alarms.OK {
			continue
		}
		for _, h := range m.facts.Health {
			reported := h.Health.OK && h.Health.Value.Reason == "ALARM "+kind
			failed := kind == "CORRUPT" && h.Ready.OK && slices.Contains(h.Ready.Value.Failed, "data_corruption")
			if reported || failed {
				s.evidence = append(s.evidence, healthFailures(m)...)
				break
			}
		}
	}
	if len(s.evidence) == 0 {
		return nil
	}
	return []occurrence{s}
}

// nameOf returns the name of the configured member with the given ID, or else the ID itself.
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

// dbSizes describes the size and the quota of a member's db.
func dbSizes(m memberView) i18n.Text {
	l := m.facts.Live.Value
	if q := quotaOf(m); q != math.MaxInt64 {
		return i18n.Textf("%s: db %d bytes, %d in use, quota %d", m.cfg.Name, l.DBSize, l.DBInUse, q)
	}
	return i18n.Textf("%s: db %d bytes, %d in use, no quota", m.cfg.Name, l.DBSize, l.DBInUse)
}

// withSizes adds each running member's db sizes, which distinguish real data from fragmentation.
func withSizes(v view, s occurrence) occurrence {
	for _, m := range v.members {
		if m.facts.Live.OK && v.sameLineage(m) {
			s.evidence = append(s.evidence, dbSizes(m))
		}
	}
	return s
}
