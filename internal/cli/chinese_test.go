package cli

import (
	"bytes"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"sync"
	"testing"
	"unicode"

	"github.com/salvor-project/salvor/internal/cli/console"
	"github.com/salvor-project/salvor/internal/cli/exit"
	"github.com/salvor-project/salvor/internal/cli/session"
	"github.com/salvor-project/salvor/test/messages"
	"github.com/salvor-project/salvor/test/ports"
)

// translationsDir is resolved before any test changes the working directory.
var translationsDir, _ = filepath.Abs("../base/i18n/zh")

// translationsPending reads the files on first use, because the tests start this binary thousands of times.
var translationsPending = sync.OnceValue(func() bool { return messages.AnyUntranslated(translationsDir) })

// wantChinese fails if a line contains English outside of commands, flags and paths.
func wantChinese(t *testing.T, what, output string) {
	t.Helper()
	if translationsPending() {
		// Only this check is skipped, not the rest of the test.
		t.Run("Chinese", func(t *testing.T) { t.Skip("translations are missing: list them with make translations") })
		return
	}
	commands := regexp.MustCompile("`[^`]*`|--[a-z-]+|\"salvor [^\"]*\"|salvor case [a-z]+|standby\\.of|\\S*/\\S*|SHA256:\\S+")
	english := regexp.MustCompile(`(?i)\b(the|an?|is|are|was|not|no [a-z]+|it|its|of|to|in|on|at|as|and|or|with|has|does|give|use|read|write)\b|\b[a-z]+ [a-z]+ [a-z]+\b`)
	for line := range strings.Lines(output) {
		if word := english.FindString(commands.ReplaceAllString(line, "…")); word != "" {
			t.Errorf("%s: %q is English in: %s", what, word, line)
		}
	}
	if !strings.ContainsFunc(output, func(r rune) bool { return unicode.Is(unicode.Han, r) }) {
		t.Errorf("%s: no Chinese in %q", what, output)
	}
}

// chdirToBadInputs changes to a directory with snapshots, invalid configuration files, and a
// salvor.yaml that has no vault and whose member is down.
func chdirToBadInputs(t *testing.T) {
	t.Helper()
	r := newEtcdFiles(t)
	port := ports.Several(t, 2)
	cfg := fmt.Sprintf(`cluster: t
hosts:
  - {name: box, via: local, stateDir: %s}
members:
  - {name: m1, host: box, dataDir: %s, clientURLs: ['http://127.0.0.1:%d'], peerURLs: ['http://127.0.0.1:%d'], run: {process: {command: [%s]}}}
`, r.path("state"), r.path("etcd"), port[0], port[1], r.path("no-etcd"))
	r.write("salvor.yaml", []byte(cfg))
	r.write("typo.yaml", []byte(strings.Replace(cfg, "dataDir", "datadir", 1)))
	r.write("wrong.yaml", []byte(strings.NewReplacer("host: box", "host: bux", "via: local", "via: lokal").Replace(cfg)))
	r.write("gbk.yaml", []byte("cluster: t # \xd6\xd0\xce\xc4\n"))
	r.write("used/file", nil)
	t.Chdir(r.dir)
	t.Setenv("SALVOR_CONFIG", "")
	t.Setenv("SALVOR_CASES", r.path("cases"))
}

// TestErrorsInChinese passes --lang last, after the invalid argument. Messages from libraries and
// those that imitate etcdutl stay in English.
func TestErrorsInChinese(t *testing.T) {
	chdirToBadInputs(t)
	foreign := strings.NewReplacer("invalid trailing UTF-8 octet", "")
	for _, line := range invalidCommandLines() {
		var output bytes.Buffer
		sess := &session.Session{UI: &console.UI{In: strings.NewReader(""), Out: &output, Err: &output}, Version: version}
		if code := execute(t.Context(), sess, strings.Fields(line+" --lang zh")); code == exit.OK {
			t.Errorf("%s: got exit code 0, want an error: %s", line, output.String())
		}
		wantChinese(t, line, foreign.Replace(output.String()))
	}
	var output bytes.Buffer
	execute(t.Context(), &session.Session{UI: &console.UI{Out: &output, Err: &output}}, strings.Fields("snapshot restore bare.db --data-dir new --lang=zh"))
	if want := "Error: snapshot missing hash but --skip-hash-check=false\n"; !strings.Contains(output.String(), want) {
		t.Errorf("output lacks etcdutl's message %q: %s", want, output.String())
	}
}

