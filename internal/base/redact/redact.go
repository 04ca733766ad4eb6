// Package redact removes keys, tokens and passwords from logs, command lines and JSON documents,
// before they are stored in a case or shown to anyone. It does no I/O.
package redact

import (
	"encoding/base64"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/salvor-project/salvor/internal/base/substring"
)

// redacted replaces a secret.
const redacted = "«cut out»"

// isRedacted reports whether a value has already been redacted. It makes Secrets idempotent.
func isRedacted(value string) bool { return strings.HasPrefix(value, "«cut") }

// Secrets removes keys, tokens and passwords from a text. It recognizes them by their format (PEM, JSON
// Web Tokens, password hashes), by their position (URLs, headers, user:password), and by the name that
// precedes them. It keeps the paths of files that hold secrets, and error messages about them. In a
// JSON document, everything else is preserved byte for byte.
func Secrets(b []byte) []byte {
	b = redactMessages(b)
	if out, ok := redactJSON(b); ok {
		return out
	}
	return []byte(redactText(string(b)))
}

func redactText(s string) string {
	lower := substring.NewIndex(strings.ToLower(s))
	for _, f := range secretPatterns() {
		if f.hasHintIn(lower) && mayMatch(f.find, s) {
			s = f.redact(s)
		}
	}
	return redactNamed(redactSecretObjects(s))
}

// secretPattern matches one kind of secret that is recognizable without a preceding name.
type secretPattern struct {
	// hints are lower-case substrings, separated by "|". Every match of find contains one of them, and
	// searching for them is much faster than running the expression.
	hints string
	// find captures the secret in its only group. Without a group, the whole match is the secret.
	find *regexp.Regexp
	// isSecret filters the matches. If it is nil, every match is a secret.
	isSecret func(string) bool
}

