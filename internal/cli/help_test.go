package cli

import (
	"bytes"
	"slices"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/help"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/test/messages"
)

// TestHelpIsTranslated checks that help.po has exactly the help of the visible commands. With
// -update it rewrites the file, and new texts get an empty translation.
func TestHelpIsTranslated(t *testing.T) {
	root := newRoot(&session.Session{UI: &console.UI{}, Version: version})
	root.InitDefaultHelpCmd()
	root.InitDefaultCompletionCmd()
	var keys []i18n.Message
	collect := func(english string) string {
		if key := (i18n.Message{Format: help.Key(english)}); !slices.Contains(keys, key) {
			keys = append(keys, key)
		}
		return english
	}
	var walk func(*cobra.Command)
	walk = func(c *cobra.Command) {
		c.InitDefaultHelpFlag()
		c.InitDefaultVersionFlag()
		help.Translate(c, i18n.English, collect)
		for _, sub := range c.Commands() {
			if !sub.Hidden {
				walk(sub)
			}
		}
	}
	walk(root)
	if err := messages.Sync("../base/i18n/zh", map[string][]i18n.Message{"help.po": keys}, *update); err != nil {
		t.Error(err)
	}
}

func TestHelpLanguage(t *testing.T) {
	for _, tc := range []struct{ locale, line, want, unwanted string }{
		{"C", "--lang zh --help", "用法：", "Usage:"},
		{"C", "--help --lang=zh", "灾难恢复", "Exit codes"},
		{"C", "help recover --lang zh", "退出码", "Exit codes"},
		{"C", "recover --help --lang zh", "配置文件", "Global Flags:"},
		{"C", "undelete --help --lang zh", "  # 列出", "  # List"},
		{"C", "vault --lang zh", "可用命令：", "Available Commands:"},
		{"C", "completion zsh --help --lang zh", `"${fpath[1]}/_salvor"`, "Generate"},
		{"zh_CN.UTF-8", "diagnose --help", "用法：", "Usage:"},
		{"zh_CN.UTF-8", "diagnose --help --lang en", "Usage:", "用法："},
		{"C", "--help", "Usage:", "用法："},
	} {
		t.Setenv("LC_ALL", tc.locale)
		var out bytes.Buffer
		code := execute(t.Context(), &session.Session{UI: &console.UI{Out: &out, Err: &out}, Version: version}, strings.Fields(tc.line))
		if got := out.String(); code != exit.OK || !strings.Contains(got, tc.want) || strings.Contains(got, tc.unwanted) {
			t.Errorf("LC_ALL=%s salvor %s: got exit code %d and\n%s\nwant exit code 0, with %q and without %q",
				tc.locale, tc.line, code, got, tc.want, tc.unwanted)
		}
	}
}
