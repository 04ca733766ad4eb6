package datadir

import (
	"context"

	"go.etcd.io/etcd/server/v3/storage/schema"

	"github.com/salvor-project/salvor/internal/etcd/datadir/internal/bolt"
)

// liveBatch and liveBytes limit a prefetched batch: it ends after liveBatch leaves, or with the leaf
// that takes it to liveBytes. Batches are large enough that reader and consumer rarely wait for each
// other. A leaf with a very large value can fill a batch on its own.
const (
	liveBatch = 512
	liveBytes = 2 << 20
)

// maxReusedBuffer is the size in bytes of the largest buffer that is always reused for another leaf.
// Larger ones are reused up to a total of liveBytes.
const maxReusedBuffer = 16 << 10

// liveLeaves reads the leaves that contain live records, one batch ahead of the consumer. It has its
// own page buffers.
type liveLeaves struct {
	index *liveIndex
	file  *bolt.File
	keys  bolt.Bucket
	// leaf is the index of the next leaf, and ordinal the position of its first record among all
	// records.
	leaf, ordinal int
	spare         *leafBatch
	reading       bool // a batch is being read and will arrive on ready
	ready         chan *leafBatch
}

type leafBatch struct {
	leaves []liveLeaf
	bufs   [liveBatch][]byte
	// last marks the final batch. err is set if reading stopped early.
	last bool
	err  error
}

// liveLeaf is a leaf page with the ordinal of its first record and the record count from the first
// walk.
type liveLeaf struct {
	bolt.Page
	first, records int
}

// eachLive calls visit for each live record in revision order. It reads only the leaves that
// contain one.
func (s *liveIndex) eachLive(ctx context.Context, visit bolt.Visitor) error {
	r := &liveLeaves{index: s, file: s.file.Clone(), keys: s.buckets[string(schema.Key.Name())], spare: &leafBatch{}, ready: make(chan *leafBatch, 1)}
	defer r.close()
	r.startFill(&leafBatch{})
	for {
		b := r.take()
		if err := r.visit(ctx, b, visit); err != nil {
			return err
		}
		if b.last {
			return b.err
		}
		r.spare = b
	}
}

func (r *liveLeaves) startFill(b *leafBatch) {
	r.reading = true
	go func() {
		b.last, b.err = r.fill(b)
		r.ready <- b
	}()
}

// take waits for the current batch and starts reading the next one.
func (r *liveLeaves) take() *leafBatch {
	b := <-r.ready
	if r.reading = false; !b.last {
		r.startFill(r.spare)
	}
	return b
}

func (r *liveLeaves) close() {
	if r.reading {
		<-r.ready
	}
	r.file.Close()
}

// fill reads leaves until the batch is full. last reports that there are no more.
func (r *liveLeaves) fill(b *leafBatch) (last bool, err error) {
	b.leaves = b.leaves[:0]
	b.releaseLargeBuffers()
	for bytes := 0; r.leaf < len(r.index.leaves) && len(b.leaves) < liveBatch && bytes < liveBytes; {
		leaf, first := r.index.leaves[r.leaf], r.ordinal
		r.leaf++
		r.ordinal += int(leaf.count)
		if !r.index.anyLive(first, r.ordinal) {
			continue
		}
		pg, err := r.file.ReadLeaf(r.keys, uint64(leaf.page), &b.bufs[len(b.leaves)])
		if err != nil {
			return true, err
		}
		bytes += len(pg.Data)
		b.leaves = append(b.leaves, liveLeaf{pg, first, int(leaf.count)})
	}
	return r.leaf == len(r.index.leaves), nil
}

// releaseLargeBuffers drops the large buffers beyond a total of liveBytes.
func (b *leafBatch) releaseLargeBuffers() {
	held := 0
	for i, buf := range b.bufs {
		if cap(buf) <= maxReusedBuffer {
			continue
		}
		if held += cap(buf); held > liveBytes {
			b.bufs[i] = nil
		}
	}
}

func (r *liveLeaves) visit(ctx context.Context, b *leafBatch, visit bolt.Visitor) error {
	for _, l := range b.leaves {
		if err := ctx.Err(); err != nil {
			return err
		}
		for i := range l.records {
			if !r.index.live.has(l.first + i) {
				continue
			}
			_, key, value, ok := l.Leaf(i)
			if !ok {
				return bolt.NewDefect(r.file.Offset(bolt.Location{Page: l.Number}), "the page changed while it was being read")
			}
			if err := visit(bolt.Location{Page: l.Number, Index: i}, key, value); err != nil {
				return err
			}
		}
	}
	return nil
}