func invalidCommandLines() []string {
	return []string{
		"diagnos", "snapshot nope", "diagnose --nope", "diagnose -Z", "diagnose --budget x", "diagnose -o xml", "diagnose --fail-on x",
		"diagnose -c gbk.yaml", "diagnose -c typo.yaml", "diagnose -c wrong.yaml", "diagnose -c nope", "diagnose -c used", "diagnose --case nope",
		"snapshot inspect", "snapshot inspect nope", "snapshot inspect used", "snapshot get snap.db /nope", "snapshot diff snap.db nope",
		"snapshot ls salvor.yaml", "snapshot ls snap.db --revision 999", "snapshot ls snap.db --wal-dir x", "snapshot status salvor.yaml",
		"snapshot check salvor.yaml", "snapshot check bare.db", "snapshot check snap.db --sha256 00", "snapshot check snap.db --level L9",
		"snapshot restore snap.db --data-dir used", "snapshot restore snap.db --data-dir new --name x", "snapshot restore snap.db --mark-compacted --bump-revision 0",
		"snapshot salvage etcd", "snapshot salvage etcd --to snap.db",
		"vault ls", "vault ls --target ftp://x", "vault init", "vault prune", "vault get --target used", "vault get x --target used --snapshot new.db",
		"vault hold x --target used", "vault key check --target used", "vault prove --target used", "vault put-back --target used",
		"backup", "drill", "agent", "timeline", "timeline --target used", "timeline --target used --since x", "guard",
		"apply nope", "apply used", "report nope", "resume", "resume nope", "rollback nope", "cleanup nope", "verify nope",
		"plan --at x", "plan --before x", "plan --gone x", "recover --accept-loss x", "recover --source vault:newest",
		"browse nope", "export snap.db", "undelete x/y --source nope", "undelete --conflict x x/y", "explain nope",
		"certs renew --within x", "certs rotate-ca x", "certs rotate-ca prepare", "certs new-ca",
		"quarantine lift x", "volumes rebind x", "power reboot x", "power ups", "balancer", "apps", "audit --fail-on x",
		"standby", "standby gate", "standby gate --api https://127.0.0.1:1 --kube-system-uid u --kubeconfig nope",
		"demo --scenario x", "known-hosts accept box", "known-hosts accept nope", "init --host root@x:y", "init --sudo",
	}
}

// TestIntegrationRecoveryInChinese loses all disks, and checks that no output on the way from the vault to a
// running cluster is in English.
func TestIntegrationRecoveryInChinese(t *testing.T) {
	k := newVaultFixture(t)
	k.must(exit.OK, "vault", "init")
	k.backUp(exit.OK)
	check(t, k.cluster.KillAll())
	for _, m := range k.cluster.Config().Members {
		check(t, os.RemoveAll(m.DataDir))
	}
	inChinese := func(args ...string) {
		t.Helper()
		e := k.must(exit.OK, append(args, "--lang", "zh")...)
		names := regexp.MustCompile(`salvor case apply|\S+@\S+|\S*/\S*`).ReplaceAllString(e.out+e.err, "…")
		wantChinese(t, strings.Join(args, " "), names)
		if word := regexp.MustCompile(`\b(done|found|planned|passed|none|BACKUP|trailer)\b`).FindString(names); word != "" {
			t.Errorf("%s: %q is English in: %s", args, word, names)
		}
	}
	inChinese("vault", "ls")
	inChinese("vault", "prove")
	inChinese("vault", "get", "--snapshot", k.path("got.db"))
	inChinese("snapshot", "inspect", k.path("got.db"))
	inChinese("plan")
	k.brief = true
	inChinese("plan")
	inChinese("apply", k.newestCase().Name(), "--accept-loss", "unknown")
	inChinese("cases")
}
