package config

import (
	"os"
	"path/filepath"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/durable"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// SaveMoves replaces the old addresses in a configuration file, and keeps its comments. It
// returns the name under which the old file is kept, or "" if it contained none of the addresses.
func SaveMoves(path string, moves cluster.Moves) (kept string, err error) {
	fail := func(err error) (string, error) { return "", i18n.Errorf("write configuration %s: %w", path, err) }
	file, err := filepath.EvalSymlinks(path)
	if err != nil {
		return fail(err)
	}
	info, err := os.Stat(file)
	if err != nil {
		return fail(err)
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return fail(err)
	}
	if !moves.Mentioned(string(text)) {
		return "", nil
	}
	if kept, err = keepOld(file); err != nil {
		return fail(err)
	}
	if err := durable.WriteFile(file, []byte(moves.Replace(string(text))), info.Mode().Perm()); err != nil {
		return fail(err)
	}
	return kept, nil
}
