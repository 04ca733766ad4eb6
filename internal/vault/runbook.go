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

// SaveRunbook stores a runbook's files, keyed by extension, as runbooks/TIME-DIGEST.EXT. It skips a
// file if the newest one on the target has the same digest and is from the same month.
func SaveRunbook(ctx context.Context, t target.Target, at time.Time, digest string, files map[string][]byte) error {
	if _, err := t.Stat(ctx, readmeKey); err != nil { // do not write to an empty mount point
		return err
	}
	all, err := t.List(ctx, runbooksKey)
	if err != nil {
		return err
	}
	for ext, data := range files {
		name := "-" + digest + "." + ext
		newest := ""
		for _, o := range all {
			if !o.Partial && strings.HasSuffix(o.Key, "."+ext) {
				newest = max(newest, o.Key)
			}
		}
		isCurrent := strings.HasPrefix(newest, runbooksKey+at.UTC().Format("200601")) && strings.HasSuffix(newest, name)
		if !isCurrent {
			err = errors.Join(err, t.Put(ctx, runbooksKey+at.UTC().Format("20060102T150405Z")+name, bytes.NewReader(data), target.PutOptions{}))
		}
	}
	return err
}
