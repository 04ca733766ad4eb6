package bolt

import (
	"bufio"
	"bytes"
	"io"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// maxStreamedPage is the size of the largest page, with its overflow pages, that ScanStream reads.
const maxStreamedPage = 8 << 20

// ScanStream reads a db once from its start, and returns a summary of some elements of a bucket, in key order.
// summarize gets the elements of all leaves, even free ones, with the offset of the value in the db. That the
// stream has a checksum is up to the caller.
func ScanStream[T any](r io.Reader, bucket string, summarize func(key, value []byte, offset int64) (T, bool)) ([]T, error) {
	in := bufio.NewReaderSize(r, maxStreamedPage)
	head, _ := in.Peek(1 << 20) // newestMeta explains a short one
	meta, _, err := newestMeta(bytes.NewReader(head))
	if err != nil {
		return nil, err
	}
	s := streamScan[T]{meta: meta, bucket: bucket, summarize: summarize, roots: map[uint64]uint64{}}
	for range meta.End {
		s.add(s.peek(in))
		if _, err := in.Discard(meta.PageSize); err != nil {
			return nil, err
		}
	}
	var root uint64
	if err := s.eachLeaf(meta.Root, 0, func(leaf uint64) { root = max(root, s.roots[leaf]) }); err != nil {
		return nil, err
	}
	all := make([]T, 0, len(s.elements))
	err = s.eachLeaf(root, 0, func(leaf uint64) { all = append(all, s.elements[s.pages[leaf].from:s.pages[leaf].to]...) })
	return all, err
}

// streamScan notes everything that looks like a page, because only the end shows which pages belong to a tree.
type streamScan[T any] struct {
	meta      Meta
	bucket    string
	summarize func(key, value []byte, offset int64) (T, bool)
	pages     []streamedPage
	children  []uint64
	elements  []T
	// roots has the bucket's root page, by the leaf that names it.
	roots map[uint64]uint64
}

// streamedPage has a branch's range of children, or a leaf's range of elements. It is zero for any other page.
type streamedPage struct {
	flags    uint16
	from, to uint32
}

// peek returns the next page, or the zero Page if it has no valid header.
func (s *streamScan[T]) peek(in *bufio.Reader) Page {
	b, err := in.Peek(pageHeaderSize)
	if err != nil {
		return Page{}
	}
	id, flags, count, overflow := pageHeader(b)
	size := (int64(overflow) + 1) * int64(s.meta.PageSize)
	if id != uint64(len(s.pages)) || size > maxStreamedPage || pageHeaderSize+int64(count)*elementSize > size {
		return Page{}
	}
	if b, err = in.Peek(int(size)); err != nil {
		return Page{}
	}
	return Page{id, flags, count, overflow, b}
}

func (s *streamScan[T]) add(pg Page) {
	var noted streamedPage
	switch pg.flags {
	case branchPage:
		noted = s.addBranch(pg)
	case leafPage:
		noted = s.addLeaf(pg)
	}
	s.pages = append(s.pages, noted)
}

func (s *streamScan[T]) addBranch(pg Page) streamedPage {
	from := len(s.children)
	for i := range pg.Count {
		_, child, ok := pg.branch(i)
		if !ok {
			return streamedPage{}
		}
		s.children = append(s.children, child)
	}
	return streamedPage{branchPage, uint32(from), uint32(len(s.children))}
}

func (s *streamScan[T]) addLeaf(pg Page) streamedPage {
	from := len(s.elements)
	for i := range pg.Count {
		flags, key, value, ok := pg.Leaf(i)
		if !ok {
			return streamedPage{}
		}
		if flags&bucketFlag != 0 {
			if b, ok := asBucket(value, pg.Number); ok && string(key) == s.bucket {
				s.roots[pg.Number] = b.Root
			}
			continue
		}
		_, start, _, _ := pg.leafBounds(i)
		if summary, wanted := s.summarize(key, value, int64(pg.Number)*int64(s.meta.PageSize)+int64(start)); wanted {
			s.elements = append(s.elements, summary)
		}
	}
	return streamedPage{leafPage, uint32(from), uint32(len(s.elements))}
}

// eachLeaf visits the leaves of a tree in order. It forgets each page, so that one which is used twice is an error.
func (s *streamScan[T]) eachLeaf(number uint64, depth int, visit func(leaf uint64)) error {
	if number >= uint64(len(s.pages)) || s.pages[number].flags == 0 || depth > maxDepth {
		return i18n.Errorf("page %d is not a valid branch or leaf", number)
	}
	pg := s.pages[number]
	s.pages[number].flags = 0
	if pg.flags == leafPage {
		visit(number)
		return nil
	}
	for _, child := range s.children[pg.from:pg.to] {
		if err := s.eachLeaf(child, depth+1, visit); err != nil {
			return err
		}
	}
	return nil
}
