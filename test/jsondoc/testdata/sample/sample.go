// Package sample has types of every form that a page can describe.
package sample

import "time"

// Order is what somebody wants. It has to be Paid before it goes.
//
// Package kitchen cooks it.
type Order struct {
	// ID is stable.
	ID    Number `json:"id"`
	State State  `json:"state"`
	// Made and Paid are by the till's clock.
	Made time.Time `json:"made"`
	Paid time.Time `json:"paid"`
	// Dishes are in their order, at most MaxDishes.
	Dishes []Dish          `json:"dishes"`
	Table  Maybe[int]      `json:"table,omitzero"`
	Guests map[string]Dish `json:"guests,omitempty"`
	Size   string          `json:"size"` // see --size
	Served Served          `json:"served"`
	secret string
}

// MaxDishes bounds Order.Dishes.
const MaxDishes = 9

// Number is written as a text.
type Number int

// MarshalText writes the number of an order.
func (Number) MarshalText() ([]byte, error) { return []byte("no. 1"), nil }

// State is how far an order is.
type State string

// The states.
const (
	// Waiting is not begun.
	Waiting State = "waiting"
	// Cooking: the kitchen has it.
	Cooking State = "cooking"
)

// The sizes.
const (
	sizeSmall = "small"
	sizeLarge = "large"
)

// Dish is one thing to eat. It says enough of itself to have a section of its own here.
type Dish struct {
	Name string `json:"name"`
	// Why is what the guest said when he was asked why he wants it, in his own words, as far
	// as the waiter could hear them over the noise of the other guests, and of the kitchen.
	Why string `json:"why,omitempty"`
}

// Maybe is something that may be missing.
type Maybe[T any] struct {
	Value T    `json:"value"`
	OK    bool `json:"ok"`
}

// Served is one of what a waiter can do.
type Served interface{ served() }

// Brought is on the table.
type Brought struct {
	By string `json:"by"`
}

func (Brought) served() {}

// Strange speaks of MaxDishes as it may, and of NewOrder and kitchen.Cook, which no reader
// knows.
type Strange struct {
	Left  Number        `json:"left"`
	Lost  any           `json:"lost"`
	Found Maybe[string] `json:"found"`
	Plain string
}

// NewOrder makes one of every size.
func NewOrder() []Order { return []Order{{Size: sizeSmall, secret: "s"}, {Size: sizeLarge}} }
