package cases

import (
	"cmp"
	"context"
	"maps"
	"slices"

	"github.com/salvor-project/salvor/internal/base/parallel"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/vault/collect"
)

// fetchedBackups returns the directories of fetched backups, by case and then by host. Unreachable
// hosts are skipped, because the callers report them separately.
func fetchedBackups(ctx context.Context, fleet *rpc.Fleet) map[string]map[string]string {
	at := map[string]map[string]string{}
	for i, all := range parallel.Map(fleet.Hosts(), func(h *rpc.Host) []collect.Fetched {
		all, _ := h.Fetched(ctx, fleet.Config)
		return all
	}) {
		for _, f := range all {
			if at[f.Case] == nil {
				at[f.Case] = map[string]string{}
			}
			at[f.Case][fleet.Hosts()[i].Name] = f.Path
		}
	}
	return at
}

// withFetched records in each line the hosts that hold a fetched backup, and adds a line for each
// case that is known only by such a backup.
func withFetched(lines []Line, at map[string]map[string]string) []Line {
	for name, paths := range at {
		hosts, known := slices.Sorted(maps.Keys(paths)), false
		for i := range lines {
			if lines[i].Name == name {
				lines[i].Fetched, known = hosts, true
			}
		}
		if !known {
			lines = append(lines, Line{Name: name, State: stateFetched, Fetched: hosts})
		}
	}
	slices.SortStableFunc(lines, func(a, b Line) int { return cmp.Compare(a.Name, b.Name) })
	return lines
}
