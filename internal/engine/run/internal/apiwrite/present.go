package apiwrite

import (
	"context"
	"os"
	"strings"

	"github.com/salvor-project/salvor/internal/kube/client"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// AllPresent reports whether all objects exist, those that existed before have been changed, and the removed ones are gone.
func AllPresent(ctx context.Context, c *client.Client, w worklist.Work) (bool, error) {
	log, err := readWriteLog(w.Aside)
	if err != nil || !log.begun {
		return false, err
	}
	_, err = os.Stat(w.From) // Create removes it when it succeeds
	isUnfinished := err == nil
	listed := listNames(ctx, c, w.Objects)
	for _, i := range w.Objects {
		if isUnfinished && i.Custom() && !log.has(i.Ref) {
			return false, nil // it may exist without its status
		}
		isWritten := i.Change == worklist.Created || log.has(i.Ref)
		mustExist := i.Change != worklist.Removed
		if mustExist && isWritten && listed[resourcePath(i)][strings.TrimPrefix(i.Namespace+"/"+i.Name, "/")] {
			continue
		}
		live, there, err := c.Object(ctx, i.Path())
		if err != nil || there != mustExist {
			return false, err
		}
		if !isWritten && !recreate.Wrote(live, w.Manager) {
			return false, nil
		}
	}
	return true, nil
}

func resourcePath(i worklist.Item) string { return i.Root() + "/" + i.Resource }

// minToList is the number of objects of a resource from which one list is cheaper than a request for each.
const minToList = 200

// listNames returns the existing names of the resources that have many items, by resourcePath.
func listNames(ctx context.Context, c *client.Client, items []worklist.Item) map[string]map[string]bool {
	counts, listed := map[string]int{}, map[string]map[string]bool{}
	for _, i := range items {
		path := resourcePath(i)
		if counts[path]++; counts[path] != minToList {
			continue
		}
		names, _ := c.Names(ctx, path) // what is not listed is requested by name
		listed[path] = make(map[string]bool, len(names))
		for _, n := range names {
			listed[path][n.Name] = true
		}
	}
	return listed
}
