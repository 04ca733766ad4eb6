package config

import (
	"bytes"
	"context"
	"errors"
	"io"
	"io/fs"
	"os"
	"reflect"
	"regexp"
	"strings"
	"unicode/utf8"

	"go.yaml.in/yaml/v3"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/userfile"
	"github.com/salvor-project/salvor/internal/base/yamllimit"
)

// maxProblems is how many of a file's problems are listed.
const maxProblems = 50

// Load parses and validates a configuration file, and rejects unknown fields. The error is an
// errors.Join of all problems, each with its file and line.
func Load(path string) (cluster.Config, error) { return LoadContext(context.Background(), path) }

// LoadContext is like Load, but stops waiting for a pipe when ctx is cancelled.
func LoadContext(ctx context.Context, path string) (cluster.Config, error) {
	info, err := os.Stat(path)
	if err != nil {
		return cluster.Config{}, i18n.Errorf("read configuration: %w", err)
	}
	if info.IsDir() || info.Size() > yamllimit.MaxFile {
		return cluster.Config{}, i18n.Errorf("read configuration: %s is not a configuration file (it is a directory, or larger than 1 MiB)", path)
	}
	if info.Mode().IsRegular() {
		ctx = context.WithoutCancel(ctx) // the cleanup after an interrupt may need the file
	}
	b, err := userfile.Read(ctx, path, yamllimit.MaxFile)
	if err != nil {
		return cluster.Config{}, i18n.Errorf("read configuration: %w", err)
	}
	return Parse(path, b)
}

// Parse is like Load, but takes the file's contents. path is used only in errors.
func Parse(path string, b []byte) (cluster.Config, error) {
	b = userfile.Decode(b)
	cfg, err := parse(path, b)
	if err != nil {
		err = errors.Join(userfile.CheckYAMLCharacters(path, b), err)
	}
	return cfg, err
}

func parse(path string, b []byte) (cluster.Config, error) {
	var cfg cluster.Config
	var doc, second yaml.Node
	decoder := yaml.NewDecoder(bytes.NewReader(b))
	if err := decoder.Decode(&doc); err != nil && !errors.Is(err, io.EOF) {
		return cfg, withLocation(path, err)
	}
	if len(doc.Content) == 0 || doc.Content[0].Tag == "!!null" {
		return cfg, i18n.Errorf("%s:1: the file is empty: generate one with `salvor setup init`", path)
	}
	root := doc.Content[0]
	if decoder.Decode(&second) == nil { // it would be silently ignored
		return cfg, i18n.Errorf("%s:%d: unexpected second YAML document: a file describes only one cluster", path, second.Line)
	}
	if line, err := new(yamllimit.Budget).Add(root); err != nil {
		return cfg, i18n.Errorf("%s:%d: %w", path, line, err)
	}
	if bad := checkFields(root); len(bad) > 0 {
		return cfg, joinProblems(path, root, bad)
	}
	if err := doc.Decode(&cfg); err != nil {
		return cluster.Config{}, withLocation(path, err)
	}
	cleanPaths(reflect.ValueOf(&cfg))
	problems := findProblems(cfg)
	if cfg.Managed != nil {
		cfg = Managed(cfg, *cfg.Managed)
	}
	return cfg, joinProblems(path, root, problems)
}

// withLocation rewrites YAML errors ("yaml: line 3: …") to start with file:line.
func withLocation(path string, err error) error {
	var wrong *yaml.TypeError
	// The parser reports the line at which the unfinished block began.
	lines, hint := []string{strings.TrimPrefix(err.Error(), "yaml: ")}, i18n.Textf("invalid YAML on or after this line: ")
	if errors.As(err, &wrong) {
		lines, hint = wrong.Errors, i18n.Text{}
	}
	numbered := regexp.MustCompile(`^line (\d+): `)
	var all []error
	for _, l := range lines {
		if m := numbered.FindStringSubmatch(l); m != nil {
			all = append(all, i18n.Errorf("%s:%s: %s%s", path, m[1], hint, l[len(m[0]):]))
		} else {
			all = append(all, i18n.Errorf("%s: %s%s", path, hint, l))
		}
	}
	return errors.Join(all...)
}

// joinProblems returns the problems as one error, each with its file and line.
func joinProblems(path string, root *yaml.Node, list []problem) error {
	var all []error
	for _, p := range list[:min(len(list), maxProblems)] {
		all = append(all, i18n.Errorf("%s:%d: %w", path, lineOf(root, p), p))
	}
	if len(list) > maxProblems {
		all = append(all, i18n.Errorf("%s: there are more problems than these %d", path, maxProblems))
	}
	return errors.Join(all...)
}

// Find returns the default configuration file: $SALVOR_CONFIG, or else ./salvor.yaml, or else
// /etc/salvor/salvor.yaml, or else the installed agent's. The error wraps fs.ErrNotExist if there is none.
func Find() (string, error) {
	if path := os.Getenv("SALVOR_CONFIG"); path != "" {
		if _, err := os.Stat(path); err != nil {
			return "", i18n.Errorf("find configuration: $SALVOR_CONFIG: %w", err)
		}
		return path, nil
	}
	places := []string{"salvor.yaml", "/etc/salvor/salvor.yaml", cluster.AgentDir + "/salvor.yaml"}
	for _, path := range places {
		_, err := os.Stat(path)
		if err == nil {
			return path, nil
		}
		if !errors.Is(err, fs.ErrNotExist) {
			return "", i18n.Errorf("find configuration: %w", err)
		}
	}
	return "", i18n.Errorf("find configuration: tried ./%s and %s: %w",
		places[0], places[1], fs.ErrNotExist)
}

// checkVisibleEnd rejects an etcd directory whose name ends in an invisible character. Its data would
// appear to be lost.
func (v *validator) checkVisibleEnd(path []any, value string) {
	if r, _ := utf8.DecodeLastRuneInString(value); userfile.IsInvisible(r) {
		v.add(path, "ends in an invisible character (U+%04X): delete it", r)
	}
}
