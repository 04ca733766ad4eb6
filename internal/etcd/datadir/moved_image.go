package datadir

import (
	"cmp"
	"encoding/json"
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/checksum"
	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// imageEnds are the only parts of an image that change when it becomes a db: its meta pages, and whatever
// follows its last page.
type imageEnds struct {
	Head   []byte `json:"head"`
	Tail   []byte `json:"tail"`
	TailAt int64  `json:"tailAt"`
}

func endsPath(image string) string { return image + ".ends.json" }

// prepareMove saves the ends of an image. If an interrupted build has already done so, it puts them back.
func prepareMove(image string) error {
	f, err := os.OpenFile(image, os.O_RDWR, 0)
	if err != nil {
		return err
	}
	defer f.Close()
	saved, err := os.ReadFile(endsPath(image))
	if errors.Is(err, fs.ErrNotExist) {
		return saveEnds(f)
	}
	var ends imageEnds
	if err := cmp.Or(err, json.Unmarshal(saved, &ends)); err != nil {
		return err
	}
	_, headErr := f.WriteAt(ends.Head, 0)
	_, tailErr := f.WriteAt(ends.Tail, ends.TailAt)
	return errors.Join(headErr, tailErr, f.Truncate(ends.TailAt+int64(len(ends.Tail))), f.Sync())
}

func saveEnds(image *os.File) error {
	meta, _, err := bolt.ReadMeta(image)
	if err != nil {
		return err
	}
	ends := imageEnds{Head: make([]byte, 2*meta.PageSize), TailAt: meta.Bytes()}
	if _, err := image.ReadAt(ends.Head, 0); err != nil {
		return err
	}
	if ends.Tail, err = io.ReadAll(io.NewSectionReader(image, ends.TailAt, math.MaxInt64-ends.TailAt)); err != nil {
		return err
	}
	return writeJSON(endsPath(image.Name()), ends)
}

func removeMovedImage(image string) error {
	for _, path := range []string{image, endsPath(image), verifiedPath(image), checksum.Path(image)} {
		if err := os.Remove(path); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return syncPath(filepath.Dir(image))
}
