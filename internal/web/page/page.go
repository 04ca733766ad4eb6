// Package page is what the console's pages are built on: routing, the layout, the template
// functions, the stylesheet and a cache for slow observations. It does not authenticate requests.
//
// A page is rendered completely on the server. The browser requests it again at intervals, and
// applies the differences.
package page

import (
	"fmt"
	"io/fs"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/salvor-project/salvor/internal/base/cmdline"
	"github.com/salvor-project/salvor/internal/base/i18n"
	"github.com/salvor-project/salvor/internal/base/verdict"
	"github.com/salvor-project/salvor/internal/workflow"
)

// Cluster is a cluster that the console shows.
type Cluster struct {
	// ID identifies the cluster in URLs and cache keys. Unlike Name, it is unique.
	ID, Name string
	// ConfigPath is the path of its salvor.yaml.
	ConfigPath string
	// Flags select the cluster and its cases on a command line.
	Flags []string
	// Identity is the console's --identity, if it has one and the cluster has a vault.
	Identity string
	// Workflow returns a new Workflow that never prompts. It is safe for concurrent use.
	Workflow func() *workflow.Workflow

	// era changes whenever a case starts or ends.
	era string
}

// Key returns a cache key for something that a case can change. Every such key is replaced when a case
// starts or ends, so that no page shows what was read before.
func (c Cluster) Key(parts ...any) string { return fmt.Sprintf("%q %q %q", c.ID, c.era, parts) }

// Command returns the shell command that runs salvor with args on this cluster.
func (c Cluster) Command(args ...string) string {
	words := slices.Concat([]string{"salvor"}, args, c.Flags)
	for i, word := range words {
		words[i] = cmdline.QuoteShell(word)
	}
	return strings.Join(words, " ")
}

// WithIdentity adds the console's --identity to the arguments of a command that decrypts backups.
func (c Cluster) WithIdentity(args ...string) []string {
	if c.Identity == "" {
		return args
	}
	return slices.Concat(args, []string{"--identity", c.Identity})
}

// KeyCommand is Command for a command that decrypts backups.
func (c Cluster) KeyCommand(args ...string) string { return c.Command(c.WithIdentity(args...)...) }

// WithFlags adds the cluster's flags to a suggested command line, if it runs salvor.
func (c Cluster) WithFlags(line string) string {
	flags := strings.TrimPrefix(c.Command(), "salvor")
	if !strings.HasPrefix(line, "salvor ") || strings.HasSuffix(line, " --help") || strings.Contains(line, flags) {
		return line
	}
	return line + flags
}

// Section is an entry of the navigation, with its pages.
type Section struct {
	// Name is the first path element of the section's pages, and the ID of its icon.
	Name  string
	Title i18n.Text
	// Global is true if the pages do not belong to one cluster.
	Global bool
	// Files holds the templates (*.html) and the styles (*.css).
	Files fs.FS
	// Routes maps http.ServeMux patterns, such as "GET /cases/{case}", to their handlers. Any method
	// but GET is refused unless the request may act.
	Routes map[string]Handler
}

// Handler responds to a request. An error is shown as a page, with its hint.
type Handler func(*Request) (Response, error)

// Request is a request for a page.
type Request struct {
	*http.Request
	Lang i18n.Language
	Now  time.Time
	// Cluster is the zero value in a global section.
	Cluster Cluster
	// MayAct is true if the session may make and approve plans.
	MayAct bool
	// Base is the path below which the console is served, without a final slash.
	Base string
}

// Link returns the path of a page of the request's cluster, or of a global page if it has none.
func (r *Request) Link(elements ...string) string { return r.ClusterLink(r.Cluster.ID, elements...) }

// ClusterLink returns the path of a page of the cluster with the given ID. It escapes each element.
func (r *Request) ClusterLink(id string, elements ...string) string {
	if id != "" {
		elements = append([]string{"c", id}, elements...)
	}
	link := r.Base
	for _, e := range elements {
		link += "/" + url.PathEscape(e)
	}
	return link
}

// Response is the result of a Handler. It sets one of Template, Redirect and Serve.
type Response struct {
	Title i18n.Text
	// Template is the name of a file in the section's Files. It is executed with Data.
	Template string
	Data     any
	// Status is the HTTP status. Zero means 200.
	Status int
	// Busy makes the browser update the page more often, because a result is expected soon.
	Busy bool

	// Redirect is the path of the page to go to.
	Redirect string
	// Serve writes a response that is not a page, such as a download.
	Serve func(http.ResponseWriter)
}

// State is how good something is. It is the CSS class that selects a color, and the ID of an icon.
type State string

// The states.
const (
	OK      State = "ok"
	Warning State = "warning"
	Problem State = "problem"
	Unknown State = "unknown"
	Running State = "running"
)

// Label names the state, for readers who do not see its color.
func (s State) Label() i18n.Text {
	switch s {
	case OK:
		return i18n.Textf("OK")
	case Warning:
		return i18n.Textf("Warning")
	case Problem:
		return i18n.Textf("Problem")
	case Running:
		return i18n.Textf("Running")
	}
	return i18n.Textf("Unknown")
}

// StateOf returns the state that shows the outcome of a check.
func StateOf(o verdict.Outcome) State {
	return map[verdict.Outcome]State{verdict.Unknown: Unknown, verdict.NotApplicable: OK, verdict.Passed: OK, verdict.Warned: Warning, verdict.Failed: Problem}[o]
}
