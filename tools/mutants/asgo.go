package main

import (
	"bytes"
	"context"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

// realGo is the environment variable with the path of the real go command.
const realGo = "MUTANTS_GO"

// otherTests is the environment variable that names another package whose tests count, relative to
// the mutated one.
const otherTests = "MUTANTS_OTHER_TESTS"

// asGo is the wrapper that gremlins calls as "go". Gremlins skips code that no test covers, and a
// coverage profile does not cover the conditions of switch cases. The wrapper therefore marks a
// whole function as covered if any part of it is. For a mutation, it runs the tests in rounds.
func asGo(args []string) error {
	command := os.Getenv(realGo)
	profile, other := "", os.Getenv(otherTests)
	for i, a := range args {
		if a == "-coverprofile" && i+1 < len(args) {
			profile = args[i+1]
		}
	}
	switch {
	case len(args) == 0 || args[0] != "test":
		return syscall.Exec(command, append([]string{"go"}, args...), os.Environ())
	case profile == "" && other != "":
		return inRounds(command, os.Getenv(notes), ".", other)
	case profile == "":
		return inRounds(command, os.Getenv(notes), ".")
	}
	args[len(args)-1] = strings.TrimSuffix(args[len(args)-1], "/...") // exclude subpackages
	if mutated := args[len(args)-1]; other != "" {
		args = append(args, "./"+filepath.Join(mutated, other), "-coverpkg="+mutated)
	}
	said, err := output(context.Background(), ".", append([]string{command, "test", "-v", "-count=1"}, args[1:]...)...)
	if err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(os.Getenv(notes), "times"), []byte(said), 0o600); err != nil {
		return err
	}
	return widen(profile, ".")
}

// widen rewrites a coverage profile of the module in root, so that each partly covered function is
// fully covered.
func widen(profile, root string) error {
	b, err := os.ReadFile(profile)
	if err != nil {
		return err
	}
	mod, err := os.ReadFile(filepath.Join(root, "go.mod"))
	if err != nil {
		return err
	}
	first, _, _ := strings.Cut(string(mod), "\n")
	module := strings.TrimSpace(strings.TrimPrefix(first, "module ")) + "/"
	run := map[string][]int{} // first lines of the covered blocks, by file
	for l := range strings.Lines(string(b)) {
		file, block, ok := strings.Cut(strings.TrimSpace(l), ":")
		var line, column, toLine, toColumn, statements, count int
		if n, _ := fmt.Sscanf(block, "%d.%d,%d.%d %d %d", &line, &column, &toLine, &toColumn, &statements, &count); ok && n == 6 && count > 0 {
			run[file] = append(run[file], line)
		}
	}
	out := bytes.NewBuffer(b)
	for file, lines := range run {
		set := token.NewFileSet()
		f, err := parser.ParseFile(set, filepath.Join(root, strings.TrimPrefix(file, module)), nil, parser.SkipObjectResolution)
		if err != nil {
			return err
		}
		for _, d := range f.Decls {
			from, to := set.Position(d.Pos()), set.Position(d.End())
			if _, ok := d.(*ast.FuncDecl); !ok {
				continue
			}
			for _, l := range lines {
				if l >= from.Line && l <= to.Line {
					fmt.Fprintf(out, "%s:%d.%d,%d.%d 1 1\n", file, from.Line, from.Column, to.Line, to.Column)
					break
				}
			}
		}
	}
	return os.WriteFile(profile, out.Bytes(), 0o600)
}
