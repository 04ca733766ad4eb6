package snapshots

import (
	"context"
	"os"
	"path/filepath"
	"sync/atomic"
	"time"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/etcd/opener"
	"github.com/salvor-project/salvor/internal/host/diskspace"
)

// keptCopy is the snapshot that a diagnosis has extracted from an archive, for the recovery that may follow. The file is
// open but has no name, so it disappears with the process.
type keptCopy struct {
	archive  durable.FileID
	file     *os.File
	modified time.Time
	remarks  []i18n.Text
}

// kept has at most one copy, and only for keptFor, because an agent or a console runs on.
var kept atomic.Pointer[keptCopy]

const keptFor = 5 * time.Minute

func (c *keptCopy) remark(t i18n.Text) { c.remarks = append(c.remarks, t) }

// keep holds on to the file at path, unless the recovery could need its room.
func (c *keptCopy) keep(path string) {
	const copiesInARecovery = 4 // older snapshots, the case's copy and a new data dir may share this disk
	info, err := os.Stat(path)
	if err != nil || diskspace.Check(filepath.Dir(path), copiesInARecovery*info.Size()) != nil {
		return
	}
	if c.file, err = os.Open(path); err != nil {
		return
	}
	c.modified = info.ModTime()
	if earlier := kept.Swap(c); earlier != nil {
		_ = earlier.file.Close()
	}
	time.AfterFunc(keptFor, func() {
		if kept.CompareAndSwap(c, nil) {
			_ = c.file.Close()
		}
	})
}

// openFile is opener.Open, but uses up the kept copy if that is of the same, unchanged archive.
func openFile(ctx context.Context, name string, o opener.Options) (*opener.Input, error) {
	c := kept.Load()
	if id, err := durable.Identify(name); err != nil || c == nil || c.archive != id || !kept.CompareAndSwap(c, nil) {
		return opener.Open(ctx, name, o)
	}
	defer c.file.Close()
	for _, remark := range c.remarks {
		o.Remark(remark)
	}
	return opener.OpenStream(ctx, name, c.file, c.modified, o)
}
