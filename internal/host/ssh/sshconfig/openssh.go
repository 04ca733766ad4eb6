package sshconfig

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cluster"
	"github.com/salvor-project/salvor/internal/base/i18n"
)

// evaluateTimeout limits "ssh -G", which runs the commands of "Match exec".
const evaluateTimeout = 10 * time.Second

// needsOpenSSH reports whether a setting asks for a way to log in that only the system's ssh has.
func (s setting) needsOpenSSH() bool {
	switch s.keyword {
	case "certificatefile", "identityagent", "pkcs11provider", "securitykeyprovider", "gssapiauthentication",
		"hostbasedauthentication", "knownhostscommand", "verifyhostkeydns", "proxyusefdpass", "bindaddress",
		"bindinterface", "ciphers", "kexalgorithms", "macs", "hostkeyalgorithms":
		return s.isOn()
	case identityFile:
		return strings.HasSuffix(s.value(), "_sk") // ssh-keygen's name for a key on a security token
	}
	return false
}

func (s setting) isOn() bool {
	return !slices.Contains([]string{"", "no", "false", "none"}, strings.ToLower(s.value()))
}

// openSSHArgs returns the arguments with which ssh reads this configuration for an address.
func (c Config) openSSHArgs(a cluster.SSHAddress) (args []string, err error) {
	// ssh does not check who can change a file that -F names.
	if _, err = parseSettings(c.User); err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	isDefault := c.System != "" && c.Home == localUser().HomeDir // ssh ignores HOME
	if err == nil && !isDefault {
		args = append(args, "-F", c.User)
	}
	if a.User != "" {
		args = append(args, "-l", a.User)
	}
	if a.Port != 0 {
		args = append(args, "-p", strconv.Itoa(a.Port))
	}
	return append(args, "--", a.Host), nil
}

// askOpenSSH replaces the host's settings with those that "ssh -G" prints.
func (h *host) askOpenSSH(a cluster.SSHAddress) error {
	args, err := h.openSSHArgs(a)
	if err != nil {
		return err
	}
	ctx, cancel := context.WithTimeout(context.Background(), evaluateTimeout)
	defer cancel()
	var stderr strings.Builder
	cmd := exec.CommandContext(ctx, "ssh", append([]string{"-G", "-T"}, args...)...)
	cmd.Stderr, cmd.WaitDelay = &stderr, time.Second
	out, err := cmd.Output()
	if err != nil {
		return i18n.Errorf("%w: output: %q", err, strings.TrimSpace(stderr.String()))
	}
	own := h.first
	h.first, h.identities = map[string]setting{}, nil
	for line := range strings.Lines(string(out)) {
		keyword, value, _ := strings.Cut(strings.TrimSpace(line), " ")
		s := setting{source: "ssh -G", keyword: keyword, args: []string{value}, text: value}
		if keyword == userKnownHosts || keyword == globalKnownHosts {
			s.args = strings.Fields(value)
			if own[keyword].args != nil { // ssh prints paths with spaces unquoted
				s = own[keyword]
			}
		}
		if _, isSet := own[keyword]; isSet || !h.isOpenSSHDefault(s) {
			h.set(s, block{})
		}
	}
	return nil
}

// isOpenSSHDefault reports whether "ssh -G" prints a setting only as a default, for which Salvor has its own.
func (h *host) isOpenSSHDefault(s setting) bool {
	switch s.keyword {
	case userName:
		return s.value() == localUser().Username
	case userKnownHosts, globalKnownHosts:
		return strings.HasSuffix(s.value(), "known_hosts2")
	case identityFile:
		_, err := os.Stat(h.ExpandHome(s.value()))
		return err != nil && strings.HasPrefix(s.value(), "~/.ssh/id_")
	}
	return false
}
