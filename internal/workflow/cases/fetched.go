package cases

import (
	"context"
	"sort"
	"sync"

	"github.com/salvor-project/salvor/internal/engine/rpc"
)

// fetchedBackups returns the directories of fetched backups, by case and then by host. Unreachable
// hosts are skipped, because the callers report them separately.
func fetchedBackups(ctx context.Context, fleet *rpc.Fleet) map[string]map[string]string {
	var mu sync.Mutex
	var wg sync.WaitGroup
	at := map[string]map[string]string{}
	for _, h := range fleet.Hosts() {
		wg.Go(func() {
			all, err := h.Fetched(ctx, fleet.Config)
			if err != nil {
				return
			}
			mu.Lock()
			defer mu.Unlock()
			for _, f := range all {
				if at[f.Case] == nil {
					at[f.Case] = map[string]string{}
				}
				at[f.Case][h.Name] = f.Path
			}
		})
	}
	wg.Wait()
	return at
}

// withFetched records in each line the hosts that hold a fetched backup, and adds a line for each
// case that is known only by such a backup.
func withFetched(lines []Line, at map[string]map[string]string) []Line {
	for name, paths := range at {
		var hosts []string
		for h := range paths {
			hosts = append(hosts, h)
		}
		sort.Strings(hosts)
		known := false
		for i := range lines {
			if lines[i].Name == name {
				lines[i].Fetched, known = hosts, true
			}
		}
		if !known {
			lines = append(lines, Line{Name: name, State: stateFetched, Fetched: hosts})
		}
	}
	sort.SliceStable(lines, func(i, j int) bool { return lines[i].Name < lines[j].Name })
	return lines
}
