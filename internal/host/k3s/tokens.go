package k3s

import (
	"encoding/csv"
	"slices"
	"strings"
)

// Token is a server token on a host.
type Token struct {
	// Value is the token as written: a password, or "K10HASH::server:PASSWORD".
	Value string `json:"-"`
	// Path is the file that contains it.
	Path string
	// Configured is true for the token in the settings, and false for a copy that the server saved.
	Configured bool
}

// String describes the token without revealing it.
func (t Token) String() string { return t.Path }

// Tokens returns the readable tokens in order of precedence: the configured one, and then the saved ones.
// Their values may be equal.
func (s Settings) Tokens() []Token {
	configured := Token{Value: s.Value("token"), Path: s.Get("token").File, Configured: true}
	if file := s.Path("token-file"); file != "" {
		configured.Value, configured.Path = s.content(file), file
	}
	return withValues(append([]Token{configured}, SavedTokens(s.root, s.Paths())...))
}

// SavedTokens returns the tokens in a data dir: the token file, and the server's password in passwd.
func SavedTokens(root string, p Paths) []Token {
	s := Settings{root: root}
	return withValues([]Token{{Value: s.content(p.Token), Path: p.Token}, {Value: serverPassword(s.content(p.Passwd)), Path: p.Passwd}})
}

func withValues(tokens []Token) []Token {
	return slices.DeleteFunc(tokens, func(t Token) bool { return t.Value == "" })
}

// serverPassword parses passwd, whose lines are "PASSWORD,USER,USER,ROLE" (pkg/passwd in k3s).
func serverPassword(text string) string {
	r := csv.NewReader(strings.NewReader(text))
	r.FieldsPerRecord = -1
	for {
		record, err := r.Read()
		if err != nil {
			return ""
		}
		if len(record) > 1 && record[1] == "server" {
			return record[0]
		}
	}
}