var (
	pemKey     = regexp.MustCompile(`(?s)-----?\s?BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z ]*-----?.*?-----?\s?END [A-Z0-9 ]*PRIVATE KEY[A-Z ]*-----?`)
	pemBegin   = regexp.MustCompile(`-----BEGIN [A-Z0-9 ]*PRIVATE KEY[A-Z ]*-----((?:\r?\n|\\n)[^\s"'\\]+(?:(?:\s|\\[nr])+(?:[A-Za-z-]+: [A-Za-z0-9,-]+|[A-Za-z0-9+/=]{20,}))*(?:(?:\s|\\[nr])+[A-Za-z0-9+/=]+$)?)`)
	pemEnd     = regexp.MustCompile(`((?:[A-Za-z0-9+/=]{16,}(?:\s|\\[nr])+)*[A-Za-z0-9+/=]+(?:\s|\\[nr])*)-----END [A-Z0-9 ]*PRIVATE KEY`)
	pem64      = regexp.MustCompile(`LS0tLS1CRUdJTi[A-Za-z0-9+/=_-]+`)
	jwtForm    = regexp.MustCompile(`eyJ[A-Za-z0-9_-]{8,}\.[A-Za-z0-9_-]*(?:\.[A-Za-z0-9_-]*)*`)
	json64     = regexp.MustCompile(`eyJ[A-Za-z0-9+/_-]{8,}={0,2}`)
	bootstrap  = regexp.MustCompile(`\b[a-z0-9]{6}\.([a-z0-9]{16})\b`)
	ageKey     = regexp.MustCompile(`AGE-(?:SECRET-KEY|PLUGIN)-[0-9A-Z-]+`)
	awsKey     = regexp.MustCompile(`\b(?:AKIA|ASIA)[0-9A-Z]{16}\b(?:[\s:,|"'\\]+[A-Za-z0-9/+=]{40}\b)?`)
	vendorKey  = regexp.MustCompile(`\b(?:gh[pousr]_|github_pat_|glpat-|dckr_pat_|npm_|xox[abeprs]-|hv[sbr]\.|sk_live_|AIza|ya29\.|SG\.)[A-Za-z0-9_.-]{10,}`)
	slackHook  = regexp.MustCompile(`hooks\.slack\.com/[a-z]+/([A-Za-z0-9/_-]+)`)
	signedURL  = regexp.MustCompile(`(?i)[?&](?:sig|signature|x-(?:amz|goog)-(?:signature|credential|security-token))=([^&\s"'\\]+)`)
	bearerForm = regexp.MustCompile(`(?i)\bbearer\s+([A-Za-z0-9._~+/=-]+)`)
	basicForm  = regexp.MustCompile(`(?i)\bbasic\s+([A-Za-z0-9+/_-]{4,}={0,2})`)
	urlPair    = regexp.MustCompile(`://[^/\s:@"'\\]*:([^\s"'\\<>]*)@`)
	urlToken   = regexp.MustCompile(`://([^/\s:@"'\\]{20,})@`)
	dsnPair    = regexp.MustCompile(`(?:^|[\s"'=])[\w.-]+:([^\s:@/"'\\]+)@[\w.\[(-]`)
	hashForm   = regexp.MustCompile(`\$(?:apr1|2[abxy]|[1567y]|gy|sha1|scrypt|argon2[a-z]*|pbkdf2[a-z0-9-]*)\$[^\s:"'\\]+`)
	ldapHash   = regexp.MustCompile(`\{S?S?(?:SHA|MD5|CRYPT)[0-9]*\}([A-Za-z0-9+/=$.]{8,})`)
	userAdd    = regexp.MustCompile(`\buser\s+add\s+["']?[^\s:"']+:([^\s"']+)`)
	sshpass    = regexp.MustCompile(`\bsshpass\s+-p` + flagValue)
	loginP     = regexp.MustCompile(`\blogin\s(?:(?:[^\n]|\\\r?\n)*?\s)?-p(?:[\s=]|\\\r?\n)*("[^"\n]*"|'[^'\n]*'|[^\s"']+)`)
	mysqlP     = regexp.MustCompile(`\b(?:mysql|mariadb|xtrabackup|mariabackup)[a-z-]*\s(?:[^\n]*?\s)?-p("[^"\n]*"|'[^'\n]*'|[^\s"']+)`)
	redisA     = regexp.MustCompile(`\bredis-cli\s(?:[^\n]*?\s)?-a\s*("[^"\n]*"|'[^'\n]*'|[^\s"']+)`)
	lowerP     = regexp.MustCompile(`\b(?:fence_\w+|mongo\w*|7z[ar]?|racadm)` + upToFlag + `-p` + flagValue)
	upperP     = regexp.MustCompile(`\b(?:ipmitool|zip|unzip|sqlcmd)` + upToFlag + `-P` + flagValue)
	ldapW      = regexp.MustCompile(`\b(?:ldap[a-z]+)` + upToFlag + `-w` + flagValue)
	opensslK   = regexp.MustCompile(`\b(?:openssl|ossutil\d*|obsutil)` + upToFlag + `-[kK]\s` + flagValue)
	gluedUser  = regexp.MustCompile(`\b(?:curl|lftp)\s(?:[^\n]*?\s)?-u\s*[^\s:,"']+[:,]([^\s"']+)`)
	pipedIn    = regexp.MustCompile(`\b(?:echo|printf)\s+([^|\n]+?)\s*\|[^|\n]*` + takesInput)
	hereString = regexp.MustCompile(takesInput + `[^\n|;]*?<<<[ \t]*(\$?"[^"\n]*"|\$?'[^'\n]*'|(?:\\"|[^\s"'])+)`)
	vaultLogin = regexp.MustCompile(`\b(?:vault|bao)[ \t]+(?:login|operator unseal)(?:[ \t]+-\S+)*[ \t]+["']?([^\s"'\\-][^\s"'\\]*)`)
	mcAlias    = regexp.MustCompile(`\bmc\s+(?:alias set|config host add)(?:[ \t]+\S+){3}[ \t]+(\S+)`)
	sqlForm    = regexp.MustCompile(`(?i)\b(?:identified(?: with \w+)? by|(?:with|encrypted|login|(?:user|role) \S+) password)\s+'([^'\n]+)'`)
	afterWord  = regexp.MustCompile(`(?i)\b(?:mysqladmin` + upToFlag + `password|redis-cli` + upToFlag + `auth|configure set \S*(?:secret_access_key|session_token))\s` + flagValue)
	redisEnv   = regexp.MustCompile(`\bREDISCLI_AUTH=` + flagValue)
	tokenHead  = regexp.MustCompile(`(?i)\bauthorization["']?:\s*["']?(?:token|apikey|splunk)\s+([^\s"'\\]+)`)
	chatHook   = regexp.MustCompile(`(?:/webhook/send\?key=|/bot/v2/hook/|/api/webhooks/\d+/|telegram\.org/bot\d+:)([\w-]+)`)
	chinese    = regexp.MustCompile(`(?:密码|口令|密钥|令牌)[ \t]*[:：=][ \t]*([!#-&(-.0-\[\]-~][!#-&(-\[\]-~]*)`)
	pgpass     = regexp.MustCompile(`(?m)(?:^|["'])(?:[a-zA-Z][\w.-]*|\d+(?:\.\d+){3}|\*):(?:\d{4,5}|\*):(?:[\w-]+|\*):(?:[\w-]+|\*):([^\s"']+)`)
	xmlForm    = regexp.MustCompile(`(?i)<[a-z0-9_.:-]*(?:password|passwd|token|secret)>([^<]+)</`)
)

