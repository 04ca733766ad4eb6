package sshconfig

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"

	"github.com/kevinburke/ssh_config"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// block says whether the lines after a Host or Match line apply.
type block struct {
	skip bool
	// specific is set if the block is for certain hosts, unlike "Host *".
	specific bool
	// undecided is the Match line, if Salvor cannot evaluate it.
	undecided *setting
}

// lookUp reads the settings for a host name, first from the user's file and then from the system's.
func (r *resolver) lookUp(a cluster.SSHAddress) *host {
	h := &host{resolver: r, alias: a.Host, first: map[string]setting{}}
	h.read(r.User, r.ExpandHome("~/.ssh"), block{}, nil)
	needsOpenSSH := r.needsOpenSSH
	h.read(r.System, filepath.Dir(r.System), block{}, nil)
	r.needsOpenSSH = needsOpenSSH // distributions turn on GSSAPI and list ciphers for everyone
	if len(h.undecided) == 0 {
		return h
	}
	if err := h.askOpenSSH(a); err != nil {
		for _, s := range h.undecided {
			h.ignore(s, i18n.Errorf("only ssh can evaluate this line, and `ssh -G` failed: %w", err))
		}
	}
	return h
}

// read collects the settings in a file. dir is the base of relative Include paths. outer is the
// block that includes the file, and parents are the files that lead to it.
func (h *host) read(file, dir string, outer block, parents []string) {
	settings, err := parseSettings(file)
	if slices.Contains(parents, file) {
		err = i18n.Errorf("the file includes itself")
	}
	if err != nil {
		if !errors.Is(err, fs.ErrNotExist) {
			h.ignore(setting{source: file}, err)
		}
		return
	}
	current := outer
	var patterns []string // of the last Host line
	for _, s := range settings {
		if s.keyword == hostName && strings.EqualFold(s.value(), h.alias) {
			h.otherNames = append(h.otherNames, patterns...)
		}
		switch {
		case s.keyword == "host":
			current = block{skip: !matches(h.alias, s.args), specific: !slices.Contains(s.args, "*"), undecided: outer.undecided}
			patterns = s.args
		case s.keyword == "match":
			current = h.evaluateMatch(s, outer)
		case current.skip:
		case s.keyword == "include":
			for _, pattern := range s.args {
				pattern = h.ExpandHome(pattern)
				if !filepath.IsAbs(pattern) {
					pattern = filepath.Join(dir, pattern)
				}
				files, _ := filepath.Glob(pattern) // an invalid pattern matches nothing
				for _, included := range files {
					h.read(included, dir, current, append(parents, file))
				}
			}
		case s.keyword == "canonicalizehostname" && s.isOn():
			h.undecided = append(h.undecided, s)
		default:
			h.needsOpenSSH = h.needsOpenSSH || s.needsOpenSSH()
			h.set(s, current)
		}
	}
}

// set records a setting, unless an earlier one takes precedence.
func (h *host) set(s setting, within block) {
	slot := s.keyword
	switch s.keyword {
	case proxyCommand:
		slot = proxyJump
	case hostName, userName, port, identityFile, identitiesOnly, hostKeyAlias, userKnownHosts, globalKnownHosts, proxyJump:
	default:
		return
	}
	h.hasEntry = h.hasEntry || within.specific
	if _, taken := h.first[slot]; taken {
		return
	}
	if within.undecided != nil {
		// It is unknown whether ssh would use this value or a later one, so use neither.
		h.undecided = append(h.undecided, *within.undecided)
		s = setting{}
	}
	if slot == identityFile { // the only keyword whose values add up
		h.identities = append(h.identities, s)
	} else {
		h.first[slot] = s
	}
}

// evaluateMatch returns the block that a Match line starts. Its arguments are pairs of a criterion
// and patterns, and all must match.
func (h *host) evaluateMatch(s setting, outer block) block {
	names := map[string]string{"host": h.realName(), "originalhost": h.alias}
	for args := s.args; len(args) > 0 && !strings.EqualFold(args[0], "all"); args = args[2:] {
		name, supported := names[strings.ToLower(args[0])]
		if !supported || len(args) < 2 {
			return block{undecided: &s}
		}
		if !matches(strings.ToLower(name), strings.Split(strings.ToLower(args[1]), ",")) {
			return block{skip: true}
		}
	}
	return outer
}

// matches reports whether a name matches one of the patterns, and none of the negated ones.
func matches(name string, patterns []string) (found bool) {
	for _, p := range patterns {
		p, negated := strings.CutPrefix(p, "!")
		ok, _ := path.Match(p, name)
		if ok && negated {
			return false
		}
		found = found || ok
	}
	return found
}

// controlLine finds the lines that the library would evaluate. It rejects a whole file for most
// Match lines, resolves Include without regard to Config, and lets "?" match no character. A prefix
// on their keywords makes it return them as ordinary settings.
var controlLine = regexp.MustCompile(`(?im)^[ \t]*(host|match|include)\b`)

func parseSettings(file string) (all []setting, err error) {
	info, err := os.Stat(file)
	if err != nil {
		return nil, err
	}
	// Like ssh, refuse a file that another user could edit: it chooses the trusted host keys.
	st, ok := info.Sys().(*syscall.Stat_t)
	ownedByOther := ok && st.Uid != 0 && int(st.Uid) != os.Getuid()
	if ownedByOther || info.Mode()&0o022 != 0 {
		return nil, i18n.Errorf("other users can change the file: check its owner, and run `chmod go-w` on it")
	}
	text, err := os.ReadFile(file)
	if err != nil {
		return nil, err
	}
	parsed, err := ssh_config.DecodeBytes(controlLine.ReplaceAll(append(text, '\n'), []byte("_$1")))
	if err != nil {
		return nil, err
	}
	lines := strings.Split(string(text), "\n")
	for _, node := range parsed.Hosts[0].Nodes { // without Host lines, everything is in the implicit first block
		if kv, ok := node.(*ssh_config.KV); ok {
			kv.Comment = ""
			// Value has lost its outer quotes, even if they belong to different arguments.
			_, args, _ := strings.Cut(kv.String(), kv.Key)
			_, written, _ := strings.Cut(lines[min(kv.Pos().Line, len(lines))-1], kv.Key)
			all = append(all, setting{source: fmt.Sprintf("%s:%d", file, kv.Pos().Line), text: strings.TrimSpace(strings.TrimLeft(written, " \t=")),
				keyword: strings.ToLower(strings.TrimPrefix(kv.Key, "_")), args: cmdline.Words(strings.TrimLeft(args, " ="))})
		}
	}
	return all, nil
}
