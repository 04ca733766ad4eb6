// Package homedir resolves paths in the home directory.
package homedir

import (
	"os"
	"path/filepath"
	"strings"
)

// Expand replaces a leading ~/ in a path with the user's home directory.
func Expand(p string) string {
	rest, ok := strings.CutPrefix(p, "~/")
	if !ok {
		return p
	}
	home, err := os.UserHomeDir()
	if err != nil {
		return p
	}
	return filepath.Join(home, rest)
}