// upToFlag matches the text between a command and its password flag, and flagValue the flag's value.
const (
	upToFlag  = `\s(?:(?:[^\n|;]|\\\r?\n)*?\s)?`
	flagValue = `[ \t]*(?:\\\r?\n[ \t]*)?("[^"\n]*"|'[^'\n]*'|[^\s"']+)`
)

// takesInput matches the commands that read a password from standard input.
const takesInput = `(?:passwd|--password-stdin|\buser add\b|\bsudo -S|\b(?:vault|bao) login\b)`

func secretPatterns() []secretPattern {
	return []secretPattern{
		// Must run before redactNamed, which would mistake the word "token" for the value.
		{`authorization:|authorization":|authorization':`, tokenHead, nil},
		{"private key", pemKey, nil}, {"private key", pemBegin, nil}, {"private key", pemEnd, nil},
		{"ls0tls1crudjti", pem64, holdsKey},
		{"eyj", jwtForm, nil}, {"eyj", json64, holdsLogin},
		{".", bootstrap, nil}, {"age-", ageKey, nil}, {"akia|asia", awsKey, nil},
		{"ghp_|gho_|ghu_|ghs_|ghr_|_pat_|glpat-|npm_|xox|hvs.|hvb.|hvr.|sk_live_|aiza|ya29.|sg.", vendorKey, nil},
		{"hooks.slack.com", slackHook, nil}, {"sig=|signature=|credential=|security-token=", signedURL, nil},
		{"bearer", bearerForm, notAWord}, {"basic", basicForm, isBase64UserPassword},
		{"://", urlPair, isNotPort}, {"://", urlToken, nil}, {"@", dsnPair, isDSNPassword},
		{"$", hashForm, nil}, {"{s|{md5|{crypt", ldapHash, nil},
		{"user |user\t|user\n|user\r|user\f", userAdd, nil}, {"sshpass", sshpass, nil}, {"login", loginP, nil}, {"mysql|maria|xtrabackup", mysqlP, nil}, {"redis-cli", redisA, nil},
		{"fence_|mongo|7z|racadm", lowerP, nil}, {"ipmitool|zip|sqlcmd", upperP, nil}, {"ldap", ldapW, nil}, {"openssl|ossutil|obsutil", opensslK, nil},
		{"curl|lftp", gluedUser, nil}, {"passwd|password-stdin|user add|sudo -s|vault login|bao login", pipedIn, nil}, {"mc ", mcAlias, nil}, {"identified|password", sqlForm, nil},
		{"<<<", hereString, nil}, {"vault|bao", vaultLogin, isToken},
		{"mysqladmin|redis-cli|configure set", afterWord, nil}, {"rediscli_auth", redisEnv, nil},
		{"/webhook/send?|/bot/v2/hook/|/api/webhooks/|telegram", chatHook, nil}, {"密码|口令|密钥|令牌", chinese, nil},
		{"</", xmlForm, nil}, {":", pgpass, isNotIPv6Suffix},
	}
}

func (f secretPattern) hasHintIn(lower substring.Index) bool {
	for hint := range strings.SplitSeq(f.hints, "|") {
		if lower.Contains(hint) {
			return true
		}
	}
	return false
}

// redact returns s with every secret that the pattern finds replaced.
func (f secretPattern) redact(s string) string {
	var out strings.Builder
	copied := 0
	for _, at := range f.find.FindAllStringSubmatchIndex(s, -1) {
		from, to := at[len(at)-2], at[len(at)-1]
		if value := s[from:to]; isRedacted(value) || f.isSecret != nil && !f.isSecret(value) {
			continue
		}
		out.WriteString(s[copied:from])
		out.WriteString(redacted)
		copied = to
	}
	if copied == 0 {
		return s
	}
	out.WriteString(s[copied:])
	return out.String()
}

// decodeBase64 decodes base64 in either alphabet, with or without padding, even if it is truncated.
func decodeBase64(s string) string {
	s = strings.TrimRight(strings.NewReplacer("-", "+", "_", "/").Replace(s), "=")
	b, err := base64.RawStdEncoding.DecodeString(s[:len(s)-len(s)%4])
	if err != nil {
		return ""
	}
	if tail, err := base64.RawStdEncoding.DecodeString(s[len(s)-len(s)%4:]); err == nil {
		b = append(b, tail...)
	}
	return string(b)
}

