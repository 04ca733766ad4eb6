package recreate

import (
	"encoding/json"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

// pageItems keeps a page below about 1 MB.
const pageItems = 2000

// NewList passes each page of items to store, and returns the List that refers to them.
func NewList(items []worklist.Item, store func(page []byte) error) (worklist.List, error) {
	list := worklist.List{Count: len(items), Overwritten: CountOverwritten(items), CustomKinds: worklist.CustomKinds(items)}
	for chunk := range slices.Chunk(items, pageItems) {
		page, err := json.Marshal(chunk)
		if err != nil {
			return worklist.List{}, i18n.Errorf("encode object: %w", err)
		}
		if err := store(page); err != nil {
			return worklist.List{}, err
		}
		list.Pages = append(list.Pages, Digest(page))
	}
	return list, nil
}

// CountOverwritten returns the number of items that replace an existing object, or are merged into one.
func CountOverwritten(items []worklist.Item) (n int) {
	for _, i := range items {
		if i.Change == worklist.Replaced || i.Change == worklist.Merged {
			n++
		}
	}
	return n
}
