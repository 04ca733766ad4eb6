package cli

import (
	"encoding/csv"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// paths is a flag that takes several paths with commas between them, and a path with
// commas in it: one that exists, or an absolute one whose other parts lead nowhere.
type paths []string

func (p *paths) String() string { return strings.Join(*p, ",") }

func (p *paths) Type() string { return "strings" }

func (p *paths) Set(value string) error {
	if value == "" {
		return nil
	}
	there := func(path string) bool {
		_, err := os.Lstat(path)
		return err == nil
	}
	parts, err := csv.NewReader(strings.NewReader(value)).Read()
	if err != nil || there(value) || filepath.IsAbs(value) && !slices.ContainsFunc(parts[1:], func(s string) bool { return filepath.IsAbs(s) || there(s) }) {
		parts = []string{value}
	}
	*p = append(*p, parts...)
	return nil
}
