package pages

import (
	"fmt"
	"testing"

	"github.com/salvor-project/salvor/internal/repair/recreate/worklist"
	"github.com/salvor-project/salvor/internal/workflow/undelete"
)

func TestSearch(t *testing.T) {
	all := []undelete.Listed{
		{Ref: worklist.Ref{Kind: "Namespace", Name: "shop"}},
		{Ref: worklist.Ref{Kind: "Service", Namespace: "shopping", Name: "web"}},
		{Ref: worklist.Ref{Kind: "Pod", Namespace: "shop", Name: "web-1"}, Routine: true},
	}
	for i := range 5000 {
		all = append(all, undelete.Listed{Ref: worklist.Ref{Kind: "Secret", Resource: "secrets", Namespace: "shop", Name: fmt.Sprint("key-", i)}, Grouped: true})
	}
	for f, want := range map[deletedFilter][3]int{
		{}:                               {2, 0, 1},
		{Query: "WEB"}:                   {1, 0, 1},
		{Query: "key-4999 secret"}:       {1, 0, 0},
		{Query: "secrets/key-4999"}:      {1, 0, 0},
		{Query: "secrets/shop/key-4999"}: {1, 0, 0},
		{Kind: "Service"}:                {1, 0, 0},
		{Namespace: "shop"}:              {100, 4901, 1},
	} {
		p := deletedPage{deletedFilter: f}
		p.addRows(all)
		if got := [3]int{len(p.Rows.Shown), p.Rows.More, p.Routine.Len()}; got != want || p.Total != 5002 {
			t.Errorf("%+v: got %v shown, omitted and routine rows of %d, want %v of 5002", f, got, p.Total, want)
		}
	}
}

func TestLongListCanBeExpanded(t *testing.T) {
	for limit, want := range map[int]string{0: "400", 400: "1600", maxExpanded: ""} {
		l := limited[int]{limit: limit}
		for i := range 7000 {
			l.add(i)
		}
		if got := l.NextLimit(); len(l.Shown) != max(limit, maxObjectsShown) || got != want {
			t.Errorf("limit %d: got %d rows and the next limit %q, want %q", limit, len(l.Shown), got, want)
		}
	}
}
