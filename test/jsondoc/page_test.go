package jsondoc

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"

	"github.com/salvor-project/salvor/test/jsondoc/testdata/sample"
)

func samplePage(of ...Document) Page {
	return Page{
		Module: "github.com/salvor-project/salvor", Root: filepath.Join("..", ".."), Documents: of,
		Forms: map[reflect.Type]Form{
			reflect.TypeFor[sample.Number](): {Word: "order's number"},
			reflect.TypeFor[sample.Served](): {Kinds: []Kind{{Name: "brought", Of: reflect.TypeFor[sample.Brought]()}}},
		},
		Lists: map[string]List{"sample.Order.Size": {Begin: "size"}},
		Names: map[reflect.Type]string{reflect.TypeFor[sample.Served](): "What a waiter does"},
	}
}

const places = "by hand\n\n" + KindsHere + "\n" + DocumentsHere

// TestPage generates a page for types of every form.
func TestPage(t *testing.T) {
	got, err := samplePage(Document{Of: reflect.TypeFor[sample.Maybe[int]]()}, Document{Kind: "Order", By: "`order`", Of: reflect.TypeFor[sample.Order]()}).Write(places)
	if err != nil {
		t.Fatal(err)
	}
	want := `by hand

| kind | written by |
|---|---|
| [´Order´](#order) | ´order´ |

## Maybe

Something that may be missing.

| field | type | meaning |
|---|---|---|
| ´value´ | any | |
| ´ok´ | bool | |

## Order

What somebody wants. It has to be ´paid´ before it goes.

| field | type | meaning |
|---|---|---|
| ´id´ | order's number | stable |
| ´state´ | string | ´waiting´ not begun · ´cooking´ the kitchen has it |
| ´made´, ´paid´ | time | by the till's clock |
| ´dishes´ | list of [dish](#dish) | in their order, at most 9 |
| ´table´ | Maybe number, *opt* | |
| ´guests´ | map of [dish](#dish), *opt* | |
| ´size´ | string | see ´--size´: ´small´, ´large´ |
| ´served´ | [object](#what-a-waiter-does) | |

### Dish

One thing to eat. It says enough of itself to have a section of its own here.

| field | type | meaning |
|---|---|---|
| ´name´ | string | |
| ´why´ | string, *opt* | what the guest said when he was asked why he wants it, in his own words, as far as the waiter could hear them over the noise of the other guests, and of the kitchen |

### What a waiter does

One of what a waiter can do.

| kind | field | type | meaning |
|---|---|---|---|
| ´brought´ | | | on the table |
| | ´by´ | string | |
`
	if diff := cmp.Diff(strings.ReplaceAll(want, "´", "`"), got); diff != "" {
		t.Error(diff)
	}
}

// A type that the page cannot describe, or a comment that uses a Go name, is an error.
func TestPageErrors(t *testing.T) {
	p := samplePage(Document{Kind: "Strange", Of: reflect.TypeFor[sample.Strange]()}, Document{Kind: "Dish", Of: reflect.TypeFor[sample.Dish]()},
		Document{Kind: "Dish", Of: reflect.TypeFor[sample.Brought]()})
	delete(p.Forms, reflect.TypeFor[sample.Number]())
	p.Lists["sample.Strange.Lost"] = List{Begin: "lost"}
	_, err := p.Write(KindsHere)
	for _, want := range []string{
		"sample.Number has a custom JSON encoding",
		"interface {} is an interface",
		"Plain has no JSON name",
		"mentions the Go name NewOrder",
		"mentions the Go name kitchen.Cook",
		"sample.Maybe[string] is generic",
		"no constant starts with lost",
		`have the same heading "Dish"`,
		"must contain the marker " + `"<!-- documents -->\n"`,
	} {
		if err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("error does not contain %q: %v", want, err)
		}
	}
	if err != nil && strings.Contains(err.Error(), "MaxDishes") {
		t.Errorf("a constant was reported instead of being replaced by its value: %v", err)
	}
}
