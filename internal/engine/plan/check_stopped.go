package plan

import (
	"path/filepath"
	"slices"
	"strings"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/action"
)

// checkStopped requires a member to be stopped before a step salvages, copies or moves its files. Other
// files, such as a copy of a data dir, may be salvaged or moved aside once any member is stopped.
func (p Plan) checkStopped(before ancestors) error {
	for _, s := range p.Steps {
		if a, ok := s.Action.(action.Salvage); ok && a.AlreadyDown {
			continue
		}
		usesFiles := s.Action.Kind() == action.KindSalvage || s.Action.Kind() == action.KindSetAside
		if usesFiles && !p.containsKind(before[s.ID], action.KindStopMember) {
			return i18n.Errorf("check plan: %s uses a member's files before any member is stopped", s.ID)
		}
		for _, m := range p.Config.Members {
			if usesFilesOf(s, m) && !p.stopsMember(before[s.ID], m.Name) {
				return i18n.Errorf("check plan: %s uses the files of %s before that member is stopped", s.ID, m.Name)
			}
		}
	}
	return nil
}

// usesFilesOf reports whether a step reads or moves a member's db or WAL.
func usesFilesOf(s Step, m cluster.Member) bool {
	host, paths := s.Host, []string{s.Action.Traits().Empties, s.Action.Traits().Fills}
	switch a := s.Action.(type) {
	case action.Salvage:
		paths = []string{a.DB, a.WALDir}
	case action.BuildMember:
		if a.Seed != nil && a.Seed.Files != nil {
			paths = []string{a.Seed.Files.DB, a.Seed.Files.WALDir}
		}
	case action.CopyFiles:
		host, paths = a.FromHost, []string{a.From}
	default:
	}
	return host == m.Host && slices.ContainsFunc(paths, func(path string) bool {
		contains := func(file string) bool { return strings.HasPrefix(file+"/", filepath.Clean(path)+"/") }
		return path != "" && (contains(m.DB()) || contains(m.WAL()))
	})
}

func (p Plan) stopsMember(ids map[StepID]bool, name string) bool {
	return slices.ContainsFunc(p.Steps, func(s Step) bool { return ids[s.ID] && s.Action.Traits().Stops.Member == name })
}
