package worklist

import (
	"encoding/json"
	"slices"

	"github.com/salvor-project/salvor/internal/base/i18n"
)

// List stands for more Items than a plan can hold. They are stored in pages, like the objects' contents.
type List struct {
	// Count is the number of objects.
	Count int `json:"count"`
	// Overwritten is how many of them exist already, and are replaced or merged.
	Overwritten int `json:"overwritten,omitempty"`
	// Pages has the SHA-256 of each page, which is a JSON array of objects to write.
	Pages []string `json:"pages"`
	// CustomKinds are the kinds of the custom resources to create, each with its API group.
	CustomKinds []string `json:"customKinds,omitempty"`
}

// ListedWork is Work whose objects are in a List.
type ListedWork struct {
	List List `json:"list"`
	// From is the directory with the list's pages and the objects' contents.
	From string `json:"from"`
	// Aside is the directory for a copy of the pages, the replaced objects and the record of what was written.
	Aside string `json:"aside"`
	// Manager is the field manager name to write with.
	Manager string `json:"manager"`
	// KeepPaused is true if objects are left out, so that the controllers which wait for all must go on waiting.
	KeepPaused bool `json:"keepPaused,omitempty"`
}

// With returns the Work that has the given objects instead of the list.
func (w ListedWork) With(objects []Item) Work {
	return Work{Objects: objects, From: w.From, Aside: w.Aside, Manager: w.Manager, KeepPaused: w.KeepPaused}
}

// CustomKinds returns the sorted kinds of the custom resources that items create, as KIND.GROUP.
func CustomKinds(items []Item) (kinds []string) {
	for _, i := range items {
		if i.Change == Created && i.Custom() {
			kinds = append(kinds, i.Kind+"."+i.Group)
		}
	}
	slices.Sort(kinds)
	return slices.Compact(kinds)
}

// pageItems keeps a page below about 1 MB.
const pageItems = 2000

// NewList passes each page of items to store, and returns the List that refers to them.
func NewList(items []Item, store func(page []byte) error) (List, error) {
	list := List{Count: len(items), Overwritten: CountOverwritten(items), CustomKinds: CustomKinds(items)}
	for chunk := range slices.Chunk(items, pageItems) {
		page, err := json.Marshal(chunk)
		if err != nil {
			return List{}, i18n.Errorf("encode object: %w", err)
		}
		if err := store(page); err != nil {
			return List{}, err
		}
		list.Pages = append(list.Pages, Digest(page))
	}
	return list, nil
}

// CountOverwritten returns the number of items that replace an existing object, or are merged into one.
func CountOverwritten(items []Item) (n int) {
	for _, i := range items {
		if i.Change == Replaced || i.Change == Merged {
			n++
		}
	}
	return n
}
