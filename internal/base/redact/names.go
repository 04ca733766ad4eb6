package redact

import (
	"slices"
	"strings"
	"unicode"
)

// namesSecret reports whether name is the name of a secret, in any style: DB_PASS, dbPassword or
// --db-password. In an environment, every kind of key counts, such as STRIPE_KEY.
func namesSecret(name string, environment bool) bool {
	words := wordsOf(name)
	if len(words) == 0 || isMetadataWord(words[len(words)-1]) {
		return false
	}
	if strings.Contains(strings.Join(words, " "), "initial cluster token") {
		return false // not a secret: etcd only mixes it into the cluster ID
	}
	environment = environment || len(words) > 1 && strings.ToUpper(name) == name && strings.Contains(name, "_")
	for i, w := range words {
		// The word "key" alone is too common: it needs a qualifier, as in "access key".
		isSecretKey := (w == "key" || w == "keys") && (environment || i > 0 && isKindOfKey(words[i-1]))
		if isSecretWord(w) || isSecretKey {
			return true
		}
	}
	return false
}

// wordsOf splits a name at punctuation and capital letters. The words are in lower case, without
// trailing digits.
func wordsOf(name string) []string {
	var out []string
	var word []rune
	endWord := func() {
		if w := strings.TrimRight(strings.ToLower(string(word)), "0123456789"); w != "" {
			out = append(out, w)
		}
		word = nil
	}
	runes := []rune(name)
	for i, r := range runes {
		switch {
		case !unicode.IsLetter(r) && !unicode.IsDigit(r):
			endWord()
			continue
		case i > 0 && unicode.IsUpper(r) && (unicode.IsLower(runes[i-1]) || i+1 < len(runes) && unicode.IsLower(runes[i+1])):
			endWord()
		}
		word = append(word, r)
	}
	endWord()
	return out
}

func isKindOfKey(w string) bool {
	return slices.Contains([]string{"access", "account", "aes", "api", "auth", "ca", "certificate", "client", "cipher", "crypt", "encryption", "hmac",
		"host", "join", "license", "master", "peer", "preshared", "priv", "private", "recovery", "root", "seal", "secret", "server", "service", "session", "shared",
		"signing", "ssh", "storage", "tls", "unseal"}, w)
}

func isSecretWord(w string) bool {
	switch w {
	case "bypass", "compass", "encompass", "surpass", "trespass", "cwd":
		return false
	case "pw", "psk", "sk", "jwt", "cred", "creds", "cookie", "authorization", "dockerconfigjson", "dockercfg", "masterauth":
		return true
	}
	for _, s := range []string{"password", "passwd", "passphrase", "passcode"} {
		if strings.Contains(w, s) {
			return true
		}
	}
	for _, s := range []string{"pass", "pwd", "token", "secret", "credential", "passkey", "apikey", "authkey", "accesskey", "secretkey", "privatekey", "sharedkey", "accountkey", "encryptionkey", "signingkey"} {
		if strings.HasSuffix(w, s) || strings.HasSuffix(strings.TrimSuffix(w, "s"), s) {
			return true
		}
	}
	return false
}

// isMetadataWord reports whether a name that ends in w holds metadata about a secret, such as its
// location, lifetime or identity, rather than the secret itself.
func isMetadataWord(w string) bool {
	for _, s := range []string{"file", "path", "dir", "directory", "folder"} {
		if strings.HasSuffix(w, s) || strings.HasSuffix(strings.TrimSuffix(w, "s"), s) {
			return true
		}
	}
	return slices.Contains([]string{"algorithm", "audience", "audiences", "auth", "authentication", "class", "cleaner", "controller", "count", "disable", "disabled",
		"duration", "enable", "enabled", "endpoint", "expiration", "expires", "expiry", "format", "interval", "issuer", "kind", "length", "lookup", "max", "method", "min",
		"mode", "mount", "name", "names", "namespace", "period", "policy", "prompt", "provider", "ref", "refs", "review", "reviews", "server", "signed", "size",
		"timeout", "total", "ttl", "type", "uri", "url", "version", "volume"}, w)
}

