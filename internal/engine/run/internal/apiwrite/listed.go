package apiwrite

import (
	"encoding/json"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
)

func listDir(w worklist.ListedWork) string { return filepath.Join(w.Aside, "list") }

// ReadList returns the work with all the objects of its list.
func ReadList(w worklist.ListedWork) (worklist.Work, error) {
	out := w.With(make([]worklist.Item, 0, w.List.Count))
	err := eachPage(w, func(_ string, page []byte) error {
		var items []worklist.Item
		err := json.Unmarshal(page, &items)
		out.Objects = append(out.Objects, items...)
		return err
	})
	return out, err
}

// KeepList copies the list's pages to w.Aside, because Create removes w.From and a rollback needs them.
func KeepList(w worklist.ListedWork) error {
	if err := durable.MakeDir(listDir(w)); err != nil {
		return err
	}
	return eachPage(w, func(digest string, page []byte) error {
		return durable.WriteFile(filepath.Join(listDir(w), digest), page, 0o600)
	})
}

// eachPage visits the pages in order. It prefers the kept copy, which is much faster to index.
func eachPage(w worklist.ListedWork, visit func(digest string, page []byte) error) error {
	left := w.List.Pages
	for _, dir := range []string{listDir(w), w.From} {
		index, err := indexContents(dir)
		if err != nil {
			return err
		}
		for ; len(left) > 0; left = left[1:] {
			page, err := index.read(left[0])
			if err != nil {
				return err
			}
			if page == nil {
				break
			}
			if err := visit(left[0], page); err != nil {
				return err
			}
		}
		if len(left) == 0 {
			return nil
		}
	}
	return i18n.Errorf("the list of this case's objects is missing or damaged in both %s and %s", listDir(w), w.From)
}
