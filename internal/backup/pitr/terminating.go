package pitr

import (
	"context"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/kube"
)

// terminatingWindow is how far before a recovery point the log is searched for the deletion of a namespace.
const terminatingWindow = 15 * time.Minute

// warnOfTerminating returns the namespaces that are being deleted at an image's recovery point, and warns of each.
// Part of their contents is gone, and Kubernetes deletes the rest after a restore.
func (l *Log) warnOfTerminating(ctx context.Context, img Image) []string {
	terminating := map[string]bool{}
	err := l.Changes(ctx, img.At.Add(-terminatingWindow), img.At.Add(time.Second), func(c Change) {
		name, isNamespace := strings.CutPrefix(string(c.Key), kube.Root+"namespaces/")
		switch {
		case !isNamespace || c.Index > img.LastIndex:
		case !c.Delete && c.Deletes():
			terminating[name] = true
		default:
			delete(terminating, name)
		}
	})
	if err != nil {
		l.remark("warning: it is unknown whether a namespace is being deleted at this point: %v", err)
	}
	names := slices.Sorted(maps.Keys(terminating))
	for _, name := range names {
		l.remark("warning: the namespace %[1]s is being deleted at this point, so some of its objects are gone, and Kubernetes would delete the rest; the point just before that is `vault:newest@delete/namespaces/%[1]s`", name)
	}
	return names
}
