package vault

import (
	"bytes"
	"context"
	"errors"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/vault/target"
)

const runbooksKey = "runbooks/"

// KeepRunbook writes the files of a handbook, by their endings, as runbooks/TIME-DIGEST.ENDING,
// unless the target's newest have that digest and are of the same month.
func KeepRunbook(ctx context.Context, t target.Target, at time.Time, digest string, files map[string][]byte) error {
	if _, err := t.Stat(ctx, readmeKey); err != nil { // an empty mount point
		return err
	}
	all, err := t.List(ctx, runbooksKey)
	if err != nil {
		return err
	}
	for ending, data := range files {
		name := "-" + digest + "." + ending
		newest := ""
		for _, o := range all {
			if !o.Partial && strings.HasSuffix(o.Key, "."+ending) {
				newest = max(newest, o.Key)
			}
		}
		if !strings.HasPrefix(newest, runbooksKey+at.UTC().Format("200601")) || !strings.HasSuffix(newest, name) {
			err = errors.Join(err, t.Put(ctx, runbooksKey+at.UTC().Format("20060102T150405Z")+name, bytes.NewReader(data), target.PutOptions{}))
		}
	}
	return err
}
