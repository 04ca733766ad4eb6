package observe

import (
	"encoding/base64"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"
)

// cut stands where something secret was.
const cut = "«cut out»"

// wasCut tells a value that was cut out before: redacting twice changes nothing.
func wasCut(value string) bool { return strings.HasPrefix(value, "«cut") }

// Redact cuts keys, tokens and passwords out of a text: by their own forms (PEM,
// JSON Web Tokens, hashes of passwords), by the place where they stand (URLs,
// headers, user:password) and by the names before them. Paths of files that hold
// them stay, and what an error says about them. Of a JSON document the rest stays
// as it was, byte for byte.
func Redact(b []byte) []byte {
	if out, ok := redactJSON(b); ok {
		return out
	}
	return []byte(redactText(string(b)))
}

func redactText(s string) string {
	lower := strings.ToLower(s)
	for _, f := range forms() {
		if f.hinted(lower) {
			s = f.cutOut(s)
		}
	}
	return cutNamed(cutSecretObjects(s))
}

// form is one shape of secrets that is known without a name before it.
type form struct {
	// hints are in lower case, with | between them. One is in every text that the
	// expression matches: looking for them is much faster than running it.
	hints string
	// find has one group: what is secret. Without a group everything is.
	find *regexp.Regexp
	// is tells whether a match is a secret; nil for always.
	is func(string) bool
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

// What stands between a program and the short flag by which it takes a password, and after it.
const (
	upToFlag  = `\s(?:(?:[^\n|;]|\\\r?\n)*?\s)?`
	flagValue = `[ \t]*(?:\\\r?\n[ \t]*)?("[^"\n]*"|'[^'\n]*'|[^\s"']+)`
)

// takesInput are the commands that read a password from their standard input.
const takesInput = `(?:passwd|--password-stdin|\buser add\b|\bsudo -S|\b(?:vault|bao) login\b)`

func forms() []form {
	return []form{
		// before the names: these would take "token" for the value
		{"authorization", tokenHead, nil},
		{"private key", pemKey, nil}, {"private key", pemBegin, nil}, {"private key", pemEnd, nil},
		{"ls0tls1crudjti", pem64, holdsKey},
		{"eyj", jwtForm, nil}, {"eyj", json64, holdsLogin},
		{".", bootstrap, nil}, {"age-", ageKey, nil}, {"akia|asia", awsKey, nil},
		{"ghp_|gho_|ghu_|ghs_|ghr_|_pat_|glpat-|npm_|xox|hvs.|hvb.|hvr.|sk_live_|aiza|ya29.|sg.", vendorKey, nil},
		{"hooks.slack.com", slackHook, nil}, {"sig=|signature=|credential=|security-token=", signedURL, nil},
		{"bearer", bearerForm, notAWord}, {"basic", basicForm, isPair64},
		{"://", urlPair, isNoPort}, {"://", urlToken, nil}, {"@", dsnPair, isNoPort},
		{"$", hashForm, nil}, {"{", ldapHash, nil},
		{"user |user\t|user\n|user\r|user\f", userAdd, nil}, {"sshpass", sshpass, nil}, {"login", loginP, nil}, {"mysql|maria|xtrabackup", mysqlP, nil}, {"redis-cli", redisA, nil},
		{"fence_|mongo|7z|racadm", lowerP, nil}, {"ipmitool|zip|sqlcmd", upperP, nil}, {"ldap", ldapW, nil}, {"openssl|ossutil|obsutil", opensslK, nil},
		{"curl|lftp", gluedUser, nil}, {"passwd|password-stdin|user add|sudo -s|vault login|bao login", pipedIn, nil}, {"mc ", mcAlias, nil}, {"identified|password", sqlForm, nil},
		{"<<<", hereString, nil}, {"vault|bao", vaultLogin, isToken},
		{"mysqladmin|redis-cli|configure set", afterWord, nil}, {"rediscli_auth", redisEnv, nil},
		{"hook|telegram", chatHook, nil}, {"密码|口令|密钥|令牌", chinese, nil},
		{"</", xmlForm, nil}, {":", pgpass, isNoAddress},
	}
}

func (f form) hinted(lower string) bool {
	for hint := range strings.SplitSeq(f.hints, "|") {
		if strings.Contains(lower, hint) {
			return true
		}
	}
	return false
}

func (f form) cutOut(s string) string {
	var out strings.Builder
	done := 0
	for _, at := range f.find.FindAllStringSubmatchIndex(s, -1) {
		from, to := at[len(at)-2], at[len(at)-1]
		if value := s[from:to]; wasCut(value) || f.is != nil && !f.is(value) {
			continue
		}
		out.WriteString(s[done:from])
		out.WriteString(cut)
		done = to
	}
	if done == 0 {
		return s
	}
	out.WriteString(s[done:])
	return out.String()
}

// decoded reads base64 of either alphabet, padded or not, also where its end is
// missing.
func decoded(s string) string {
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

// holdsKey tells a private key from a certificate, both as base64 of PEM.
func holdsKey(s string) bool { return !strings.HasPrefix(decoded(s), "-----BEGIN CERT") }

// holdsLogin tells whether base64 of JSON is a docker configuration or the like.
func holdsLogin(s string) bool {
	text := decoded(s)
	return strings.Contains(text, `"auth`) || redactText(text) != text
}

// isPair64 tells a Basic header's user:password from the word behind "basic".
func isPair64(s string) bool {
	text := decoded(s)
	if !strings.Contains(text, ":") || !utf8.ValidString(text) {
		return false
	}
	return !strings.ContainsFunc(text, func(r rune) bool { return r < ' ' })
}

// notAWord tells a token from the word behind "bearer", as in "bearer token".
func notAWord(s string) bool {
	s = strings.TrimRight(s, ".")
	return s != "" && strings.ContainsFunc(s[1:], func(r rune) bool { return r < 'a' || r > 'z' })
}

// isToken tells a token from the word behind "vault login", and from a setting, which
// its name decides.
func isToken(s string) bool {
	name, value, _ := strings.Cut(s, "=")
	return notAWord(strings.TrimRight(s, ":,;")) && (strings.Trim(value, "=") == "" || !isName(name)) && !strings.HasPrefix(s, "<")
}

// isNoPort tells a password from the port of an address before an @ further on,
// and from the tag of an image before its digest.
func isNoPort(s string) bool {
	port, _, more := strings.Cut(s, "/")
	return !more || strings.Trim(port, "0123456789") != ""
}

// isNoAddress tells a password from the last groups of an IPv6 address.
func isNoAddress(s string) bool {
	return !strings.Contains(s, ":") || strings.Trim(s, "0123456789abcdef:/") != ""
}

// RedactArgs is Redact for a command line: a flag and its value may be two
// arguments.
func RedactArgs(args []string) []string {
	var out []string
	for i, a := range args {
		if i > 1 && len(args[i-1]) == 2 && args[i-1][0] == '-' && takesPassword(args[:i]) {
			out = append(out, cut)
			continue
		}
		if i > 0 && strings.HasPrefix(args[i-1], "-") && !strings.ContainsAny(args[i-1], "= \n") && !strings.HasPrefix(a, "-") {
			out = append(out, valueOf(args[i-1], a))
			continue
		}
		out = append(out, redactWord(a))
	}
	return out
}

// takesPassword tells whether the short flag with which a command line ends takes a
// password, as one of the programs in it would have it.
func takesPassword(args []string) bool {
	last := len(args) - 1
	return slices.ContainsFunc(args[:last], func(program string) bool {
		return isName(filepath.Base(program)) && slices.ContainsFunc([]*regexp.Regexp{sshpass, loginP, redisA, lowerP, upperP, ldapW, opensslK}, func(r *regexp.Regexp) bool {
			return r.MatchString(program + " " + args[last] + " x")
		})
	})
}

// redactWord is Redact for a text that is one word, whatever blanks it holds: an
// argument, a variable of an environment, a value in JSON.
func redactWord(s string) string {
	if name, value, ok := strings.Cut(s, "="); ok && isName(name) {
		return name + "=" + valueOf(name, value)
	}
	return string(Redact([]byte(s)))
}

// valueOf is what may be seen of a value that stands under a name.
func valueOf(name, value string) string {
	switch {
	case namesSecret(name, false) && !harmless(name, value):
		return cut
	case namesLogin(name) && isLogin(value):
		return cut
	case namesUser(name):
		if at := passwordIn(value); at > 0 {
			return value[:at] + cut
		}
	}
	return string(Redact([]byte(value)))
}
