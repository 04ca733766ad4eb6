package command

import (
	"encoding/csv"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// pathList is a flag value that takes comma-separated paths. A value with commas is one path if it
// exists, or if it is absolute and none of its later parts is absolute or exists.
type pathList []string

func (p *pathList) String() string { return strings.Join(*p, ",") }

func (p *pathList) Type() string { return "strings" }

func (p *pathList) Set(value string) error {
	if value == "" {
		return nil
	}
	exists := func(path string) bool {
		_, err := os.Lstat(path)
		return err == nil
	}
	startsPath := func(part string) bool { return filepath.IsAbs(part) || exists(part) }
	parts, err := csv.NewReader(strings.NewReader(value)).Read()
	if err != nil || exists(value) || filepath.IsAbs(value) && !slices.ContainsFunc(parts[1:], startsPath) {
		parts = []string{value}
	}
	*p = append(*p, parts...)
	return nil
}
