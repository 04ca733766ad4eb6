// Package sample sizes the tests that repeat one check over many cases, such as random
// seeds or crash points. An ordinary run takes a few; `make exhaustive` runs them all.
package sample

import "os"

// Exhaustive reports whether all cases were asked for.
func Exhaustive() bool { return os.Getenv("SALVOR_EXHAUSTIVE") != "" }

// Size returns all in an exhaustive run, and otherwise few.
func Size(few, all int) int {
	if Exhaustive() {
		return all
	}
	return few
}

// First returns all cases in an exhaustive run, and otherwise the first n.
func First[T any](n int, cases ...T) []T { return cases[:Size(n, len(cases))] }
