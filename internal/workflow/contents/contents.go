// Package contents holds the objects that a plan writes, and copies them to its host.
package contents

import (
	"bufio"
	"context"
	"errors"
	"io"
	"os"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/engine/rpc"
	"github.com/salvor-project/salvor/internal/engine/run"
	"github.com/salvor-project/salvor/internal/repair/recreate"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/vault/bundle"
)

// File holds the objects of a preview until its plan is approved. They may be secret, so they are
// kept in an unlinked file that disappears with the process.
type File struct{ file *os.File }

// New returns an empty File in the directory scratch, or else in a temporary directory.
func New(scratch string) (File, error) {
	f, err := os.CreateTemp(durable.LargeTempDir(scratch), "salvor-undelete-")
	if err != nil {
		return File{}, i18n.Errorf("create a temporary file: %w", err)
	}
	return File{f}, os.Remove(f.Name())
}

// Close frees the file's space.
func (c File) Close() error { return c.file.Close() }

// Add stores an object and returns its digest, which is empty for nil. The zero File discards it.
func (c File) Add(body map[string]any) (string, error) {
	if body == nil || c.file == nil {
		return "", nil
	}
	b, err := recreate.Encode(body)
	if err != nil {
		return "", err
	}
	return worklist.Digest(b), c.addLine(b)
}

func (c File) addLine(b []byte) error {
	if _, err := c.file.Write(append(b, '\n')); err != nil {
		return i18n.Errorf("write to a temporary file: %w", err)
	}
	return nil
}

// maxNamed is the number of objects that a plan names itself. A plan is copied several times in memory, and
// is sent to its host as one message.
const maxNamed = 20000

// Items returns the items for a plan or, if they are too many, stores them and returns their list.
func (c File) Items(all []worklist.Item) ([]worklist.Item, worklist.List, error) {
	if len(all) <= maxNamed {
		return all, worklist.List{}, nil
	}
	list, err := worklist.NewList(all, c.addLine)
	return nil, list, err
}

// packSize is the approximate size of a staged file. It holds many objects, because each file is synced.
const packSize = 2 << 20

// Stage copies the objects to the host on which a case's plan runs.
func (c File) Stage(ctx context.Context, h *rpc.Host, caseName string) error {
	_, err := c.file.Seek(0, io.SeekStart)
	for in := bufio.NewReader(c.file); err == nil; {
		var pack, line []byte
		for err == nil && len(pack) < packSize {
			line, err = in.ReadBytes('\n')
			pack = append(pack, line...)
		}
		if len(pack) == 0 { // a plan that writes no object would not remove the file
			break
		}
		if err := run.StageFiles(ctx, h, caseName, []bundle.File{{Data: pack, Mode: 0o600}}); err != nil {
			return err
		}
	}
	if errors.Is(err, io.EOF) {
		return nil
	}
	return i18n.Errorf("read from a temporary file: %w", err)
}