// holdsKey reports whether base64-encoded PEM is something other than a certificate.
func holdsKey(s string) bool { return !strings.HasPrefix(decodeBase64(s), "-----BEGIN CERT") }

// holdsLogin reports whether base64-encoded JSON contains credentials, as a Docker config does.
func holdsLogin(s string) bool {
	text := decodeBase64(s)
	return strings.Contains(text, `"auth`) || redactText(text) != text
}

// isBase64UserPassword distinguishes the user:password of a Basic header from a word after "basic".
func isBase64UserPassword(s string) bool {
	text := decodeBase64(s)
	if !strings.Contains(text, ":") || !utf8.ValidString(text) {
		return false
	}
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' })
}

// notAWord distinguishes a token from an ordinary word after "bearer", as in "bearer token".
func notAWord(s string) bool {
	s = strings.TrimRight(s, ".")
	return s != "" && strings.ContainsFunc(s[1:], func(r rune) bool { return r < 'a' || r > 'z' })
}

// isToken distinguishes a token from an ordinary word after "vault login", and from a name=value
// setting, which is redacted according to its name.
func isToken(s string) bool {
	name, value, _ := strings.Cut(s, "=")
	return notAWord(strings.TrimRight(s, ":,;")) && (strings.Trim(value, "=") == "" || !isName(name)) && !strings.HasPrefix(s, "<")
}

// isNotPort distinguishes a password from a port that is followed by a path with an "@", such as an
// image reference with a digest.
func isNotPort(s string) bool {
	port, _, more := strings.Cut(s, "/")
	return !more || strings.Trim(port, "0123456789") != ""
}

// backupName matches what precedes the "@" of a recovery point, as in vault:newest@end.
var backupName = regexp.MustCompile(`^(?:newest|\d{8}T\d{6}Z-[0-9a-f]+)$`)

// isDSNPassword distinguishes the password in user:password@host from the backup of a recovery point.
func isDSNPassword(s string) bool { return isNotPort(s) && !backupName.MatchString(s) }

// isNotIPv6Suffix distinguishes a password from the last groups of an IPv6 address.
func isNotIPv6Suffix(s string) bool {
	return !strings.Contains(s, ":") || strings.Trim(s, "0123456789abcdef:/") != ""
}

// Args is Secrets for a command line, where a flag and its value can be separate arguments.
func Args(args []string) []string {
	var out []string
	for i, a := range args {
		followsShortFlag := i > 1 && len(args[i-1]) == 2 && args[i-1][0] == '-'
		if followsShortFlag && takesPassword(args[:i]) {
			out = append(out, redacted)
			continue
		}
		isFlagValue := i > 0 && strings.HasPrefix(args[i-1], "-") && !strings.ContainsAny(args[i-1], "= \n") && !strings.HasPrefix(a, "-")
		if isFlagValue {
			out = append(out, redactValue(args[i-1], a))
			continue
		}
		out = append(out, redactWord(a))
	}
	return out
}

// takesPassword reports whether the short flag at the end of args takes a password, for any of the
// programs named in args.
func takesPassword(args []string) bool {
	last := len(args) - 1
	return slices.ContainsFunc(args[:last], func(program string) bool {
		return isName(filepath.Base(program)) && slices.ContainsFunc([]*regexp.Regexp{sshpass, loginP, redisA, lowerP, upperP, ldapW, opensslK}, func(r *regexp.Regexp) bool {
			return r.MatchString(program + " " + args[last] + " x")
		})
	})
}

// nextSetting matches a value whose second line sets another name, as in a properties file.
var nextSetting = regexp.MustCompile(`^.*\n[A-Za-z_][\w.-]*=[^=\s]`)

// redactWord is Secrets for a single value, which may contain spaces: an argument, an environment
// variable or a JSON string.
func redactWord(s string) string {
	name, value, ok := strings.Cut(s, "=")
	switch {
	case !ok || !isName(name):
		return string(Secrets([]byte(s)))
	case nextSetting.MatchString(value):
		first, rest, _ := strings.Cut(value, "\n")
		return name + "=" + redactValue(name, first) + "\n" + string(Secrets([]byte(rest)))
	}
	return name + "=" + redactValue(name, value)
}

// redactValue redacts a value according to its name and its content.
func redactValue(name, value string) string {
	switch {
	case namesSecret(name, false) && !isHarmless(name, value):
		return redacted
	case namesLogin(name) && isLogin(value):
		return redacted
	case namesUser(name):
		if at := passwordIn(value); at > 0 {
			return value[:at] + redacted
		}
	}
	return string(Secrets([]byte(value)))
}
