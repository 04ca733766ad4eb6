package cmdline

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"unicode/utf8"

	"mvdan.cc/sh/v3/syntax"
)

// token is one word or redirection of a script: its position, and its text without quotes.
type token struct {
	from, to    int
	text        string
	redirection bool
}

// simpleCommand is one command of a script.
type simpleCommand struct {
	words []token
	// conditional is set from the script's first test, conditional or loop onward.
	conditional bool
}

// splitCommands returns the commands of a script, apart from those in substitutions. Shells accept some
// syntax that the parser does not, so it skips such a statement and continues on the next line.
func splitCommands(script string) (all []simpleCommand) {
	conditional := false
	visit := func(node syntax.Node) bool {
		switch node := node.(type) {
		case *syntax.Word:
			return false
		case *syntax.IfClause, *syntax.CaseClause, *syntax.WhileClause, *syntax.ForClause, *syntax.TestClause, *syntax.ArithmCmd:
			conditional = true
		case *syntax.Stmt:
			if words := statementWords(script, node); len(words) > 0 {
				conditional = conditional || words[0].text == "[" || words[0].text == "test"
				all = append(all, simpleCommand{words, conditional})
			}
		}
		return true
	}
	for rest := maskForParser(script); rest != ""; {
		rest = walkUntilError(rest, visit)
		conditional = true // the skipped statement may have begun a conditional
	}
	return all
}

// lineEnd matches a newline that no backslash continues.
var lineEnd = regexp.MustCompile(`[^\\]\n`)

// walkUntilError visits the statements before the first syntax error. It returns the lines after that
// error at their original offsets, or "" if there are none.
func walkUntilError(script string, visit func(syntax.Node) bool) (rest string) {
	for statement, err := range syntax.NewParser().StmtsSeq(strings.NewReader(script)) {
		var invalid syntax.ParseError
		if err == nil {
			syntax.Walk(statement, visit)
		} else if errors.As(err, &invalid) {
			at := min(int(invalid.Pos.Offset()), len(script))
			if end := lineEnd.FindStringIndex(script[at:]); end != nil {
				rest = strings.Repeat(" ", at+end[1]) + script[at+end[1]:]
			}
		}
	}
	return rest
}

// commentOrQuoted captures a comment. It also matches escapes and quoted text, to skip any # in them.
var commentOrQuoted = regexp.MustCompile(`\\.|'.*?'|"(?:\\.|[^"\\\n])*"|\x60.*?\x60|[\s;](#.*)`)

// maskForParser hides what the parser would reject in a working script, and keeps all offsets. A script
// need not be UTF-8, and a pod's manifest escapes $ as $$. A carriage return counts as a blank.
func maskForParser(script string) string {
	masked := []byte(strings.NewReplacer("$$(", "_$(", "$${", "_${", "\r", " ").Replace(script))
	for i, c := range masked {
		if c >= utf8.RuneSelf {
			masked[i] = '_'
		}
	}
	// Unlike a shell, the parser continues a command after a comment that ends in a backslash.
	for _, match := range commentOrQuoted.FindAllSubmatchIndex(masked, -1) {
		if end := match[3]; end > 0 && masked[end-1] == '\\' {
			masked[end-1] = ' '
		}
	}
	return string(masked)
}

// statementWords returns a command's words and the redirections after its first word, in order. It
// returns only the first word of a declaration, and nil for a compound command.
func statementWords(script string, statement *syntax.Stmt) (words []token) {
	add := func(first, last syntax.Node) {
		from, to := int(first.Pos().Offset()), int(last.End().Offset())
		_, redirection := first.(*syntax.Redirect)
		words = append(words, token{from, to, unquoteShell(script[from:to]), redirection})
	}
	switch command := statement.Cmd.(type) {
	case *syntax.DeclClause:
		add(command.Variant, command.Variant)
	case *syntax.FuncDecl:
		add(command.Name, command.Name)
		words[0].text += "()"
	case *syntax.CallExpr:
		for _, word := range command.Args {
			add(word, word)
		}
		for _, r := range statement.Redirs {
			if len(command.Args) > 0 && r.Pos().After(command.Args[0].Pos()) {
				add(r, r.Word)
			}
		}
	}
	slices.SortFunc(words, func(a, b token) int { return a.from - b.from })
	return words
}

// unquoteShell removes the quotes and escapes from a word, and leaves its variables unexpanded.
func unquoteShell(word string) string {
	var b strings.Builder
	var quote byte
	for i := 0; i < len(word); i++ {
		switch c := word[i]; {
		case c == '\\' && quote != '\'' && i+1 < len(word):
			i++
			if quote == '"' && !strings.ContainsRune("\"\\`$\n", rune(word[i])) {
				b.WriteByte('\\')
			}
			if word[i] != '\n' {
				b.WriteByte(word[i])
			}
		case quote != 0 && c == quote:
			quote = 0
		case quote == 0 && (c == '"' || c == '\''):
			quote = c
		default:
			b.WriteByte(c)
		}
	}
	return b.String()
}