// isHarmless reports whether a value is not a secret even though its name suggests one: a boolean, a
// path, a variable reference, or a value that is already redacted.
func isHarmless(name, value string) bool {
	value = strings.TrimSpace(value)
	switch strings.ToLower(value) {
	case "", "true", "false", "null", "nil", "<nil>", "none", "yes", "no", "on", "off", "~", "simple", "{}", "[]", "{", "[", "|", ">", "-", "#":
		return true
	}
	isWorkingDir := (name == "PWD" || name == "OLDPWD") && strings.HasPrefix(value, "/")
	if isRedacted(value) || isReference(value) || isFile(value) || isWorkingDir {
		return true
	}
	// A short number under a plural name is a count.
	return strings.HasSuffix(strings.ToLower(name), "s") && !strings.HasSuffix(strings.ToLower(name), "pass") && len(value) < 8 && strings.Trim(value, "0123456789") == ""
}

// isReference reports whether value has the form $(NAME), ${NAME} or {{ .Name }}.
func isReference(value string) bool {
	for _, p := range [][2]string{{"$(", ")"}, {"${", "}"}, {"{{", "}}"}} {
		if inner, ok := strings.CutPrefix(value, p[0]); ok {
			if inner, ok = strings.CutSuffix(inner, p[1]); ok && isName(strings.Trim(inner, " .")) {
				return true
			}
		}
	}
	return false
}

// isFile reports whether value is a path, such as that of --tls-private-key-file, which matters for
// the diagnosis. A secret can also start with a slash, so the top directory must be a standard one.
func isFile(value string) bool {
	first, rest, ok := strings.Cut(strings.TrimPrefix(value, "/"), "/")
	return strings.HasPrefix(value, "/") && ok && rest != "" &&
		slices.Contains([]string{"boot", "data", "dev", "etc", "home", "media", "mnt", "opt", "proc", "root", "run", "srv", "tmp", "usr", "var"}, first)
}

// namesUser reports whether the value of name could have the form user:password.
func namesUser(name string) bool {
	if name == "-u" || name == "-U" {
		return true
	}
	words := wordsOf(name)
	return len(words) > 0 && slices.Contains([]string{"auth", "login", "user", "username", "userpwd", "usr"}, words[len(words)-1])
}

// namesLogin reports whether name is the one that Docker and npm use for base64 user:password.
func namesLogin(name string) bool { return strings.Trim(name, "_") == "auth" }

// isLogin reports whether value looks like base64 user:password rather than a word or a URL.
func isLogin(value string) bool {
	return !strings.ContainsAny(value, " :/") && !isRedacted(value) && notAWord(value)
}

// passwordIn returns the offset of the password in user:password or user%password, or 0 if value is
// something else, such as a Kubernetes user name with colons, host:port, or uid:gid.
func passwordIn(value string) int {
	at := strings.IndexAny(value, ":%")
	if at < 0 || at == len(value)-1 {
		return 0
	}
	user, rest := value[:at], value[at+1:]
	numeric := strings.Trim(rest, "0123456789") == ""
	switch {
	case strings.ContainsAny(user, " /@\"'\\") || strings.HasPrefix(rest, "//") || isRedacted(rest):
		return 0
	case user == "system" || user == "kubeadm" || user == "oidc":
		return 0
	case numeric && (strings.Trim(user, "0123456789") == "" || strings.Contains(user, ".")):
		return 0
	}
	return at + 1
}

// startsError reports whether w is a word that typically continues an error message after "token: ".
func startsError(w string) bool {
	return slices.Contains([]string{"a", "an", "and", "are", "authentication", "authorization", "but", "can", "can't", "cannot", "connection", "context", "could", "couldn't",
		"crypto/rsa", "dial", "did", "does", "error", "exec", "expired", "failed", "failure", "for", "from", "get", "has", "have", "http", "illegal", "in", "invalid", "is", "lookup",
		"missing", "must", "no", "not", "of", "open", "operation", "or", "permission", "post", "read", "refused", "rejected", "request", "required", "requires", "rpc",
		"secret", "secrets", "signature", "square/go-jose", "stat", "the", "this", "timed", "timeout", "to", "token", "too", "unable", "unauthorized", "unexpected",
		"unknown", "unsupported", "was", "when", "while", "will", "with", "write", "wrong", "x509"}, strings.ToLower(strings.TrimRight(w, ":,.;")))
}

// isName reports whether s could be the name of a variable or a flag.
func isName(s string) bool {
	for i := range len(s) {
		if !isWordByte(s[i]) {
			return false
		}
	}
	return s != ""
}

func isWordByte(c byte) bool {
	return c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9' || c == '_' || c == '-' || c == '.'
}
